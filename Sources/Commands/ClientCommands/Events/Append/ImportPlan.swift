import Bytes
import CommandLine
import EventFiles
import HTTPWire
import JSON
import Linux
import Records
import Times

// Invariants: the date order changes no text of an event, so a repeated import is a duplicate. One
// order holds for each application, except for rows of an export, which show their own. A run and its
// dry run use the same plan. Whatever refuses a regular file does so before its first event is sent.

/// Decides for which application an import is recorded, and in which order its dates are read.
struct ImportPlan {
    /// Applications of one file whose dates are checked. With more, the file needs `--date-order`.
    private static let applicationLimit = 100
    /// How long after its start a run without a stop may still get one.
    private static let unfinishedMicroseconds: Int64 = 86_400_000_000

    /// How the gateway reads events that name a certain application, or none.
    private struct Settings {
        /// nil if the gateway does not say.
        var application: String?
        var dateOrder = DateOrder.monthFirst
    }

    /// What an application's row says; nil for what is not chosen, or not shown to the token.
    private typealias Conventions = (zone: String?, order: String?)

    let preview: EventPreview
    var suppressesAlerts: Bool { preview.suppressesAlerts }
    /// Whether the cluster cannot yet correct stored times by what flags state.
    private(set) var isCorrectionIgnored: Bool = false
    /// Whether the file is an export of this cluster that must not be sent to it.
    private(set) var isOwnExport: Bool = false
    let isCopy: Bool
    /// The value of `--anew`.
    let renewalLabel: String?
    /// Whether any row so far came from an export of Daybook.
    private(set) var hasExportedRows: Bool = false
    private var hasConvertedTimes: Bool = false
    private var hasUnreadableTimes: Bool = false
    /// Empty without `--copy`.
    private(set) var lateStarts: LateStarts = .init()
    let application: String?
    private let statedOrder: DateOrder?
    /// The date orders of the current request and of the last event read.
    private(set) var requestOrder: DateOrder?
    private var eventOrder: DateOrder?
    /// Whether stops have the date of their start.
    private let sharesDate: Bool
    private var checks: RowChecks
    /// The last line that `checks` has seen before the first request.
    private var checkedLine: UInt64 = 0
    private let derivesID: Bool
    private var members = EventMembers()
    /// Settings by the event's application name. nil: the gateway refuses that name.
    private var settings: [String: Settings?] = [:]
    private var evidence: [String: DateEvidence] = [:]
    /// By slug.
    private var conventions: [String: Conventions] = [:]
    private var warnings = Warnings()

    /// Throws unless the gateway would honour `--no-alerts`.
    init(
        _ arguments: Arguments, _ options: EventFile.Options, client: HTTPClient,
        waitSeconds: UInt64
    ) throws {
        var preview = EventPreview(
            client: client, waitSeconds: waitSeconds,
            suppressesAlerts: arguments.isSet("no-alerts"))
        preview.stated = StatedTimes(arguments)
        self.preview = preview
        checks = RowChecks(options, preview, isCopy: arguments.isSet("copy"))
        derivesID = options.derivesID
        application = try ImportFlags.application(arguments)
        isCopy = arguments.isSet("copy")
        renewalLabel = arguments.value("anew")
        guard renewalLabel != "" else { throw UsageError("--anew needs a label, such as 2") }
        statedOrder = try ImportFlags.dateOrder(arguments)
        sharesDate = options.columns?.sharesDate ?? false
        (requestOrder, eventOrder) = (statedOrder, statedOrder)
        if suppressesAlerts { try requireSuppression() }
    }

    // MARK: Before the first request

    /// Checks the flags with the gateway, and all of a regular file. Rows before `firstLine` only show
    /// how the file is read.
    mutating func prepare(_ reader: inout EventReader, firstLine: UInt64) throws {
        try preview.stated.requireZone(preview)
        settings[application ?? ""] = try ask(application: application ?? "")
        checks.isTable = reader.isTable
        guard reader.isFile else { return }
        let objection = try reader.scan { event in
            guard members.read(event) else { return }
            if isCopy { lateStarts.add(members, line: event.line) }
            if recordedOrders.isEmpty, let name = nameForEvent {
                try noteDates(of: name, line: event.line)
            }
        }
        if let export: AlteredExport = reader.alteredExport,
            try ExportOrigin.isThisCluster(export, preview)
        {
            isOwnExport = true
            Warnings.print(
                "this cluster wrote the export, and has recorded its events: nothing is sent, also "
                    + "if rows were edited")
            return
        }
        if let objection { throw objection }
        for slug in evidence.keys.sorted() {
            if statedOrder != nil { try evidence[slug]?.requireChosenOrder() }
            _ = try evidence[slug]?.settle()
        }
        var lastLine: UInt64 = 0
        try reader.scan { event in
            lastLine = event.line
            if event.line >= firstLine, !skips(event) { _ = try apply(to: event) }
        }
        try checkRecordedIDs()
        checkedLine = lastLine
    }

