import Bytes
import CommandLine
import EventFiles
import Records

// Invariants:
// - an event has an entry if its last row so far, late starts aside, is not its current revision
// - `--copy` posts the entries only at the end of the file, so a repeated copy records nothing
// - a copy that stops resumes at its first entry

/// The events whose current revision is not the one that the file ends with.
struct OutdatedRows {
    struct Row {
        let line: UInt64
        /// Empty without `--copy`.
        let content: [UInt8]
        let order: DateOrder?
        /// The place in front of the row.
        let place: AppendCheckpoint.Place
        let isExported: Bool

        var byteCount: Int { content.count + 256 }
    }

    /// Bytes of rows that `append --copy` has yet to make current. It then posts them early, and a repeated
    /// copy can add revisions. Any other import stops counting.
    private static let byteLimit: Int = 256 << 20

    private let isCopy: Bool
    private var members: EventMembers = .init()
    /// The rows, keyed by the unique_id in the file.
    private var rows: [[UInt8]: Row] = [:]
    private var byteCount: Int = 0
    /// The first start of a table that was taken as late.
    private var assumedLine: UInt64?
    /// The first late start that became current.
    private var promotedLine: UInt64?

    init(isCopy: Bool) { self.isCopy = isCopy }

    var count: UInt64 { UInt64(rows.count) }
    var isFull: Bool { byteCount >= Self.byteLimit }
    var all: [Row] { rows.values.sorted { $0.line < $1.line } }
    /// nil unless a copy has entries.
    var resumePlace: AppendCheckpoint.Place? {
        isCopy ? rows.values.min { $0.line < $1.line }?.place : nil
    }

    /// Takes a row that is recorded or a duplicate.
    mutating func add(
        _ event: FileEvent, _ posted: PostedRow, _ plan: ImportPlan,
        at place: AppendCheckpoint.Place
    ) {
        guard plan.hasExportedRows || !posted.isCurrent || !rows.isEmpty, members.read(event) else {
            return
        }
        let id = members.uniqueID
        // The server's verdict counts only if it had the file's previous row as the current revision.
        let isLateHere = posted.isLateStart && rows[id] == nil
        let isLate =
            members.marksLateStarts
            ? members.isMarkedLate
            : members.times.count < 2
                && (isLateHere || plan.lateStarts.contains(line: event.line))
        if isLate {
            guard members.isExported else { return }
            if !members.marksLateStarts { assumedLine = assumedLine ?? event.line }
            if posted.isCurrent, rows[id] == nil { promotedLine = promotedLine ?? event.line }
            return
        }
        byteCount -= rows.removeValue(forKey: id)?.byteCount ?? 0
        guard !posted.isCurrent, isCopy || !isFull else { return }
        let row = Row(
            line: event.line, content: isCopy ? posted.substitute ?? members.bytes : [],
            order: plan.requestOrder, place: place, isExported: members.isExported)
        rows[id] = row
        byteCount += row.byteCount
    }

    mutating func removeAll() { (rows, byteCount) = ([:], 0) }

    /// Says where the result may differ from the source of an export.
    func printWarnings() {
        let lines = rows.values.filter(\.isExported).map(\.line)
        if !isCopy, let first = lines.min() {
            Warnings.print(
                "warning: \(Counted.text(lines.count, "event has", "events have")) another current revision "
                    + "here than in the export, first in line \(first). To make the export's revisions "
                    + "current, also over newer ones, run the command with --copy")
        }
        if let promotedLine {
            Warnings.print(
                "warning: line \(promotedLine) is a start that came after its stop, but here it is current. "
                    + "Finish any upgrade of this cluster, and copy an export that has the stop too"
            )
        } else if let assumedLine {
            Warnings.print(
                "note: a start after its stop, as in line \(assumedLine), does not become current. A table "
                    + "does not show whether it was in the source; an export with --format ndjson does"
            )
        }
    }
}
