import Bytes
package import Records

// Invariants:
// - while the baseline is complete, every segment that has stubs has a removal record of exactly these
// - `.unknown` adds nothing to a state table, so logs from before removal records keep their digests

/// Whether the stubs that no compaction step recorded have been recorded since.
///
/// A step of the baseline that finds no majority is repeated after 5 minutes, or as soon as a damaged
/// segment of the leader is repaired or replaced (`KnownDamage`). `verify` takes its state from the
/// newest state table and the entries after it (`BaselineTracking`).
enum RemovalBaseline: Equatable, Sendable {
    /// No entry has said anything about it.
    case unknown
    case pending(PendingBaseline)
    case complete

    /// The first byte of what it adds to the end of a state table.
    private static let tag: UInt8 = 1

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        guard cursor.remaining > 0, bytes[cursor.offset] == Self.tag else {
            self = .unknown
            return
        }
        _ = try cursor.take(1)
        let number: UInt8 = try cursor.integer(bytes)
        guard number > 0 else {
            self = .complete
            return
        }
        let doneCount: UInt64 = try cursor.counter(bytes)
        let segmentCount: UInt64 = try cursor.counter(bytes)
        guard let cause = RemovalRecord.BaselineCause(rawValue: number), doneCount < segmentCount
        else { throw ByteDefect(offset: cursor.offset) }
        self = .pending(
            PendingBaseline(cause: cause, doneCount: doneCount, segmentCount: segmentCount))
    }

    func append(to bytes: inout [UInt8]) {
        switch self {
        case .unknown: break
        case .complete: bytes += [Self.tag, 0]
        case .pending(let pending):
            bytes += [Self.tag, pending.cause.rawValue]
            bytes.append(littleEndian: pending.doneCount)
            bytes.append(littleEndian: pending.segmentCount)
        }
    }
}

/// A pass over the log's first `segmentCount` segments that records their stubs.
package struct PendingBaseline: Equatable, Sendable {
    package let cause: RemovalRecord.BaselineCause
    package fileprivate(set) var doneCount: UInt64
    package let segmentCount: UInt64

    package var remainingCount: UInt64 { segmentCount - doneCount }
}

extension Ledger {
    /// Whether a stub without a removal record is tampering.
    package var hasRemovalBaseline: Bool { rules.version >= .v4 && pendingBaseline == nil }

    /// nil if there is nothing to record, or the rules have no removal records.
    package var pendingBaseline: PendingBaseline? {
        switch baseline {
        case .complete: return nil
        case .pending(let pending): return pending
        case .unknown:
            // A restore resets `compactedThrough`, but keeps the stubs.
            let mayHaveStubs: Bool =
                retention.compactedThrough > .zero || origin != genesis?.clusterID
            guard rules.version >= .v4, mayHaveStubs, retention.sealCount > 0 else { return nil }
            return PendingBaseline(
                cause: .beforeUpgrade, doneCount: 0, segmentCount: retention.sealCount)
        }
    }

    /// Begins again: the segments may no longer be those that the records describe.
    mutating func restartBaseline(_ cause: RemovalRecord.BaselineCause) {
        guard rules.version >= .v4, retention.sealCount > 0 else { return }
        baseline = .pending(
            PendingBaseline(cause: cause, doneCount: 0, segmentCount: retention.sealCount))
    }

    /// `hasRemovalBaseline` once `step` is done and recorded.
    package func hasRemovalBaseline(after step: Compaction) -> Bool {
        baseline(after: step, isRecorded: true) == .complete
    }

    /// The baseline after a COMPACT_DONE that ends `step`.
    func baseline(after step: Compaction, isRecorded: Bool) -> RemovalBaseline {
        guard isRecorded, rules.version >= .v4 else { return .unknown }
        guard var pending = pendingBaseline else { return .complete }
        if step.isBaseline { pending.doneCount += step.sealCount }
        return pending.doneCount < pending.segmentCount ? .pending(pending) : .complete
    }
}