    /// Has the gateway read a date that shows its order. Throws if it refuses `--application`.
    private func ask(application name: String) throws -> Settings? {
        let result: EventPreview.Result
        do {
            result = try preview.results(of: [Self.probe(name)], dateOrder: nil).results[0]
        } catch is EventPreview.Refused {
            // The first events will show what is wrong, such as a bad token.
            return Settings()
        }
        switch result {
        case .event(let response, let data):
            let day = response.text("start_time_utc", data)
            let order: DateOrder =
                day.hasPrefix("2001")
                ? .yearFirst : day.hasPrefix("2003-02") ? .dayFirst : .monthFirst
            return Settings(application: response.text("application", data), dateOrder: order)
        case .refused(let reason, _):
            guard name == application else { return nil }
            throw CommandFailure(.refused, Printable.text("--application \(name): \(reason)"))
        }
    }

    /// An empty post checks the permission, and records nothing.
    private func requireSuppression() throws {
        let request: HTTPRequest = HTTPRequest.events(
            "/v1/events", body: [], dateOrder: nil, suppressesAlerts: true)
        do {
            _ = try preview.exchange(request)
        } catch let refused as EventPreview.Refused {
            throw CommandFailure(
                refused.failure.code,
                "nothing was recorded: --no-alerts needs a token with events/suppress_alerts "
                    + "(\(refused.failure.description))")
        }
    }

    private static func probe(_ application: String) -> [UInt8] {
        let name = "date-order"
        return JSONObject([
            "unique_id": name, "script_name": name, "host_name": name, "file_name": name,
            "start_time": "01/02/03 12:00Z", "application": application,
        ]).jsonBytes
    }

    // MARK: Each event

    /// Whether a copy leaves out the row, because the export has no content for it.
    mutating func skips(_ event: FileEvent) -> Bool {
        guard isCopy, members.read(event), members.isRemoved else { return false }
        warnings.printOnce(
            "rows of erased, compacted or expired revisions are left out: the export has no content for them"
        )
        return true
    }

    /// Call it before events are sent. Throws if one would replace the run of another script.
    mutating func checkRecordedIDs() throws { try checks.checkRecordedIDs() }

    /// Gives a copy's rows the times of their source. Without `--copy`, throws if those differ.
    mutating func compareTimes(of events: inout [FileEvent]) throws {
        guard hasExportedRows else { return }
        let comparison = TimeComparison(preview: preview)
        do {
            let contents = events.map {
                if case .event(let bytes) = $0.content { bytes } else { [UInt8]() }
            }
            let misread = try comparison.misread(contents, order: requestOrder)
            if !isCopy, let position = misread.keys.min() {
                throw TimeComparison.refusal(line: events[position].line)
            }
            if !misread.isEmpty, !hasConvertedTimes {
                hasConvertedTimes = true
                Warnings.print(TimeComparison.conversionNote)
            }
            for (position, content) in misread {
                events[position] = events[position].with(.event(content))
            }
        } catch let refused as EventPreview.Refused {
            if isCopy { throw refused.failure }
        }
    }

    /// The event as it is to be sent; nil if it is left for the next import. Throws for what no scan
    /// has seen: a pipe, or lines added since.
    mutating func apply(to original: FileEvent) throws -> FileEvent? {
        var event: FileEvent = original
        eventOrder = requestOrder
        guard members.read(event) else { return event }
        hasExportedRows = hasExportedRows || members.isExported
        if isCopy, members.isExported, !hasUnreadableTimes, members.lacksOffset,
            members.recordedTimes.isEmpty
        {
            hasUnreadableTimes = true
            Warnings.print(
                "warning: start_time_utc in line \(event.line) does not begin with the year, as after a "
                    + "spreadsheet saved it. Such rows are read in the time zone here, and may move"
            )
        }
        if isCopy { lateStarts.add(members, line: event.line) }
        guard let name = nameForEvent else {
            return members.event(event, application: application ?? "")
        }
        if name.isEmpty, settings[name]??.application == "" {
            warnings.printOnce(
                "the token belongs to no application, so these events can be read only with access "
                    + "to all applications, and their local times are read as UTC. To change that, add "
                    + "--application SLUG before the first import")
        }
        let recorded: [DateOrder] = recordedOrders
        if recorded.isEmpty {
            if statedOrder == nil, let slug = try noteDates(of: name, line: event.line) {
                eventOrder = try evidence[slug]?.settle()
            }
        } else if recorded != DateOrder.allCases, requestOrder.map(recorded.contains) != true {
            eventOrder = recorded[0]
        }
        let order = eventOrder ?? settings[name]??.dateOrder ?? .monthFirst
        let slug: String = settings[name]??.application ?? name
        let zone: ZoneRules? =
            event.duration == nil
            ? nil : conventions(of: slug).zone.flatMap { TimeZones.ofThisMachine[$0] }
        event = members.finishing(event, sharesDate: sharesDate, order: order, zone: zone)
        let isDerived =
            derivesID && members.uniqueID.starts(with: EventParameter.derivedIDPrefix.utf8)
        if isDerived, mayStillRun(in: slug, order) { return nil }
        if let application { event = members.event(event, application: application) }
        if event.line > checkedLine { try checks.add(event, isDerived: isDerived) }
        return event
    }

