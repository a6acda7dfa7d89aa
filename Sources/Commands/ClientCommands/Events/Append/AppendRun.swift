import Bytes
import CommandLine
import EventFiles
import HTTPWire
import Linux
import Records

/// One run over the events of an input.
package struct AppendRun: ~Copyable {
    /// Refused lines that are shown; more are counted.
    static let reportLimit = 20
    /// Events and bytes of one request.
    package static let eventLimit: Int = 512
    package static let byteLimit: Int = 1_024 * 1_024

    private var poster: RowPoster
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
    private var outdated: OutdatedRows
    /// The place behind the last row that was taken from the input.
    private var readPlace: AppendCheckpoint.Place = .init()
    /// The place in front of the first row that is left for the next import.
    private var unfinishedPlace: AppendCheckpoint.Place?
    /// Everything in front of it is recorded or refused.
    private(set) var place = AppendCheckpoint.Place()

    init(
        poster: EventPoster, reader: consuming EventReader, plan: ImportPlan,
        checkpoint: AppendCheckpoint?, progress: ProgressLine, input: String
    ) {
        self.input = input
        self.poster = RowPoster(poster, stated: plan.preview.stated)
        outdated = OutdatedRows(isCopy: plan.isCopy)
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
            readPlace = place
            if let line = held?.line { try plan.prepare(&reader, firstLine: line) }
            if plan.isOwnExport { try countAsRecorded() } else { try sendAll() }
        } catch let refusal as ServiceRefusal {
            if refusal.isOtherLog {
                // A restored log may lack events that were acknowledged.
                place = AppendCheckpoint.Place()
                outdated.removeAll()
            }
            failure = refusal.failure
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
        place = resumePlace
        rows.printWarnings()
        if failure == nil {
            totals.notCurrent += outdated.count
            outdated.printWarnings()
            if plan.isCopy, plan.hasExportedRows, totals.recorded > 0 {
                tell(
                    "note: a copy has only events. Legal holds and settings are not copied, and ids that "
                        + "were erased in the source are open here. To move a store, use `daybook backup`"
                )
            }
        }
        explainDuplicates()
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

    /// The summary of the import, for a terminal.
    var summary: String {
        let dates = totals.recorded > 0 ? plan.dateNote : ""
        return dates + rows.text(skipped: totals.skipped) + totals.details + totals.text
    }

    /// Where the next import must begin.
    private var resumePlace: AppendCheckpoint.Place {
        let settled = outdated.resumePlace ?? place
        return unfinishedPlace.flatMap { $0.nextLine <= settled.nextLine ? $0 : nil } ?? settled
    }

    private mutating func explainDuplicates() {
        guard !plan.isOwnExport else { return }
        if totals.duplicates > 0, plan.isCorrectionIgnored {
            tell("rows that are already there keep their times until `daybook upgrade finish`")
        }
        rows.explainEarlierEvents(application: plan.application)
        // A scheduled import of a growing log meets the same rows each time, and cron would mail this.
        if StandardStream.error.isTerminal || totals.duplicates == totals.unreadable,
            let advice = totals.renewalAdvice(after: plan.renewalLabel)
        {
            tell(advice)
        }
    }

    /// Counts the remaining rows as duplicates without posting: they are this cluster's own export.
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
                    + "--set, --copy, --anew, --derive-id or --other-to-notes, and are not sent again. To send them "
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
            if plan.isCopy, isOver || outdated.isFull { try makeRowsCurrent() }
            if isOver { return }
        }
    }

    /// Reads events until the window is full, the input is at its end, or, where somebody writes
    /// the input right now, nothing more has come.
    private mutating func fill() throws {
        var byteCount = 0
        var areRecovered: Bool?
        while true {
            let mayWait = reader.isFile || window.isEmpty
            if held == nil { held = try reader.next(mayWait: mayWait) }
            guard let next = held else { return }
            if plan.skips(next) {
                held = nil
                continue
            }
            if let event = try plan.apply(to: next) {
                if window.isEmpty { plan.beginRequest() }
                byteCount += event.byteCount + 1
                let hasRoom =
                    window.isEmpty || window.count < Self.eventLimit && byteCount <= Self.byteLimit
                guard hasRoom, !plan.isOrderChanging else { return }
                if case .event(let row) = event.content {
                    let isRecovered = plan.hasExportedRows && RowPoster.isRecovered(row)
                    guard areRecovered ?? isRecovered == isRecovered else { return }
                    areRecovered = isRecovered
                }
                window.append(event)
            } else {
                totals.unfinished += 1
                unfinishedPlace = unfinishedPlace ?? readPlace
            }
            held = nil
            readPlace = AppendCheckpoint.Place(nextLine: next.nextLine, file: next.next)
        }
    }

    private mutating func sendWindow() throws {
        if !window.isEmpty, let objection = reader.objection { throw objection }
        try plan.checkRecordedIDs()
        var events = Array(window)
        try plan.compareTimes(of: &events)
        window = events[...]
        let lines = window.compactMap {
            if case .event(let bytes) = $0.content { bytes } else { nil }
        }
        settleFaults()
        do { try send(lines) } catch let interruption as RowPoster.Interruption {
            countAnswered(interruption.results, of: events)
            throw interruption.cause
        }
        window = []
    }

    /// Counts the rows of a failed window that have a result. `place` stays in front of them.
    private mutating func countAnswered(_ results: [Int: PostedRow], of events: [FileEvent]) {
        let settledCount = events.count - window.count
        var position = 0
        window = []
        for (offset, event) in events.enumerated() {
            var result: PostedRow?
            if case .event = event.content {
                result = results[position]
                position += 1
            }
            guard offset >= settledCount else { continue }
            // With `--anew`, a row that is gone still awaits its substitute.
            if plan.renewalLabel != nil, result?.isGone == true { result = nil }
            if let result { count(event, result) } else { window.append(event) }
        }
    }

    private mutating func send(_ lines: [[UInt8]]) throws {
        if plan.isCopy || plan.renewalLabel != nil {
            let posted = try poster.postWithSubstitutes(lines, &plan, &progress)
            try settle(posted)
        } else {
            let poster = poster
            try poster.post(
                lines, order: plan.requestOrder, suppressesAlerts: plan.suppressesAlerts
            ) {
                progress.say($0)
            } settle: {
                plan.validate($1)
                try settle($0)
            }
        }
    }

    private mutating func makeRowsCurrent() throws {
        var sequences: [UInt64] = []
        defer { for sequence in sequences { totals.countMadeCurrent(sequence) } }
        let failures = try poster.makeCurrent(outdated.all, &plan, &progress) {
            sequences.append($0)
        }
        if let (line, reason) = failures.first {
            throw CommandFailure(
                .refused,
                Printable.text(
                    "\(Counted.text(failures.count, "row")) did not become current, such as line \(line): \(reason)"
                ))
        }
        outdated.removeAll()
    }

    private mutating func settle(_ posted: [PostedRow]) throws {
        for row in posted {
            settleNext(row)
            settleFaults()
        }
        try keepCheckpoint(isLast: false)
        progress.draw(
            events: totals.events, bytes: reader.consumedBytes, now: Clock.monotonicNanoseconds())
    }

    /// Nobody answers what is not sent.
    private mutating func settleFaults() {
        while case .fault(let reason)? = window.first?.content {
            settleNext(PostedRow(.unreadable(reason)))
        }
    }

    private mutating func settleNext(_ posted: PostedRow) {
        let event = window.removeFirst()
        count(event, posted)
        place = AppendCheckpoint.Place(nextLine: event.nextLine, file: event.next)
    }

    private mutating func count(_ event: FileEvent, _ posted: PostedRow) {
        totals.count(posted)
        switch posted.answer {
        case .refused(let refusal):
            report(event.line, refusal.description)
            rows.add(refused: event)
        case .unreadable(let reason): report(event.line, reason)
        case .recorded(_, let isRevision):
            rows.add(event, isRevision: isRevision)
            outdated.add(event, posted, plan, at: place)
            if isRevision || posted.substitute != nil {
                earlier.addKnownRow()
            } else {
                earlier.add(event, order: plan.requestOrder)
            }
        case .duplicate:
            rows.add(event, isDuplicate: true)
            outdated.add(event, posted, plan, at: place)
            earlier.addKnownRow()
        default: break
        }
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
        guard checkpoint != nil else { return }
        var place = resumePlace
        place.log = poster.poster.client.log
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
