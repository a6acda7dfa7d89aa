import Bytes
import CommandLine
import EventFiles
import HTTPWire
import JSON
import Linux

/// Refuses an import whose rows would replace other runs, or hide a failure. It records nothing.
struct RowChecks {
    /// The line of an id's first row, and the hashes of its names and its start.
    private typealias FirstRow = (line: UInt64, script: Int, start: Int)

    /// unique_ids that are remembered. Further ones are compared only with recorded events.
    private static let idLimit: Int = 2_000_000

    private let options: EventFile.Options
    private let preview: EventPreview
    private let isCopy: Bool
    var isTable: Bool = false
    private var members: EventMembers = .init()
    private var outcomes: RowTally
    /// By the hash of the unique_id.
    private var firstRows: [Int: FirstRow] = [:]
    /// Rows that have yet to be compared with recorded events. No event has their `expected_revision`.
    private var probes: [(line: UInt64, content: [UInt8])] = []
    private var probeBytes: Int = 0

    init(_ options: EventFile.Options, _ preview: EventPreview, isCopy: Bool) {
        (self.options, self.preview, self.isCopy) = (options, preview, isCopy)
        outcomes = RowTally(options)
    }

    /// `isDerived`: its id comes from its content, so that no other run has it.
    mutating func add(_ event: FileEvent, isDerived: Bool) throws {
        if options.keepsOtherColumns {
            outcomes.add(event)
            if let reason = outcomes.hiddenFailure {
                throw CommandFailure(.refused, Printable.text(reason))
            }
        }
        guard !isCopy, !isDerived, members.read(event), case let id = members.uniqueID,
            !id.isEmpty, !members.script.contains("")
        else { return }
        let row: FirstRow = (event.line, members.script.hashValue, members.times.first.hashValue)
        if let first = firstRows[id.hashValue] { return try compare(row, with: first) }
        if firstRows.count < Self.idLimit { firstRows[id.hashValue] = row }
        members.set("expected_revision", to: Array("\(UInt32.max)".utf8))
        probes.append((event.line, members.bytes))
        probeBytes += event.byteCount
        if probes.count == AppendRun.eventLimit || probeBytes >= AppendRun.byteLimit {
            try checkRecordedIDs()
        }
    }

    /// A post may correct its start, but in a log another start is another run.
    private var hasOneRowPerRun: Bool { (isTable || options.columns != nil) && !members.isExported }

    private func compare(_ row: FirstRow, with first: FirstRow) throws(CommandFailure) {
        // The rows of an export are known to be revisions.
        guard !members.isExported else { return }
        if row.script != first.script {
            throw refusal(row.line, "belongs to another script or file in line \(first.line)")
        }
        if row.start != first.start, hasOneRowPerRun {
            throw refusal(row.line, "has another start_time in line \(first.line)")
        }
    }

    /// Posts the probes, and reads only those events that their rows would revise.
    mutating func checkRecordedIDs() throws {
        let rows = probes
        (probes, probeBytes) = ([], 0)
        var pending = PendingLines(rows.map(\.content), keepsOrder: false)
        var revising: [Int] = []
        var progress = ProgressLine(
            total: nil, isShown: StandardStream.error.isTerminal, now: Clock.monotonicNanoseconds())
        defer { progress.clear() }
        try EventPoster(preview.client, waitSeconds: preview.waitSeconds).post(
            &pending, as: { .events("/v1/events", body: $0, dateOrder: nil) },
            notice: { progress.say("waiting: \(Printable.text($0))") },
            settle: { lines, _ in
                for line in lines {
                    // A conflict names the current revision's number if there is one.
                    if case .refused(let refusal) = line.answer, refusal.isConflict,
                        refusal.coded.contains(where: \.isNumber)
                    {
                        revising.append(line.index)
                    }
                }
            })
        for index in revising.sorted() where members.read(rows[index].content) {
            try requireSameRun(line: rows[index].line)
        }
    }

    /// Compares the row in `members` with the recorded event of its id. A removed one has nothing to lose.
    private func requireSameRun(line: UInt64) throws {
        let id = String(decoding: members.uniqueID, as: UTF8.self)
        let request = IdempotentRequest.post("/api/v1/audit_events_fmp/read", ["unique_id": id])
        let response: JSONAnswer
        do {
            response = try JSONAnswer(try preview.exchange(request).body)
        } catch let refused as EventPreview.Refused {
            guard !refused.failure.isDenied else {
                throw refusal(
                    line,
                    "is recorded with other content, and without the permission audit_events_fmp/read "
                        + "this token cannot see for which script")
            }
            guard refused.isNotFound else { throw refused.failure }
            return
        }
        let data = response.member("data", response.document.root) ?? response.document.root
        let script = [response.text("script_name", data), response.text("file_name", data)]
        guard response.member("script_name", data) != nil else { return }
        guard script == members.script else {
            let names = "\(script[0].abbreviated) in \(script[1].abbreviated)"
            throw refusal(line, "is recorded for the script \(names)")
        }
        let start = response.text("start_time", data)
        if hasOneRowPerRun, members.times.first != Array(start.utf8) {
            throw refusal(line, "is recorded for a run that started at \(start.abbreviated)")
        }
    }

    private func refusal(_ line: UInt64, _ cause: String) -> CommandFailure {
        let id = String(decoding: members.uniqueID, as: UTF8.self).abbreviated
        let isAssigned =
            options.assignments.contains { $0.target?.parameter == EventParameter.uniqueID }
            || options.columns != nil && options.assignments.isEmpty
        let separate =
            isAssigned
            ? "take unique_id out of --columns and add --derive-id"
            : "add --derive-id --columns =unique_id"
        return CommandFailure(
            .refused,
            Printable.text(
                "line \(line): the unique_id \(id) \(cause). To record such rows as runs of their "
                    + "own, \(separate). To replace the earlier ones, add --copy"))
    }
}
