package import Bytes
import Compression
import Crypto

// Invariants:
// - offsets and lengths are those of the uncompressed bytes, whichever way a segment is stored
// - a read returns bytes of one file: if another thread or process replaced it, the read is repeated
// - a damaged chunk reads as zeros, like a lost sector, and nothing damaged is cached
// - a bad block reads as filler (`BadBlocks`), or damages the chunks that it touches
// - a whole chunk is always read from the disk, so that scrubbing never checks the cache

/// The attributes that distinguish a file from an earlier one with the same name.
package struct FileStatus: Equatable, Sendable {
    /// The inode.
    package let number: UInt64
    package let byteCount: Int

    package init(number: UInt64, byteCount: Int) {
        self.number = number
        self.byteCount = byteCount
    }
}

/// A disk that shows files as they are stored.
package protocol StoredFiles: Disk, AnyObject {
    /// While this is not 0, a write fails with ENOSPC unless as much is free beside its own length.
    var reservedBytes: UInt64 { get set }

    /// The unit in which reads fail.
    var blockBytes: Int { get }

    /// Bytes that may still be written to the file system, and bytes of all of it.
    func room() throws(DiskError) -> (free: UInt64, total: UInt64)

    /// nil when there is no file of this name.
    func status(of name: String) throws(DiskError) -> FileStatus?

    /// Drops a synced file from the page cache, so that the next read reaches the medium.
    func dropCache(of name: String) throws(DiskError)
}

extension StoredFiles {
    package func readBack(_ name: String) throws(DiskError) -> Digest? {
        try CompressedDisk(self).readBack(name)
    }

    /// Throws if writing `parts` could take of `reservedBytes`.
    package func checkReserve(writing parts: [[UInt8]], to name: String) throws(DiskError) {
        guard reservedBytes > 0 else { return }
        let needed = parts.reduce(reservedBytes) { $0 + UInt64($1.count) }
        if try room().free < needed {
            throw DiskError(operation: "write", file: name, code: DiskError.noSpace)
        }
    }
}

