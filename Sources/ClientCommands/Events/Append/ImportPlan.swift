import Bytes
import CommandLine
import EventFiles
import HTTPWire
import JSON
import Linux
import Records
import Times

// Invariants: the date order changes no text of an event, so a repeated import is a duplicate. One
// order holds for the whole run, except for rows of an export, which show their own. A run and its dry run use the same plan.

/// Decides for which application an import is recorded, and in which order its dates are read.
struct ImportPlan {
    /// Applications of one file whose dates are checked. With more, the file gets a warning.
    private static let applicationLimit = 100

    /// How the gateway reads events that name a certain application, or none.
    private struct Settings {
        /// nil if the gateway does not say.
        var application: String?
        var dateOrder = DateOrder.monthFirst
    }

    let preview: EventPreview
    var suppressesAlerts: Bool { preview.suppressesAlerts }
    /// Whether a gateway has ignored `suppressesAlerts`.
    private(set) var isSuppressionIgnored: Bool = false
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
    /// The date order of the file; nil leaves the order to each event's application.
    private(set) var dateOrder: DateOrder? {
        didSet { (requestOrder, eventOrder) = (dateOrder, dateOrder) }
    }
    /// The date orders of the current request and of the last event read.
    private(set) var requestOrder: DateOrder?
    private var eventOrder: DateOrder?
    /// Whether stops have the date of their start.
    private let sharesDate: Bool
    /// Whether a gateway has ignored `dateOrder`.
    private var isOrderIgnored = false
    private var isScanned = false
    private var members = EventMembers()
    /// Settings by the event's application name. nil: the gateway refuses that name.
    private var settings: [String: Settings?] = [:]
    private var evidence: [String: DateEvidence] = [:]
    /// The names of applications' time zones, by slug.
    private var zones: [String: String?] = [:]
    /// Whether the note on UTC is still due. A scheduled import does not get it, or cron would mail it each time.
    private var notesUTC: Bool
    private var warnings = Warnings()

    /// Throws unless the gateway would honour `--no-alerts`.
    init(_ arguments: Arguments, client: HTTPClient, waitSeconds: UInt64) throws {
        preview = EventPreview(
            client: client, waitSeconds: waitSeconds,
            suppressesAlerts: arguments.isSet("no-alerts"))
        application = try ImportFlags.application(arguments)
        isCopy = arguments.isSet("copy")
        renewalLabel = arguments.value("anew")
        guard renewalLabel != "" else { throw UsageError("--anew needs a label, such as 2") }
        notesUTC = arguments.isSet("dry-run") || StandardStream.error.isTerminal
        statedOrder = try ImportFlags.dateOrder(arguments)
        sharesDate = try ImportFlags.columns(arguments)?.sharesDate ?? false
        (dateOrder, requestOrder, eventOrder) = (statedOrder, statedOrder, statedOrder)
        if suppressesAlerts { try requireSuppression() }
    }

    // MARK: Before the first request

    /// Checks the flags with the gateway, and reads the dates of a regular file.
    mutating func prepare(_ reader: inout EventReader) throws {
        settings[application ?? ""] = try ask(application: application ?? "")
        if let statedOrder { try requireSupport(of: statedOrder) }
        guard reader.isFile else { return }
        try reader.scan { event in
            guard members.read(event) else { return }
            if isCopy { lateStarts.add(members, line: event.line) }
            if recordedOrders.isEmpty, let name = nameForEvent {
                noteDates(of: name, line: event.line)
            }
        }
        isScanned = true
        if let export: AlteredExport = reader.alteredExport,
            try ExportOrigin.isThisCluster(export, preview)
        {
            isOwnExport = true
            Warnings.print(
                "this cluster wrote the export, and has recorded its events: nothing is sent, also "
                    + "if rows were edited")
            return
        }
        let dated = evidence.values.filter { !$0.isEmpty }
        // One application's dates say nothing about another's.
        guard statedOrder == nil, settings.count < Self.applicationLimit, dated.count == 1,
            let (order, sample) = dated[0].onlyOrder,
            dated[0].ambiguous != nil || order != dated[0].expected
        else {
            for slug in evidence.keys.sorted() { warnOfDates(of: slug) }
            return
        }
        dateOrder = order
        let setting = dated[0].expected
        if order != setting {
            do {
                validate(try preview.results(of: [Self.probe("")], dateOrder: order).head)
            } catch is EventPreview.Refused {
                // The response to the first events will show it.
            }
        }
        guard !isOrderIgnored, dated[0].possiblyYearFirst == nil else {
            for slug in evidence.keys.sorted() { warnOfDates(of: slug) }
            return
        }
        Warnings.print(
            "dates are read \(order.phrase) (\(order.slug)), as \(sample) shows"
                + (order == setting ? "" : "; the gateway's default for them is \(setting.slug)"))
    }

