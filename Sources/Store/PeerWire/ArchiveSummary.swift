package import Bytes
package import Records

/// A digest of a node's whole archive. Nodes that have archived and compacted equally far have the
/// same one.
package struct ArchiveSummary: Equatable, Sendable {
    package let lastIndex: LogIndex
    package let compactedThrough: LogIndex
    /// SHA-256 of the segments' digests.
    package let digest: Digest
    /// The number of stubs, once the node has found each event equal to its leaf. Nodes count
    /// them only when their digests differ.
    package var verifiedStubCount: UInt64?

    package init(lastIndex: LogIndex, compactedThrough: LogIndex, digest: Digest) {
        self.lastIndex = lastIndex
        self.compactedThrough = compactedThrough
        self.digest = digest
    }

    package func isComparable(with other: ArchiveSummary) -> Bool {
        lastIndex == other.lastIndex && compactedThrough == other.compactedThrough
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        lastIndex = LogIndex(try cursor.integer(bytes))
        compactedThrough = LogIndex(try cursor.integer(bytes))
        digest = try Digest(&cursor, bytes)
        let count: UInt64 = try cursor.integer(bytes)
        verifiedStubCount = count == .max ? nil : count
    }

    func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: lastIndex.value)
        payload.append(littleEndian: compactedThrough.value)
        digest.append(to: &payload)
        payload.append(littleEndian: verifiedStubCount ?? .max)
    }
}
