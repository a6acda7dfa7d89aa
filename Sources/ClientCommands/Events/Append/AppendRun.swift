import EventFiles
import HTTPWire
import Linux
import Records

/// One run over the events of an input.
struct AppendRun: ~Copyable {
    /// Refused lines that are shown; more are counted.
    static let reportLimit = 20
    /// Events and bytes of one request.
    static let eventLimit: Int = 512
    static let byteLimit: Int = 1_024 * 1_024

    private let poster: EventPoster
    private let input: String
    private var reader: EventReader
    private var plan: ImportPlan
    private var checkpoint: AppendCheckpoint?
    private var progress: ProgressLine
    /// The events that are sent together and not settled yet. What could not be read has its place among them.
    private var window: ArraySlice<FileEvent> = []
    /// An event that was read and found no room in the window.
    private var held: FileEvent?
    private(set) var totals = AppendTotals()
    private(set) var rows: RowTally
    private var earlier: EarlierImport = .init()
    /// Everything in front of it is recorded or refused.
    private(set) var place = AppendCheckpoint.Place()

    init(
        poster: EventPoster, reader: consuming EventReader, plan: ImportPlan,
        checkpoint: AppendCheckpoint?, progress: ProgressLine, input: String
    ) {
        self.input = input
        self.poster = poster
        rows = RowTally(reader.options)
        self.reader = reader
        self.plan = plan
        self.checkpoint = checkpoint
        self.progress = progress
    }

    /// Sends everything from `start` on. Returns why it could not, nil when it could.
    mutating func carryOut(from start: AppendCheckpoint.Place) -> CommandFailure? {
        var failure: CommandFailure?
        place = start
        do {
            try skip(to: start)
            if held != nil { try plan.prepare(&reader) }
            if plan.isOwnExport { try countAsRecorded() } else { try sendAll() }
        } catch let error as CommandFailure {
            failure = error
        } catch let error as UnreadableFile {
            failure = .unreadable(error, reader.name)
        } catch {
            failure = CommandFailure(.local, "\(error)")
        }
        progress.clear()
        if totals.refused > Self.reportLimit {
            StandardStream.error.write(
                "and \(totals.refused - UInt64(Self.reportLimit)) more refused events\n")
        }
        totals.skipped = reader.skippedRows
        rows.printWarnings()
        explainDuplicates(isResumed: start.nextLine > 1)
        if start.nextLine <= 1, failure == nil {
            earlier.warn(rows, plan.preview, isDryRun: false)
        }
        if failure != nil { countRest() }
        do throws(SystemError) {
            try keepCheckpoint(isLast: true)
        } catch {
            failure = failure ?? .local(error)
        }
        return failure
    }

    /// What was done, for people.
    var summary: String {
        // Only an order that neither a flag nor the file has given can be a surprise.
        let dates = plan.dateOrder == nil && totals.recorded > 0 ? plan.dateNote : ""
        return dates + rows.text(skipped: totals.skipped) + totals.text
    }

    private mutating func explainDuplicates(isResumed: Bool) {
        guard !plan.isOwnExport else { return }
        if totals.duplicates > 0 || isResumed, plan.dateOrder != nil, plan.ambiguousDate != nil,
            totals.events > 0
        {
            tell(
                "rows that are already there keep their dates. If those were misread, post "
                    + "the events again with dates such as 2026-11-02")
        }
        rows.explainEarlierEvents(application: plan.application)
    }

    /// For an export of this cluster, which has all of its rows.
    private mutating func countAsRecorded() throws {
        var next: FileEvent? = held.take()
        while let event: FileEvent = next {
            totals.duplicates += 1
            place = AppendCheckpoint.Place(nextLine: event.nextLine, file: event.next)
            next = try reader.next(mayWait: true)
        }
    }

    /// Passes over the lines in front of the start, unless the file is known by what stands there.
    private mutating func skip(to start: AppendCheckpoint.Place) throws {
        var isEmpty = true
        while held == nil, let event = try reader.next(mayWait: true) {
            isEmpty = false
            if start.file != nil || event.line >= start.nextLine {
                held = event
            } else {
                place.file = event.next
            }
        }
        if reader.hasChanged {
            place = AppendCheckpoint.Place()
            tell(
                "\(input) was replaced, changed or truncated since the checkpoint: reading from "
                    + "line 1"
            )
        } else if let flags: UInt32 = start.flags, flags != checkpoint?.flags, start.nextLine > 1 {
            // Sending them again unasked could add a revision to every event.
            tell(
                "warning: the lines before line \(start.nextLine) were read with other --columns, "
                    + "--set, --derive-id or --other-to-notes, and are not sent again. To send them "
                    + "with these flags, use --from-line 1")
        }
        if isEmpty, (place.file?.offset ?? 0) == 0 {
            tell("warning: \(reader.name) has no events")
        }
        progress.begin(bytes: reader.consumedBytes)
    }

