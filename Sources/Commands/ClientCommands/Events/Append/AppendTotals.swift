import Bytes
import CommandLine
import JSON

/// The event counts of one `daybook append`, by result.
struct AppendTotals: Equatable {
    var recorded: UInt64 = 0
    var duplicates: UInt64 = 0
    /// Events that were not recorded because their unique_id was erased.
    var erased: UInt64 = 0
    /// Duplicates that a compaction has removed.
    var unreadable: UInt64 = 0
    /// Rows that `--anew` would record.
    var gone: UInt64 = 0
    /// Events whose last row is not their current revision.
    var notCurrent: UInt64 = 0
    /// Revisions that `--copy` has added for such events.
    var madeCurrent: UInt64 = 0
    var refused: UInt64 = 0
    var notRecorded: UInt64 = 0
    /// Runs that may still get a stop, and with it another derived id. They are not among `events`.
    var unfinished: UInt64 = 0
    /// Rows above the header, which are no events.
    var skipped: UInt64 = 0
    var lastSequence: UInt64?

    var events: UInt64 { recorded + duplicates + erased + refused + notRecorded }

    mutating func count(_ row: PostedRow) {
        count(row.answer)
        if !row.isReadable { unreadable += 1 }
        if row.isGone { gone += 1 }
    }

    mutating func countMadeCurrent(_ sequence: UInt64) {
        madeCurrent += 1
        lastSequence = max(lastSequence ?? 0, sequence)
    }

    mutating func count(_ answer: LineAnswer) {
        switch answer {
        case .recorded(let sequence, _):
            recorded += 1
            lastSequence = max(lastSequence ?? 0, sequence)
        case .duplicate(let sequence):
            duplicates += 1
            lastSequence = max(lastSequence ?? 0, sequence)
        case .erased: erased += 1
        case .refused, .unreadable: refused += 1
        case .transient, .fatal: preconditionFailure("\(answer) settles nothing")
        }
    }

    /// Lines about rows that searches do not show as the file has them.
    var details: String {
        [
            (unreadable, "recorded before, but removed by a compaction"),
            (notCurrent, "already there, but another revision is current"),
            (unfinished, "left for the next import, to wait for a stop_time"),
            (madeCurrent, "made current with a new revision"),
        ].filter { $0.0 > 0 }.map { "\(Counted.text($0, "row was", "rows were")) \($1).\n" }
            .joined()
    }

    /// nil unless rows belong to events that are gone. `label` is the value of `--anew`.
    func renewalAdvice(after label: String?) -> String? {
        guard gone > 0 else { return nil }
        let cause =
            erased == 0 ? "compacted away" : erased == gone ? "erased" : "erased or compacted away"
        let next = UInt64(label.flatMap { UInt32($0) } ?? 1) + 1
        return
            "warning: \(Counted.text(gone, "row belongs", "rows belong")) to events that were \(cause), "
            + "and an import does not bring those back. Unless they must stay deleted, record them under "
            + "new ids with --anew \(next)"
    }

    var text: String {
        Counted.text(events, "event")
            + ": \(recorded) recorded, \(duplicates) already there, \(refused) refused"
            + (erased > 0 ? ", \(erased) erased before" : "")
            + (notRecorded > 0 ? ", \(notRecorded) not recorded" : "") + "\n"
    }

    func json(_ rows: RowTally, milliseconds: UInt64, nextLine: UInt64) -> [UInt8] {
        var object: JSONObject = [
            "lines": events, "recorded": recorded, "duplicates": duplicates, "erased": erased,
        ]
        for (name, count) in [
            ("unreadable", unreadable), ("not_current", notCurrent), ("made_current", madeCurrent),
            ("unfinished", unfinished),
        ] where count > 0 {
            object.add(name, count)
        }
        let fraction = String(milliseconds % 1_000 + 1_000).dropFirst()
        let seconds = RawJSON("\(milliseconds / 1_000).\(fraction)")
        object += [
            "refused": refused, "not_recorded": notRecorded, "seconds": seconds,
            "last_sequence": lastSequence.orNull, "next_line": nextLine, "skipped": skipped,
            "outcomes": rows.outcomesJSON,
        ]
        return object.jsonLine
    }
}
