import Compression

/// Counts the bytes that a segment would take on the disk after compression, and writes nothing.
package struct CompressedSize {
    private let zstd: Zstandard = .init()
    /// The start of a chunk that is not whole yet.
    private var pending: [UInt8] = []
    private var byteCount: Int = 0
    private var frameBytes: Int = 0

    package init() {}

    /// Takes the next bytes of the segment, in pieces of any size.
    package mutating func append(_ bytes: [UInt8]) {
        byteCount += bytes.count
        var rest: ArraySlice<UInt8> = bytes[...]
        while pending.count + rest.count >= ChunkDigests.chunkBytes {
            let count: Int = ChunkDigests.chunkBytes - pending.count
            frameBytes += zstd.compress(pending + rest.prefix(count)).count
            pending.removeAll(keepingCapacity: true)
            rest = rest.dropFirst(count)
        }
        pending += rest
    }

    /// The size of the file, if the segment ends here.
    package var storedByteCount: Int {
        guard byteCount > CompressedLayout.blockBytes else { return byteCount }
        let last: Int = pending.isEmpty ? 0 : zstd.compress(pending).count
        return min(byteCount, frameBytes + last + 2 * CompressedLayout.copyBytes(for: byteCount))
    }
}