    private mutating func sendAll() throws {
        while true {
            // The events before the point where a file becomes unreadable are still sent.
            var unreadable: UnreadableFile?
            do { try fill() } catch let error as UnreadableFile { unreadable = error }
            let isOver = window.isEmpty
            try sendWindow()
            if let unreadable { throw unreadable }
            if isOver { return }
        }
    }

    /// Reads events until the window is full, the input is at its end, or, where somebody writes
    /// the input right now, nothing more has come.
    private mutating func fill() throws {
        defer { for name in reader.takeUnknownNames() { tell(name.warning) } }
        var byteCount = 0
        while true {
            let mayWait = reader.isFile || window.isEmpty
            var next = held.take()
            if next == nil { next = try reader.next(mayWait: mayWait) }
            guard let next else { return }
            let event = plan.apply(to: next)
            if window.isEmpty { plan.beginRequest() }
            byteCount += event.byteCount + 1
            let hasRoom =
                window.isEmpty || window.count < Self.eventLimit && byteCount <= Self.byteLimit
            guard hasRoom, !plan.isOrderChanging else {
                held = next
                return
            }
            window.append(event)
        }
    }

    private mutating func sendWindow() throws {
        let lines = window.compactMap {
            if case .event(let bytes) = $0.content { bytes } else { nil }
        }
        let (poster, order, suppressesAlerts) = (poster, plan.requestOrder, plan.suppressesAlerts)
        settleFaults()
        do {
            try poster.post(
                PendingLines(lines, keepsOrder: true),
                as: {
                    .events(
                        "/v1/events", body: $0, dateOrder: order, suppressesAlerts: suppressesAlerts
                    )
                },
                notice: { progress.say("waiting: \(Printable.text($0))") },
                settle: { try settle($0, head: $1) })
        } catch let refusal as ServiceRefusal {
            // A restored log may lack events that were acknowledged.
            if refusal.isOtherLog { place = AppendCheckpoint.Place() }
            throw refusal.failure
        }
        window = []
    }

    private mutating func settle(_ lines: [PendingLines.Settled], head: HTTPResponseHead) throws {
        plan.validate(head)
        for line in lines {
            settleNext(line.answer)
            settleFaults()
        }
        try keepCheckpoint(isLast: false)
        guard !plan.isSuppressionIgnored else {
            throw CommandFailure(
                .refused,
                "a gateway that is too old for --no-alerts took the last events, which may raise "
                    + "alerts: upgrade it")
        }
        progress.draw(
            events: totals.events, bytes: reader.consumedBytes, now: Clock.monotonicNanoseconds())
    }

    /// Nobody answers what is not sent.
    private mutating func settleFaults() {
        while case .fault(let reason)? = window.first?.content { settleNext(.unreadable(reason)) }
    }

    private mutating func settleNext(_ answer: LineAnswer) {
        let event = window.removeFirst()
        totals.count(answer)
        switch answer {
        case .refused(let refusal):
            report(event.line, refusal.description)
            rows.add(refused: event)
        case .unreadable(let reason): report(event.line, reason)
        case .recorded(_, let isRevision):
            rows.add(event, isRevision: isRevision)
            if isRevision {
                earlier.addKnownRow()
            } else {
                earlier.add(event, order: plan.requestOrder)
            }
        case .duplicate:
            rows.add(event, isDuplicate: true)
            earlier.addKnownRow()
        default: break
        }
        place = AppendCheckpoint.Place(nextLine: event.nextLine, file: event.next)
    }

    // MARK: Telling

    private mutating func report(_ line: UInt64, _ reason: String) {
        if totals.refused <= UInt64(Self.reportLimit) { tell("line \(line): \(reason)") }
    }

    private mutating func tell(_ text: String) {
        progress.clear()
        StandardStream.error.write("\(Printable.text(text))\n")
    }

    private mutating func keepCheckpoint(isLast: Bool) throws(SystemError) {
        place.log = poster.client.log
        place.flags = checkpoint?.flags
        try checkpoint?.write(place, now: Clock.monotonicNanoseconds(), isLast: isLast)
    }

    /// Counts what is not sent. What somebody would still have to write is not waited for.
    private mutating func countRest() {
        totals.notRecorded += UInt64(window.count) + (held == nil ? 0 : 1)
        guard reader.isFile else { return }
        while (try? reader.next(mayWait: true)) != nil { totals.notRecorded += 1 }
    }
}

extension UnknownName {
    /// What people are told of it.
    var warning: String {
        let names = EventParameter.all.map(\.name)
        let nearest = Spelling.nearest(to: name.lowercased(), among: names)
        return "line \(line): “\(name)” is not a parameter and is ignored"
            + (nearest.map { "; did you mean \($0)?" } ?? "")
    }
}
