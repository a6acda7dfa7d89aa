package import Bytes

/// The revisions and bytes that a compaction run, or one of its steps, has removed.
package struct RemovedAmount: Equatable, Sendable {
    /// Revisions of audit events that were whole before. Stubs and administrative records do not count.
    package var revisions: UInt64
    /// The bytes by which the segment files shrank; negative if they grew.
    package var freedBytes: Int64
    /// The revisions that `latest` kept only because they were unread. From `LogRules.v9` on.
    package var spared: UInt64 = 0
    /// The readers for which it spared them; with other policies, those that lose something.
    package var readers: [AffectedReader] = []

    /// The bit of the stored `revisions` that says that `spared` and `readers` follow.
    private static let readersBit: UInt64 = 1 << 63

    package init(revisions: UInt64 = 0, freedBytes: Int64 = 0) {
        self.revisions = revisions
        self.freedBytes = freedBytes
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let stored: UInt64 = try cursor.integer(bytes)
        revisions = stored & ~Self.readersBit
        freedBytes = try cursor.integer(bytes)
        guard stored != revisions else { return }
        spared = try cursor.integer(bytes)
        readers = try AffectedReader.list(&cursor, bytes)
        guard spared > 0 || !readers.isEmpty else { throw ByteDefect(offset: cursor.offset) }
    }

    package func append(to bytes: inout [UInt8]) {
        let hasReaders = spared > 0 || !readers.isEmpty
        bytes.append(
            littleEndian: revisions & ~Self.readersBit | (hasReaders ? Self.readersBit : 0))
        bytes.append(littleEndian: freedBytes)
        guard hasReaders else { return }
        bytes.append(littleEndian: spared)
        AffectedReader.append(readers, to: &bytes)
    }
}
