import Bytes
package import Records

/// The newest event at which readers of removals have to build their copies again.
///
/// Only this event gets a row. A copy that was begun after it ignores the row, so nobody loops. Earlier
/// steps by age lose their rows, because they may have been undone, and steps before the upgrade to
/// rules 6 never had any. A node therefore serves these readers only once its archive shows both kinds
/// of steps.
package struct ReaderRestart: Equatable, Sendable {
    package let sequence: Sequence
    package let reason: RemovalRow.RestartReason
    /// A new copy has to be read from an archive that shows this compaction.
    package let compaction: LogIndex

    private static let tag: UInt8 = StateSection.readerRestart.rawValue

    /// nil if the state table has no such section.
    static func read(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> ReaderRestart? {
        guard cursor.remaining > 0, bytes[cursor.offset] == tag else { return nil }
        _ = try cursor.take(1)
        let sequence = Sequence(try cursor.counter(bytes))
        let compaction = LogIndex(try cursor.counter(bytes))
        guard let reason = RemovalRow.RestartReason(rawValue: try cursor.text(bytes)) else {
            throw ByteDefect(offset: cursor.offset)
        }
        return ReaderRestart(sequence: sequence, reason: reason, compaction: compaction)
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(Self.tag)
        bytes.append(littleEndian: sequence.value)
        bytes.append(littleEndian: compaction.value)
        bytes.append(counted: reason.rawValue)
    }
}