/// A disk on which compressed segments look uncompressed. `SegmentCompression` compresses them.
///
/// A write that puts a chunk back is done in place. Any other change decompresses the file first.
///
/// A repair needs no room, unless the chunk compresses to other bytes, as after an upgrade of zstd.
/// Scrubbing restores one copy of header and table from the other. If both are lost, the whole segment
/// comes from a peer.
package final class CompressedDisk<Files: StoredFiles>: Disk {
    /// Files whose layout is kept; one more, and all are read again.
    private static var keptFileLimit: Int { 64 }
    /// Chunks that are kept for reads of single entries; the least recently used one goes.
    private static var keptChunkLimit: Int { 8 }

    private struct Known {
        let status: FileStatus
        /// nil if the file is not compressed.
        let layout: CompressedLayout?
    }

    package let files: Files
    private let zstd: Zstandard = .init()
    private var known: [String: Known] = [:]
    /// The most recently used one last.
    private var chunks: [(name: String, number: Int, bytes: [UInt8])] = []

    package init(_ files: Files) { self.files = files }

    /// Forgets all layouts and chunks.
    package func clearCache() {
        known.removeAll()
        chunks.removeAll()
    }

    // MARK: Reading

    package func list() throws(DiskError) -> [String] {
        try files.list().filter { $0 != FileName.compressionMark }
    }

    package func byteCount(of name: String) throws(DiskError) -> Int? {
        guard FileName.mayBeCompressed(name) else { return try files.byteCount(of: name) }
        guard let file = try current(name) else { return nil }
        return file.layout?.byteCount(inFileOf: file.status.byteCount) ?? file.status.byteCount
    }

    package func storedByteCount(of name: String) throws(DiskError) -> Int? {
        try files.byteCount(of: name)
    }

    package func tableDamage(of name: String) throws(DiskError) -> Int? {
        while true {
            guard let (file, status) = try compressed(name) else { return nil }
            let offset: Int? = try file.tableDamage()
            if try files.status(of: name) == status { return offset }
        }
    }

    package func storedFrame(_ number: Int, of name: String) throws(DiskError) -> [UInt8]? {
        guard let file = try compressed(name)?.file, file.layout.frames.indices.contains(number)
        else { return nil }
        return try file.storedFrame(number)
    }

    package func read(_ name: String, at offset: Int, count: Int) throws(DiskError) -> [UInt8] {
        guard FileName.mayBeCompressed(name) else {
            return try files.readAroundBadBlocks(name, at: offset, count: count)
        }
        while true {
            let cached: Known? = known[name]
            guard let file = cached == nil ? try current(name) : cached else {
                throw DiskError(operation: "read", file: name, code: DiskError.absent)
            }
            var isDamaged: Bool = false
            let bytes: [UInt8] =
                if let layout = file.layout {
                    try read(self.file(name, layout, file.status), offset, count, &isDamaged)
                } else {
                    try files.readAroundBadBlocks(name, at: offset, count: count)
                }
            let status: FileStatus? = try files.status(of: name)
            // Damage counts only under a layout that was just read.
            if status == file.status, !isDamaged || cached == nil { return bytes }
            forget(name)
            // The open segment grows while it is read.
            if cached == nil, file.layout == nil, status?.number == file.status.number {
                return bytes
            }
        }
    }

    package func readIntact(
        _ name: String, at offset: Int, count: Int
    ) throws(DiskError) -> [UInt8] {
        guard let file = try compressed(name)?.file else {
            return try files.read(name, at: offset, count: count)
        }
        var isDamaged = false
        let bytes = try read(file, offset, count, &isDamaged)
        if isDamaged { throw DiskError(operation: "read", file: name, code: DiskError.inputOutput) }
        return bytes
    }

    package func readStored(_ name: String, in range: Range<Int>) throws(DiskError) -> StoredBytes?
    {
        guard let (file, status) = try compressed(name) else {
            let bytes: [UInt8] = try read(name, at: range.lowerBound, count: range.count)
            return StoredBytes(start: range.lowerBound, bytes: bytes)
        }
        let stored: StoredBytes? = try file.stored(range)
        return try files.status(of: name) == status ? stored : nil
    }

    package func readBack(_ name: String) throws(DiskError) -> Digest? {
        try files.dropCache(of: name)
        guard let status = try files.status(of: name) else { return nil }
        let compressed = try layout(of: name, status).0.map { file(name, $0, status) }
        guard try compressed?.tableDamage() == nil else { return nil }
        let byteCount = compressed?.byteCount ?? status.byteCount
        var hasher = ChunkHasher()
        for number in 0..<ChunkDigests.chunkCount(of: byteCount) {
            let range = ChunkDigests.range(of: number, byteCount: byteCount)
            let chunk =
                if let compressed { try compressed.chunk(number) } else {
                    try Optional(
                        files.readAroundBadBlocks(name, at: range.lowerBound, count: range.count))
                }
            guard let chunk else { return nil }
            hasher.update(chunk.span, in: chunk.indices)
        }
        return hasher.finish().root(SHA256())
    }

    private func read(
        _ file: CompressedFile<Files>, _ offset: Int, _ count: Int, _ isDamaged: inout Bool
    ) throws(DiskError) -> [UInt8] {
        let end: Int = offset + min(count, file.byteCount - offset)
        guard offset < end else { return [] }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(end - offset)
        for number in (offset / ChunkDigests.chunkBytes)..<ChunkDigests.chunkCount(of: end) {
            let range: Range<Int> = file.layout.range(of: number)
            let wanted: Range<Int> = range.clamped(to: offset..<end)
            let chunk: [UInt8]? =
                wanted == range ? try file.chunk(number) : try cachedChunk(number, of: file)
            if let chunk {
                let start: Int = wanted.lowerBound - range.lowerBound
                bytes.append(contentsOf: chunk[start..<(start + wanted.count)])
            } else {
                isDamaged = true
                bytes.append(contentsOf: repeatElement(0, count: wanted.count))
            }
        }
        return bytes
    }

    private func cachedChunk(
        _ number: Int, of file: CompressedFile<Files>
    ) throws(DiskError) -> [UInt8]? {
        if let index = chunks.lastIndex(where: { $0.number == number && $0.name == file.name }) {
            if index < chunks.count - 1 { chunks.append(chunks.remove(at: index)) }
            return chunks[chunks.count - 1].bytes
        }
        guard let bytes = try file.chunk(number) else { return nil }
        if chunks.count == Self.keptChunkLimit { chunks.removeFirst() }
        chunks.append((file.name, number, bytes))
        return bytes
    }

    // MARK: Layouts

    /// How the file is stored now; nil when there is none.
    private func current(_ name: String) throws(DiskError) -> Known? {
        var next: FileStatus? = try files.status(of: name)
        if let cached = known[name], cached.status == next { return cached }
        forget(name)
        while let status = next {
            let (layout, isCertain) = try layout(of: name, status)
            next = try files.status(of: name)
            guard layout == nil ? next?.number == status.number : next == status else { continue }
            let file = Known(status: status, layout: layout)
            if known.count == Self.keptFileLimit { clearCache() }
            if isCertain { known[name] = file }
            return file
        }
        return nil
    }

    /// A file without any valid header counts as uncompressed, but not for certain.
    private func layout(
        of name: String, _ status: FileStatus
    ) throws(DiskError) -> (CompressedLayout?, isCertain: Bool) {
        let size: Int = CompressedLayout.Header.encodedSize
        let first: [UInt8] = try files.readIfPresent(name, at: 0, count: size)
        if CompressedLayout.Header.isUncompressed(first) { return (nil, true) }
        var header: CompressedLayout.Header? = CompressedLayout.Header(first)
        if header == nil, status.byteCount > size {
            header = CompressedLayout.Header(
                try files.readIfPresent(name, at: status.byteCount - size, count: size))
            if header?.storedByteCount != status.byteCount { header = nil }
        }
        guard let header else { return (nil, false) }
        let layout = try CompressedLayout(header, of: name, on: files)
        return (layout, !layout.frames.isEmpty)
    }

    /// nil unless the file is compressed.
    private func compressed(_ name: String) throws(DiskError) -> (
        file: CompressedFile<Files>, status: FileStatus
    )? {
        guard FileName.mayBeCompressed(name), let found = try current(name),
            let layout = found.layout
        else { return nil }
        return (file(name, layout, found.status), found.status)
    }

    private func file(
        _ name: String, _ layout: CompressedLayout, _ status: FileStatus
    ) -> CompressedFile<Files> {
        CompressedFile(
            name: name, layout: layout, storedByteCount: status.byteCount, files: files, zstd: zstd)
    }

    private func forget(_ name: String) {
        known[name] = nil
        chunks.removeAll { $0.name == name }
    }

    // MARK: Changing contents

    package func write(_ parts: [[UInt8]], to name: String, at offset: Int) throws(DiskError) {
        let (parts, offset) = try stored(parts, of: name, at: offset)
        try files.writeOverBadBlocks(parts, to: name, at: offset)
    }

    package func writeOnce(_ parts: [[UInt8]], to name: String, at offset: Int) throws(DiskError) {
        let (parts, offset) = try stored(parts, of: name, at: offset)
        try files.write(parts, to: name, at: offset)
    }

    package func writeUnsynced(
        _ parts: [[UInt8]], to name: String, at offset: Int
    ) throws(DiskError) {
        let (parts, offset) = try stored(parts, of: name, at: offset)
        try files.writeOverBadBlocks(parts, to: name, at: offset, isSynced: false)
    }

    /// Translates a write into bytes and an offset in the stored file, decompressing the file if
    /// necessary.
    private func stored(
        _ parts: [[UInt8]], of name: String, at offset: Int
    ) throws(DiskError) -> ([[UInt8]], Int) {
        guard let file = try compressed(name)?.file else { return (parts, offset) }
        forget(name)
        if parts.count == 1, let frame = file.frame(of: parts[0], at: offset) {
            return ([frame.bytes], frame.offset)
        }
        try file.expand()
        return (parts, offset)
    }

    /// A compressed segment of this length stays compressed, and its tables are repaired.
    package func resize(_ name: String, byteCount: Int) throws(DiskError) {
        if let file = try compressed(name)?.file {
            forget(name)
            if byteCount == file.layout.header.byteCount, !file.layout.frames.isEmpty {
                return try file.repairTables()
            }
            try file.expand()
        }
        try files.changeOverBadBlocks(name, edges: [byteCount]) { () throws(DiskError) in
            try files.resize(name, byteCount: byteCount)
        }
    }

    package func cutUnsynced(_ name: String, byteCount: Int) throws(DiskError) {
        if let file = try compressed(name)?.file {
            forget(name)
            try file.expand()
        }
        try files.changeOverBadBlocks(name, edges: [byteCount]) { () throws(DiskError) in
            try files.cutUnsynced(name, byteCount: byteCount)
        }
    }

    /// A compressed file is emptied, or it would be decompressed only to be overwritten.
    package func reuseUnsynced(_ name: String, as newName: String) throws(DiskError) {
        let isCompressed: Bool = try compressed(name) != nil
        forget(name)
        forget(newName)
        try files.reuseUnsynced(name, as: newName)
        if isCompressed { try files.cutUnsynced(newName, byteCount: 0) }
    }

    // MARK: Changing names

    package func create(_ name: String, byteCount: Int) throws(DiskError) {
        forget(name)
        try files.create(name, byteCount: byteCount)
    }

    package func createUnsynced(_ name: String) throws(DiskError) {
        forget(name)
        try files.createUnsynced(name)
    }

    package func rename(_ name: String, to newName: String) throws(DiskError) {
        forget(name)
        forget(newName)
        try files.rename(name, to: newName)
    }

    package func sync(_ names: [String]) throws(DiskError) { try files.sync(names) }

    package func remove(_ names: [String]) throws(DiskError) {
        for name in names { forget(name) }
        try files.remove(names)
    }
}