    /// Has the gateway read a date that shows its order. Throws if it refuses `--application`.
    private func ask(application name: String) throws -> Settings? {
        let result: EventPreview.Result
        do {
            result = try preview.results(of: [Self.probe(name)], dateOrder: nil).results[0]
        } catch is EventPreview.Refused {
            // A gateway without dry runs, or a bad token, which the first events will show.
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
            if try preview.exchange(request).head.confirmsSuppressedAlerts { return }
        } catch let refused as EventPreview.Refused {
            throw CommandFailure(
                refused.failure.code,
                "nothing was recorded: --no-alerts needs a token with events/suppress_alerts and "
                    + "a finished upgrade (\(refused.failure.description))")
        }
        throw CommandFailure(
            .refused, "nothing was recorded: the gateway is too old for --no-alerts; upgrade it")
    }

    private func requireSupport(of order: DateOrder) throws {
        do {
            let head = try preview.results(of: [Self.probe("")], dateOrder: order).head
            if head.confirmsDateOrder { return }
        } catch let refused as EventPreview.Refused {
            throw refused.failure
        }
        throw CommandFailure(
            .refused,
            "the gateway is too old for --date-order: upgrade it, or set the order with "
                + "`daybook application update`")
    }

    private static func probe(_ application: String) -> [UInt8] {
        var event: [UInt8] = []
        var object = JSONObjectWriter(to: &event)
        for name: StaticString in ["unique_id", "script_name", "host_name", "file_name"] {
            object.member(name, "date-order", to: &event)
        }
        object.member("start_time", "01/02/03 12:00Z", to: &event)
        object.member("application", application, to: &event)
        object.close(to: &event)
        return event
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

    /// Gives a copy's rows the times of their source. Without `--copy`, returns the positions of those that differ.
    mutating func compareTimes(of events: inout [FileEvent]) throws -> [Int] {
        guard hasExportedRows else { return [] }
        let comparison = TimeComparison(preview: preview)
        do {
            let contents = events.map {
                if case .event(let bytes) = $0.content { bytes } else { [UInt8]() }
            }
            let misread = try comparison.misread(contents, order: requestOrder)
            guard isCopy else { return misread.keys.sorted() }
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
        return []
    }

    /// The event as it is to be sent. Warns of what no scan has seen: a pipe, or lines added since.
    mutating func apply(to original: FileEvent) -> FileEvent {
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
            if !members.timesInAnyOrder.isEmpty { eventOrder = dateOrder }
            if let slug = noteDates(of: name, line: event.line) { warnOfDates(of: slug) }
        } else if recorded != DateOrder.allCases, requestOrder.map(recorded.contains) != true {
            eventOrder = recorded[0]
        }
        let order = eventOrder ?? settings[name]??.dateOrder ?? .monthFirst
        let slug: String = settings[name]??.application ?? name
        if notesUTC, !(isCopy && members.isExported), !slug.isEmpty, members.lacksOffset,
            zoneName(of: slug) == "UTC"
        {
            notesUTC = false
            Warnings.print(
                "note: times without an offset are read as UTC. If they are local, set the zone "
                    + "before they are recorded: daybook application update \(ShellWord.quoted(slug)) --time-zone ZONE"
            )
        }
        let zone: ZoneRules? =
            event.duration == nil ? nil : zoneName(of: slug).flatMap { TimeZones.ofThisMachine[$0] }
        event = members.finishing(event, sharesDate: sharesDate, order: order, zone: zone)
        guard let application else { return event }
        return members.event(event, application: application)
    }

    /// nil if the gateway does not say.
    private mutating func zoneName(of slug: String) -> String? {
        if let known = zones[slug] { return known }
        guard zones.count < Self.applicationLimit else { return nil }
        let read = IdempotentRequest.post("/api/v1/applications/read", [("slug", slug)])
        let name = [read, HTTPRequest(target: "/v1/self")].lazy.compactMap {
            [preview] request -> String? in
            guard let response = try? JSONAnswer(try preview.client.answer(to: request)) else {
                return nil
            }
            let root = response.document.root
            return response.optionalText("time_zone", response.member("data", root) ?? root)
        }.first
        zones.updateValue(name, forKey: slug)
        return name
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
    private mutating func noteDates(of name: String, line: UInt64) -> String? {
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
                warnings.printOnce(
                    "the input names too many applications: the dates of further ones are not "
                        + "checked"
                )
                return nil
            }
            // If the gateway is gone, sending the events will fail too.
            settings.updateValue(try? ask(application: name), forKey: name)
        }
        guard let found = settings[name] ?? nil else { return nil }
        let slug = found.application ?? name
        let expected = statedOrder ?? found.dateOrder
        evidence[slug, default: DateEvidence(expected: expected)].add(times, line: line)
        return slug
    }

