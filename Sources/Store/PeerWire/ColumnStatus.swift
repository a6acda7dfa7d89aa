import Bytes

/// The status of a node's column files.
package struct ColumnStatus: Equatable, Sendable {
    package let byteCount: UInt64
    /// Archived segments that have no valid file yet.
    package let missingSegments: UInt32

    package init(byteCount: UInt64, missingSegments: UInt32) {
        self.byteCount = byteCount
        self.missingSegments = missingSegments
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        byteCount = try cursor.integer(bytes)
        missingSegments = try cursor.integer(bytes)
    }

    func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: byteCount)
        payload.append(littleEndian: missingSegments)
    }
}
