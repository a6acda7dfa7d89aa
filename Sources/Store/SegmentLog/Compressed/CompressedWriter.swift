package import Bytes
import Compression

/// Writes the compressed form of a segment to a temporary file, which then takes the segment's name.
///
/// Each frame is decompressed and compared before it is written. Memory is one batch of frames.
package struct CompressedWriter<D: Disk> {
    /// Bytes of frames in one write. A client's event waits behind one or two of them.
    private static var batchBytes: Int { 256 * 1_024 }

    private let disk: D
    private let file: String
    private let temporary: String
    private let byteCount: Int
    private let zstd: Zstandard = .init()
    /// The start of a chunk that is not whole yet.
    private var pending: [UInt8] = []
    private var frames: [CompressedLayout.Frame] = []
    /// Frames that are not written yet, and their offset in the file.
    private var batch: [UInt8] = []
    private var batchOffset: Int
    private var hasWrongFrame: Bool = false

    /// `byteCount` is the segment's length, on which the offset of the first frame depends. nil if
    /// the segment takes one block of the file system anyway.
    package init?(_ file: String, byteCount: Int, on disk: D) throws(DiskError) {
        guard byteCount > CompressedLayout.blockBytes else { return nil }
        self.disk = disk
        self.file = file
        self.byteCount = byteCount
        temporary = FileName.temporary(ofSegmentFile: file)
        batchOffset = CompressedLayout.copyBytes(for: byteCount)
        try disk.createAnew(temporary)
    }

    /// Takes the next bytes of the segment, in pieces of any size.
    package mutating func append(_ bytes: [UInt8]) throws(DiskError) {
        var rest = bytes[...]
        while pending.count + rest.count >= ChunkDigests.chunkBytes {
            let count = ChunkDigests.chunkBytes - pending.count
            pending += rest.prefix(count)
            rest = rest.dropFirst(count)
            compressPending()
            if batch.count >= Self.batchBytes { try writeBatch() }
        }
        pending += rest
    }

    /// Takes the next chunk as a finished frame, unchecked. Only `commit(ifItHas:)` may follow.
    mutating func append(frame: [UInt8]) throws(DiskError) {
        add(frame)
        if batch.count >= Self.batchBytes { try writeBatch() }
    }

    /// Completes the temporary file and returns its size. Removes it and returns nil if the segment
    /// is better stored uncompressed.
    package mutating func finish() throws(DiskError) -> Int? {
        if !pending.isEmpty { compressPending() }
        let layout = CompressedLayout(byteCount: byteCount, frames: frames)
        guard layout.header.storedByteCount < byteCount, !hasWrongFrame else {
            try disk.remove(temporary)
            return nil
        }
        if !batch.isEmpty { try writeBatch() }
        for copy in layout.copies {
            try disk.writeUnsynced([copy.bytes], to: temporary, at: copy.offset)
        }
        return layout.header.storedByteCount
    }

    /// Gives the finished file its name. A crash leaves it whole, or the file that had the name.
    package func commit() throws(DiskError) {
        try disk.sync([temporary])
        try disk.rename(temporary, to: file)
    }

    /// Like `commit`, for a file that replaces the only copy: first it is read back. If it lacks the
    /// segment's `digest`, nothing is replaced, and the result is false.
    package func commit(ifItHas digest: Digest) throws(DiskError) -> Bool {
        try disk.sync([temporary])
        guard try disk.readBack(temporary) == digest else { return false }
        try disk.rename(temporary, to: file)
        return true
    }

    private mutating func compressPending() {
        let frame = zstd.compress(pending)
        let restored = zstd.decompress(frame, byteCount: pending.count) ?? []
        if !restored.span.equals(pending.span, in: restored.indices) { hasWrongFrame = true }
        add(frame)
        pending.removeAll(keepingCapacity: true)
    }

    private mutating func add(_ frame: [UInt8]) {
        let start = batchOffset + batch.count
        let checksum = CompressedLayout.checksum(of: frame)
        frames.append(.init(range: start..<(start + frame.count), checksum: checksum))
        batch += frame
    }

    private mutating func writeBatch() throws(DiskError) {
        try disk.writeUnsynced([batch], to: temporary, at: batchOffset)
        batchOffset += batch.count
        batch.removeAll(keepingCapacity: true)
    }
}
