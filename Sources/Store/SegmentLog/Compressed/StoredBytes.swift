/// A range of a segment as its file holds it: the zstd frames of the chunks that it touches, or the
/// bytes themselves. Nothing in it is verified yet.
package struct StoredBytes: Sendable {
    struct Chunk: Sendable {
        /// The bytes of its frame in `bytes`.
        let frame: Range<Int>
        let checksum: UInt32
        /// Its length when it is decompressed.
        let byteCount: Int
    }

    /// The offset in the segment of the first chunk, or of the first byte.
    let start: Int
    /// Empty if the bytes are not compressed. All but the last are whole chunks.
    var chunks: [Chunk] = []
    let bytes: [UInt8]
}

extension CompressedFile {
    /// nil if the table has no frames for the range.
    func stored(_ range: Range<Int>) throws(DiskError) -> StoredBytes? {
        let first: Int = range.lowerBound / ChunkDigests.chunkBytes
        let end: Int = ChunkDigests.chunkCount(of: range.upperBound)
        guard first < end, end <= layout.frames.count else { return nil }
        let base: Int = layout.frames[first].range.lowerBound
        let count: Int = layout.frames[end - 1].range.upperBound - base
        let chunks: [StoredBytes.Chunk] = (first..<end).map { number in
            let frame: CompressedLayout.Frame = layout.frames[number]
            return StoredBytes.Chunk(
                frame: (frame.range.lowerBound - base)..<(frame.range.upperBound - base),
                checksum: frame.checksum, byteCount: layout.range(of: number).count)
        }
        let bytes: [UInt8] = try files.read(name, at: base, count: count)
        guard bytes.count == count else { return nil }
        return StoredBytes(start: first * ChunkDigests.chunkBytes, chunks: chunks, bytes: bytes)
    }
}
