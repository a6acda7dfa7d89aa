import Bytes
import CommandLine
import EventFiles
import JSON
import Linux

/// `daybook append --dry-run`: has the gateway check a whole file, and shows the first events as
/// they would be recorded.
struct DryRun: ~Copyable {
    /// Events that are shown in full. Of the others, only refusals are shown.
    static let shownEvents: UInt64 = 10

    private let preview: EventPreview
    private let isJSON: Bool
    private var reader: EventReader
    private var plan: ImportPlan
    private var rows: RowTally
    private var earlier: EarlierImport = .init()
    private var batch: [FileEvent] = []
    private var batchBytes = 0
    /// Counts only the rows that would be left for the next import.
    private var totals: AppendTotals = .init()
    private var eventCount: UInt64 = 0
    private var refusedCount: UInt64 = 0

    init(_ arguments: Arguments, _ options: EventFile.Options, waitSeconds: UInt64) throws {
        let reader = try EventReader(arguments.positional[0], options, from: nil)
        let plan = try ImportPlan(
            arguments, options, client: try HTTPClient(arguments, records: true),
            waitSeconds: waitSeconds)
        self.preview = plan.preview
        self.isJSON = arguments.isSet("json")
        self.reader = reader
        self.plan = plan
        rows = RowTally(options)
    }

    mutating func carryOut(fromLine: UInt64) throws -> ExitCode {
        do {
            do {
                try checkAll(fromLine: fromLine)
            } catch let error as UnreadableFile {
                try checkBatch()
                throw CommandFailure.unreadable(error, reader.name)
            }
        } catch let refused as EventPreview.Refused {
            throw refused.failure
        } catch let refusal as ServiceRefusal {
            throw refusal.failure
        }
        rows.printWarnings()
        if fromLine <= 1 { earlier.warn(rows, preview, isDryRun: true) }
        if !isJSON, !plan.isOwnExport { StandardStream.output.write(conclusion) }
        return refusedCount > 0 ? .refused : .done
    }

    private mutating func checkAll(fromLine: UInt64) throws {
        var next = try reader.next(mayWait: true)
        if next == nil {
            Warnings.print("warning: \(reader.name) has no events")
        } else {
            try plan.prepare(&reader, firstLine: fromLine)
        }
        guard !plan.isOwnExport else { return }
        if !isJSON {
            StandardStream.output.write(Printable.text("\(reader.name): \(reader.summary)") + "\n")
        }
        while let event = next {
            if event.line >= fromLine, !plan.skips(event) { try add(event) }
            next = try reader.next(mayWait: reader.isFile)
            guard next == nil else { continue }
            // A pipe may stay open: show what has come before waiting for more.
            try checkBatch()
            next = try reader.next(mayWait: true)
        }
        try checkBatch()
    }

    private mutating func add(_ event: FileEvent) throws {
        guard let applied = try plan.apply(to: event) else { return totals.unfinished += 1 }
        if plan.isOrderChanging { try checkBatch() }
        plan.beginRequest()
        batch.append(applied)
        batchBytes += event.byteCount
        if batch.count == AppendRun.eventLimit || batchBytes >= AppendRun.byteLimit {
            try checkBatch()
        }
    }

    private mutating func checkBatch() throws {
        if !batch.isEmpty, let objection = reader.objection { throw objection }
        try plan.checkRecordedIDs()
        try plan.compareTimes(of: &batch)
        var contents: [[UInt8]] = []
        for case .event(let content) in batch.map(\.content) { contents.append(content) }
        var results: ArraySlice<EventPreview.Result> = []
        if !contents.isEmpty {
            let response = try preview.results(of: contents, dateOrder: plan.requestOrder)
            plan.validate(response.head)
            results = response.results[...]
        }
        for event in batch {
            switch event.content {
            case .fault(let reason): show(event.line, .refused(reason, coded: reason))
            case .event:
                if case .event? = results.first {
                    rows.add(event)
                    earlier.add(event, order: plan.requestOrder)
                } else {
                    rows.add(refused: event)
                }
                show(event.line, results.removeFirst())
            }
        }
        (batch, batchBytes) = ([], 0)
    }

    // MARK: Showing

    private mutating func show(_ line: UInt64, _ result: EventPreview.Result) {
        eventCount += 1
        var isShown = eventCount <= Self.shownEvents
        if case .refused = result {
            refusedCount += 1
            isShown = isJSON || refusedCount <= AppendRun.reportLimit
        }
        guard isShown else { return }
        StandardStream.output.write(
            isJSON ? Self.json(line, result) : Array(Self.text(line, result).utf8))
    }

    private var conclusion: String {
        var text = "\n" + plan.dateNote + rows.text(skipped: reader.skippedRows) + totals.details
        text += "\(Counted.text(eventCount, "event")) read, none recorded."
        guard refusedCount > 0 else { return text + "\n" }
        let limit = AppendRun.reportLimit
        return text + " \(refusedCount) would be refused"
            + (refusedCount > limit ? "; the first \(limit) are shown.\n" : ".\n")
    }

    private static func json(_ line: UInt64, _ result: EventPreview.Result) -> [UInt8] {
        var text: [UInt8] = []
        var object = JSONObjectWriter(to: &text)
        object.member("line", line, to: &text)
        switch result {
        case .event(let answer, let data):
            object.name("event", to: &text)
            text += answer.bytes[answer.document[data].range]
        case .refused(_, let reason): object.member("refused", reason, to: &text)
        }
        object.close(to: &text)
        return text + [0x0A]
    }

    /// Each member in a line of its own; times with what they are in UTC.
    static func text(_ line: UInt64, _ result: EventPreview.Result) -> String {
        guard case .event(let answer, let data) = result else {
            guard case .refused(let reason, _) = result else { return "" }
            return "\nline \(line): \(Printable.text(reason))\n"
        }
        var text = "\nline \(line)\n"
        var member = answer.document.firstChild(of: data)
        while let name = member {
            member = answer.document.nextName(after: name, in: data)
            let title = answer.document.string(name, from: answer.bytes.span) ?? ""
            var value = self.text(answer, answer.document.value(of: name))
            guard !title.hasSuffix("_utc"), !value.isEmpty else { continue }
            if title == "start_time" { value += utc(answer.text("start_time_utc", data)) }
            if title == "stop_time" { value += utc(answer.text("stop_time_utc", data)) }
            let padding = String(repeating: " ", count: max(18 - title.count, 1))
            text += Printable.text("  \(title)\(padding)\(value)") + "\n"
        }
        return text
    }

    private static func text(_ answer: JSONAnswer, _ node: Int) -> String {
        let text = answer.document.string(node, from: answer.bytes.span) ?? answer.raw(node)
        return Table.shorten(text, to: 200)
    }

    private static func utc(_ time: String) -> String { time == "-" ? "" : "  (\(time))" }
}
