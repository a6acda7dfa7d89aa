import Bytes

/// The disk usage of a node's directory, in bytes of allocated blocks, as `du` counts them.
package struct SpaceUsage: Equatable, Sendable {
    package var segmentBytes: UInt64 = 0
    /// Index tables, column files, and the places of entries.
    package var indexBytes: UInt64 = 0
    package var treeBytes: UInt64 = 0
    /// Manifests, state tables, temporary and unknown files, and the directory itself.
    package var otherBytes: UInt64 = 0
    /// The spare segment, and the unused end of the open one.
    package var preallocatedBytes: UInt64 = 0
    package var fileCount: UInt64 = 0
    /// The period over which `StorageStatus.bytesPerDay` was measured; 0 if growth is unknown.
    package var growthSeconds: UInt64 = 0

    package init() {}

    /// The name of each part in JSON and metrics, and its bytes.
    package var parts: [(name: String, bytes: UInt64)] {
        [
            ("segments", segmentBytes), ("index", indexBytes), ("tree", treeBytes),
            ("other", otherBytes), ("preallocated", preallocatedBytes),
        ]
    }

    package var totalBytes: UInt64 { UInt64(clamping: parts.reduce(0) { $0 + UInt128($1.bytes) }) }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        segmentBytes = try cursor.integer(bytes)
        indexBytes = try cursor.integer(bytes)
        treeBytes = try cursor.integer(bytes)
        otherBytes = try cursor.integer(bytes)
        preallocatedBytes = try cursor.integer(bytes)
        fileCount = try cursor.integer(bytes)
        growthSeconds = try cursor.integer(bytes)
    }

    func append(to payload: inout [UInt8]) {
        for part in parts { payload.append(littleEndian: part.bytes) }
        payload.append(littleEndian: fileCount)
        payload.append(littleEndian: growthSeconds)
    }
}
