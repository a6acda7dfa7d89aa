import Bytes
import Compression
import Crypto

/// What came of compressing one segment.
package enum CompressionOutcome: Equatable, Sendable {
    /// The file takes this many bytes now: it is compressed, or would not get smaller.
    case stored(byteCount: Int)
    /// It is missing, unreadable or has another digest, and was left as it is.
    case damaged
    case noSpace
}

/// Replaces the file of an archived segment by its compressed form.
///
/// The new file is written beside the old one, synced and renamed, so a crash leaves one of the two.
/// Only bytes that have the manifest's digest are compressed, and each frame is decompressed and
/// compared before it is written. Memory is one batch of frames.
package struct SegmentCompression<D: Disk> {
    /// Bytes of frames in one write. A client's event waits behind one or two of them.
    private static var batchBytes: Int { 256 * 1_024 }

    private let disk: D
    private let segment: SegmentDescriptor
    private let file: String
    private let temporary: String
    private let zstd: Zstandard = .init()

    /// `file` is the segment's own by default.
    package init(of segment: SegmentDescriptor, in file: String? = nil, on disk: D) {
        self.disk = disk
        self.segment = segment
        self.file = file ?? segment.file
        temporary = FileName.temporary(ofSegmentFile: self.file)
    }

    /// Durable on return. `isNode`: the directory gets the mark that stops earlier builds.
    package func run(isNode: Bool) throws(DiskError) -> CompressionOutcome {
        guard let stored = try disk.storedByteCount(of: file) else { return .damaged }
        guard stored == segment.byteCount else {
            return try disk.byteCount(of: file) == segment.byteCount
                ? .stored(byteCount: stored) : .damaged
        }
        guard stored > CompressedLayout.blockBytes else { return .stored(byteCount: stored) }
        let outcome: CompressionOutcome
        do {
            outcome = try replace(isNode: isNode)
        } catch {
            let isDamaged: Bool = error.file == file && error.operation == "read"
            guard error.code == DiskError.noSpace || isDamaged && error.isUnreadable else {
                throw error
            }
            outcome = isDamaged ? .damaged : .noSpace
        }
        if try disk.byteCount(of: temporary) != nil { try disk.remove(temporary) }
        return outcome
    }

    private func replace(isNode: Bool) throws(DiskError) -> CompressionOutcome {
        try disk.createAnew(temporary)
        guard let frames = try writeFrames() else { return .damaged }
        let copyBytes: Int = CompressedLayout.copyBytes(for: segment.byteCount)
        guard let last = frames.last, last.range.upperBound + copyBytes < segment.byteCount else {
            return .stored(byteCount: segment.byteCount)
        }
        let layout = CompressedLayout(
            byteCount: segment.byteCount, frames: frames)
        for copy in layout.copies {
            try disk.writeUnsynced([copy.bytes], to: temporary, at: copy.offset)
        }
        if isNode, try disk.byteCount(of: FileName.compressionMark) == nil {
            try disk.create(FileName.compressionMark, byteCount: 0)
        }
        try disk.sync([temporary])
        try disk.rename(temporary, to: file)
        return .stored(byteCount: layout.header.storedByteCount)
    }

    /// nil if the segment does not have its digest.
    private func writeFrames() throws(DiskError) -> [CompressedLayout.Frame]? {
        var hasher = ChunkHasher()
        var frames: [CompressedLayout.Frame] = []
        var batch: [UInt8] = []
        var offset: Int = CompressedLayout.copyBytes(for: segment.byteCount)
        for number in 0..<ChunkDigests.chunkCount(of: segment.byteCount) {
            let range: Range<Int> = ChunkDigests.range(of: number, byteCount: segment.byteCount)
            let chunk: [UInt8] = try disk.read(file, at: range.lowerBound, count: range.count)
            hasher.update(chunk.span, in: 0..<chunk.count)
            let frame: [UInt8] = zstd.compress(chunk)
            let checksum: UInt32 = CompressedLayout.checksum(of: frame)
            guard zstd.decompress(frame, byteCount: range.count) == chunk else { return nil }
            let start: Int = offset + batch.count
            frames.append(.init(range: start..<(start + frame.count), checksum: checksum))
            batch += frame
            guard batch.count >= Self.batchBytes || range.upperBound == segment.byteCount else {
                continue
            }
            try disk.writeUnsynced([batch], to: temporary, at: offset)
            offset += batch.count
            batch.removeAll(keepingCapacity: true)
        }
        return hasher.finish().root(SHA256()) == segment.digest ? frames : nil
    }
}