    private mutating func warnOfDates(of slug: String) {
        guard let dates = evidence[slug] else { return }
        let order = dateOrder ?? dates.expected
        if !isScanned, statedOrder == nil, let sample = dates.ambiguous {
            warnings.printOnce(
                "a pipe cannot be checked in advance: dates such as \(sample) are read "
                    + "\(order.ofDayAndMonth.phrase). State the order with --date-order")
        }
        if statedOrder == nil, let sample = dates.possiblyYearFirst {
            warnings.printOnce(
                "dates such as \(sample) may be day first or year first, and are not read year "
                    + "first. State the order with --date-order dmy or --date-order ymd")
        }
        let hasOthers = statedOrder == nil && evidence.count > 1
        if let text = dates.warning(readAs: order, hasOtherApplications: hasOthers) {
            warnings.printOnce(text)
        }
    }

    // MARK: Responses

    /// Warns if the gateway ignored the date order, and that changes a date.
    mutating func validate(_ head: HTTPResponseHead) {
        if suppressesAlerts, !head.confirmsSuppressedAlerts { isSuppressionIgnored = true }
        if isCopy || renewalLabel != nil, !head.marksReceipts {
            warnings.printOnce(
                "this cluster does not say which revisions are current or compacted, so its events "
                    + "may differ from the file. Upgrade it, run `daybook upgrade finish`, and import again"
            )
        }
        if requestOrder != dateOrder, !head.confirmsDateOrder {
            warnings.printOnce(
                "the gateway is too old to be told the order of the export's dates, and reads "
                    + "them by its own setting")
        }
        guard let dateOrder, !head.confirmsDateOrder else { return }
        isOrderIgnored = true
        for (_, dates) in evidence.sorted(by: { $0.key < $1.key }) {
            guard let sample = dates.ambiguous, statedOrder != nil || dates.expected != dateOrder
            else { continue }
            warnings.printOnce(
                "the gateway is too old and ignores the order \(dateOrder.slug), so dates such as "
                    + "\(sample) are read by its own setting. Upgrade it, or use "
                    + "`daybook application update SLUG --date-order \(dateOrder.slug)`")
        }
    }

    /// A line for the result; empty unless a date fits both orders.
    var dateNote: String {
        ambiguousDate.map { Printable.text("Dates such as \($0) are read \($1.phrase).") + "\n" }
            ?? ""
    }

    /// The first date that fits both orders, and how it is read.
    var ambiguousDate: (sample: DateEvidence.Sample, order: DateOrder)? {
        let order = isOrderIgnored ? nil : dateOrder
        return evidence.values.compactMap { dates in
            dates.ambiguous.map { ($0, (order ?? dates.expected).ofDayAndMonth) }
        }.min { $0.0.line < $1.0.line }
    }
}