    /// Whether the event in `members` has no stop, and started in the last day. With its stop, it
    /// would get another derived id.
    private mutating func mayStillRun(in slug: String, _ order: DateOrder) -> Bool {
        guard !members.isExported, case let times = members.times, times.count == 1,
            case let text = times[0], let written = try? WrittenTime(text.span, 0..<text.count)
        else { return false }
        var own = TimeConventions()
        (own.dateOrder, own.timeZone) = (order, conventions(of: slug).zone ?? own.timeZone)
        guard let start = try? TimeReading(own, zones: .ofThisMachine).moment(written) else {
            return false
        }
        return abs(Clock.wallMicroseconds() - start.microseconds) < Self.unfinishedMicroseconds
    }

    private mutating func conventions(of slug: String) -> Conventions {
        if let known = conventions[slug] { return known }
        guard conventions.count < Self.applicationLimit else { return (nil, nil) }
        let read = IdempotentRequest.post("/api/v1/applications/read", ["slug": slug])
        var found: Conventions = (nil, nil)
        for request in [HTTPRequest(target: "/v1/self"), read] where found.zone == nil {
            guard let response = try? JSONAnswer(try preview.exchange(request).body),
                case let root = response.document.root,
                case let row = response.member("data", root) ?? root,
                response.optionalText("slug", row) ?? response.optionalText("application", row)
                    == slug
            else { continue }
            found = (
                response.optionalText("time_zone", row), response.optionalText("date_order", row)
            )
        }
        found.zone = preview.stated.zone ?? found.zone
        conventions[slug] = found
        return found
    }

    /// Whether the last event needs a request of its own, because its dates have another order.
    var isOrderChanging: Bool { eventOrder != requestOrder }

    /// Call it when no earlier event waits to be sent.
    mutating func beginRequest() { requestOrder = eventOrder }

    /// The orders that give the event in `members` the times that its export states.
    private var recordedOrders: [DateOrder] {
        guard statedOrder == nil, case let recorded = members.recordedTimes, !recorded.isEmpty
        else { return [] }
        return DateEvidence.orders(of: members.timesInAnyOrder, recordedAs: recorded)
    }

    /// The application to name for the event in `members`; nil if it contradicts `--application`.
    private var nameForEvent: String? {
        guard let application else { return members.application }
        return members.fits(application: application) ? application : nil
    }

    /// Adds the dates of the event in `members` to its application's evidence, and returns the slug.
    @discardableResult
    private mutating func noteDates(of name: String, line: UInt64) throws -> String? {
        var times = members.timesInAnyOrder
        guard !times.isEmpty else { return nil }
        // Until it is moved, such a stop makes the event invalid in every order.
        if sharesDate, times.count == 2,
            OvernightStop.moved(start: times[0], stop: times[1], order: .monthFirst) != nil
        {
            times.removeLast()
        }
        if settings[name] == nil {
            guard settings.count < Self.applicationLimit else {
                guard statedOrder == nil else { return nil }
                throw CommandFailure(
                    .refused,
                    "the input names too many applications to check their dates: use --date-order")
            }
            settings.updateValue(try ask(application: name), forKey: name)
        }
        guard let found = settings[name] ?? nil else { return nil }
        let slug = found.application ?? name
        if evidence[slug] == nil {
            // A gateway also reads month first while no order is chosen.
            let isChosen = found.dateOrder != .monthFirst || conventions(of: slug).order != nil
            evidence[slug] = DateEvidence(chosen: statedOrder ?? (isChosen ? found.dateOrder : nil))
        }
        evidence[slug]?.add(
            times, line: line, now: Timestamp(microseconds: Clock.wallMicroseconds()))
        return slug
    }

    // MARK: Responses

    /// Notes what the gateway has ignored.
    mutating func validate(_ head: HTTPResponseHead) {
        isCorrectionIgnored = !preview.stated.query.isEmpty && head.value("daybook-corrects") == nil
    }

    /// Lines for the result, about dates that fit several orders. Empty with `--date-order`.
    var dateNote: String {
        guard statedOrder == nil else { return "" }
        return evidence.keys.sorted().compactMap { evidence[$0]?.note }
            .map { Printable.text($0) + "\n" }.joined()
    }
}
