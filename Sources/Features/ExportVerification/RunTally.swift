// Invariants:
// - lines are added in the order of their sequences, and recording times never fall
// - only lines at the start of the run, and its last line, may be `outside`
// - its size does not depend on the number of lines

import Records
import Transparency

/// Totals over an export's lines for a range of consecutive sequences.
struct RunTally {
    let run: Range<UInt64>
    /// The sequence of the next line.
    private(set) var next: UInt64
    private(set) var eventCount: UInt64 = 0
    private(set) var leftOut: [EvidenceRow.Reason: UInt64] = [:]
    /// Counts of the left-out events whose reason a signed record confirms.
    private(set) var provenLeftOut: [EvidenceRow.Reason: UInt64] = [:]
    /// The number of proven removals that the log found already done, as after an upgrade or a
    /// restore.
    private(set) var baselineCount: UInt64 = 0
    private(set) var unsignedTimeCount: UInt64 = 0
    private(set) var writerNameCount: UInt64 = 0
    /// The recording times of the first and the last line.
    private(set) var times: ClosedRange<Timestamp>?
    /// The same without the lines that are `outside`.
    private(set) var insideTimes: ClosedRange<Timestamp>?
    /// The `outside` lines before all other lines, without the run's last line. There are several if
    /// events came while a gateway began the export of a period in the future.
    private(set) var leadingCount: UInt64 = 0
    /// When the last of those was recorded.
    private(set) var leadingTime: Timestamp?
    private(set) var endsOutside: Bool = false
    /// Whether a line is not `outside`. Those of subtrees have no time.
    private(set) var hasInside: Bool = false

    init(run: Range<UInt64>) {
        self.run = run
        next = run.lowerBound
    }

    mutating func add(_ line: EvidenceReader.Line, _ removals: ProvenRemovals) throws(ProofError) {
        let sequence: UInt64 = next
        let time: Timestamp = line.recordedAt
        guard run.contains(sequence) else { throw ProofError("it has more than its proof says") }
        guard line.sequence.value == sequence else {
            throw ProofError("event \(sequence) is missing")
        }
        if let count = line.subtreeCount, let reason = line.reason {
            return try addSubtree(count, reason, removals)
        }
        guard times?.upperBound ?? time <= time else {
            throw ProofError("event \(sequence) was recorded before the event that precedes it")
        }
        next += 1
        times = (times?.lowerBound ?? time)...time
        if let reason = line.reason { leftOut[reason, default: 0] += 1 }
        guard line.reason != .outside else { return try addOutside(sequence, time) }
        hasInside = true
        insideTimes = (insideTimes?.lowerBound ?? time)...time
        guard let reason = line.reason else {
            eventCount += 1
            if line.hasUnsignedTimes { unsignedTimeCount += 1 }
            if line.hasWriterName { writerNameCount += 1 }
            return
        }
        confirm(reason, of: sequence, removals)
    }

    private mutating func addSubtree(
        _ count: UInt64, _ reason: EvidenceRow.Reason, _ removals: ProvenRemovals
    ) throws(ProofError) {
        guard count <= run.upperBound - next else {
            throw ProofError("it has more than its proof says")
        }
        if reason == .expired {
            for sequence in next..<(next + count) { confirm(reason, of: sequence, removals) }
        }
        leftOut[reason, default: 0] += count
        next += count
        hasInside = true
    }

    private mutating func confirm(
        _ reason: EvidenceRow.Reason, of sequence: UInt64, _ removals: ProvenRemovals
    ) {
        guard removals.confirm(reason, of: sequence) else { return }
        provenLeftOut[reason, default: 0] += 1
        if removals.isBaseline(sequence) { baselineCount += 1 }
    }

    private mutating func addOutside(_ sequence: UInt64, _ time: Timestamp) throws(ProofError) {
        if next == run.upperBound {
            endsOutside = true
        } else if !hasInside {
            leadingCount += 1
            leadingTime = time
        } else {
            throw ProofError("event \(sequence) is called outside of the period, but is within it")
        }
    }
}
