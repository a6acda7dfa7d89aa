import Bytes
import Crypto

/// The result of compressing one segment.
package enum CompressionOutcome: Equatable, Sendable {
    /// The file takes this many bytes now: it is compressed, or would not get smaller.
    case stored(byteCount: Int)
    /// It is missing, unreadable or has another digest, and was left as it is.
    case damaged
    case noSpace
    /// The compressed file came back wrong from the disk. It is removed, and the segment is as it was.
    case miswritten
}

/// Replaces the file of an archived segment by its compressed form.
///
/// Only bytes that have the manifest's digest are compressed, and the result replaces them only if the
/// disk returns it with that digest.
///
/// Each frame is decompressed and compared before it is written. After a bad read-back the node tries
/// again in ten seconds. The new file is synced and renamed over the old one; readers notice that and
/// read again, so they need no lock. No temporary file outlives its task, so a finished erasure has
/// left no copy.
///
/// Backups and restores copy stored frames as they are, and read the new file back too. A backup holds
/// one segment's frames in memory; after a lost connection, it writes them uncompressed and continues
/// there.
package struct SegmentCompression<D: Disk> {
    private let disk: D
    private let segment: SegmentDescriptor
    private let file: String
    private let temporary: String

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

    /// Makes the file out of another copy's frames, so that nothing is compressed again. Durable on
    /// return. False, with nothing changed, unless `frame` has them all, they fit on the disk, and
    /// they are read back with the segment's digest.
    package func copyFrames(isNode: Bool, _ frame: (Int) -> [UInt8]?) throws(DiskError) -> Bool {
        guard frame(0) != nil else { return false }
        do {
            if try writeFrames(isNode: isNode, frame) { return true }
        } catch {
            guard error.code == DiskError.noSpace else { throw error }
        }
        if try disk.byteCount(of: temporary) != nil { try disk.remove(temporary) }
        return false
    }

    private func writeFrames(isNode: Bool, _ frame: (Int) -> [UInt8]?) throws(DiskError) -> Bool {
        guard var writer = try CompressedWriter(file, byteCount: segment.byteCount, on: disk) else {
            return false
        }
        for number in 0..<ChunkDigests.chunkCount(of: segment.byteCount) {
            guard let bytes = frame(number) else { return false }
            try writer.append(frame: bytes)
        }
        guard try writer.finish() != nil else { return false }
        return try commit(writer, isNode: isNode)
    }

    private func replace(isNode: Bool) throws(DiskError) -> CompressionOutcome {
        guard var writer = try CompressedWriter(file, byteCount: segment.byteCount, on: disk) else {
            return .stored(byteCount: segment.byteCount)
        }
        var hasher = ChunkHasher()
        for number in 0..<ChunkDigests.chunkCount(of: segment.byteCount) {
            let range = ChunkDigests.range(of: number, byteCount: segment.byteCount)
            let chunk = try disk.read(file, at: range.lowerBound, count: range.count)
            hasher.update(chunk.span, in: 0..<chunk.count)
            try writer.append(chunk)
        }
        guard hasher.finish().root(SHA256()) == segment.digest else { return .damaged }
        guard let stored = try writer.finish() else { return .stored(byteCount: segment.byteCount) }
        return try commit(writer, isNode: isNode) ? .stored(byteCount: stored) : .miswritten
    }

    private func commit(_ writer: CompressedWriter<D>, isNode: Bool) throws(DiskError) -> Bool {
        if isNode, try disk.byteCount(of: FileName.compressionMark) == nil {
            try disk.create(FileName.compressionMark, byteCount: 0)
        }
        return try writer.commit(ifItHas: segment.digest)
    }
}
