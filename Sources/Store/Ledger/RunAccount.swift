import Bytes
package import Records

/// The amount that the newest compaction run has removed, and whether the log has the record of its end.
///
/// Each COMPACT_DONE has what its step removed. The leader records the sum in the event
/// `compactions/end`. `CompactionList` pairs these events with the orders, so the list needs no state
/// that grows.
package struct RunAccount: Equatable, Sendable {
    /// The high half of the request of the `look` that records a run's end: "run ends" in ASCII.
    package static let endRequest: UInt64 = 0x7275_6E20_656E_6473

    /// nil if it is not known: the run began under older rules, or some of its steps were undone.
    package internal(set) var removed: RemovedAmount?
    /// The segments that the run set out to do; 0 if some of its steps were undone.
    package internal(set) var segmentCount: UInt64 = 0
    /// The COMPACT entry of its last step that was done.
    var lastStep: LogIndex = .zero
    var isEndRecorded: Bool = false

    /// The readers that it keeps of those that `latest` waited for: the ones that are furthest behind.
    private static let readerLimit: Int = 20
    private static let tag: UInt8 = StateSection.runAccount.rawValue

    /// Adds a step that is done.
    mutating func add(_ step: RemovedAmount?, at index: LogIndex) {
        lastStep = index
        guard let sum = removed, let step else { return removed = nil }
        removed = RemovedAmount(
            revisions: sum.revisions &+ step.revisions,
            freedBytes: sum.freedBytes &+ step.freedBytes)
        removed?.spared = sum.spared &+ step.spared
        let awaited = AffectedReader.sum(sum.readers + (step.spared > 0 ? step.readers : []))
        removed?.readers = Array(awaited.prefix(Self.readerLimit))
    }

    /// nil if the state table has no such section.
    static func read(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) -> Self? {
        guard cursor.remaining > 0, bytes[cursor.offset] == tag else { return nil }
        _ = try cursor.take(1)
        let removed = try cursor.flag(bytes) ? try RemovedAmount(&cursor, bytes) : nil
        let count: UInt64 = try cursor.integer(bytes)
        let lastStep = LogIndex(try cursor.integer(bytes))
        return RunAccount(
            removed: removed, segmentCount: count, lastStep: lastStep,
            isEndRecorded: try cursor.flag(bytes))
    }

    func append(to bytes: inout [UInt8]) {
        bytes += [Self.tag, removed == nil ? 0 : 1]
        removed?.append(to: &bytes)
        bytes.append(littleEndian: segmentCount)
        bytes.append(littleEndian: lastStep.value)
        bytes.append(isEndRecorded ? 1 : 0)
    }
}
