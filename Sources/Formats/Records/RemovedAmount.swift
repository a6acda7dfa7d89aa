package import Bytes

/// The revisions and bytes that a compaction run, or one of its steps, has removed.
package struct RemovedAmount: Equatable, Sendable {
    /// Revisions of audit events that were whole before. Stubs and administrative records do not count.
    package var revisions: UInt64
    /// The bytes by which the segment files shrank; negative if they grew.
    package var freedBytes: Int64

    package init(revisions: UInt64 = 0, freedBytes: Int64 = 0) {
        self.revisions = revisions
        self.freedBytes = freedBytes
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        revisions = try cursor.integer(bytes)
        freedBytes = try cursor.integer(bytes)
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: revisions)
        bytes.append(littleEndian: freedBytes)
    }
}
