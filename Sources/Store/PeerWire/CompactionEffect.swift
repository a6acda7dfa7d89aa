import Bytes

/// How a run changes the leader's directory, in bytes, and how many events it removes altogether.
package struct CompactionEffect: Equatable, Sendable {
    /// Events that lose their current revision.
    package var wholeEvents: UInt64 = 0
    package var segmentBytes: Int64 = 0
    /// Index, tree, columns, places and state.
    package var derivedBytes: Int64 = 0
    package var preallocatedBytes: Int64 = 0

    package init() {}

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        wholeEvents = try cursor.integer(bytes)
        segmentBytes = try cursor.integer(bytes)
        derivedBytes = try cursor.integer(bytes)
        preallocatedBytes = try cursor.integer(bytes)
    }

    func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: wholeEvents)
        payload.append(littleEndian: segmentBytes)
        payload.append(littleEndian: derivedBytes)
        payload.append(littleEndian: preallocatedBytes)
    }
}
