import Compression

/// One compressed segment on a disk that shows files as they are stored.
struct CompressedFile<Files: StoredFiles> {
    let name: String
    let layout: CompressedLayout
    /// The length that the file has, which damage may have changed.
    let storedByteCount: Int
    let files: Files
    let zstd: Zstandard

    /// Bytes that can be read.
    var byteCount: Int { layout.byteCount(inFileOf: storedByteCount) }

    /// The chunk's uncompressed bytes; nil if its frame is damaged.
    func chunk(_ number: Int) throws(DiskError) -> [UInt8]? {
        try storedFrame(number).flatMap {
            zstd.decompress($0, byteCount: layout.range(of: number).count)
        }
    }

    /// The chunk's frame; nil if it lacks its checksum.
    func storedFrame(_ number: Int) throws(DiskError) -> [UInt8]? {
        let frame: CompressedLayout.Frame = layout.frames[number]
        let bytes: [UInt8] = try files.readAroundBadBlocks(
            name, at: frame.range.lowerBound, count: frame.range.count)
        return CompressedLayout.checksum(of: bytes) == frame.checksum ? bytes : nil
    }

    /// Where the first damage outside the frames begins; nil if there is none.
    func tableDamage() throws(DiskError) -> Int? {
        guard !layout.frames.isEmpty else { return CompressedLayout.Header.encodedSize }
        if let copy = try damagedCopies().first { return copy.offset }
        return storedByteCount > layout.header.storedByteCount ? layout.header.storedByteCount : nil
    }

    /// Writes damaged headers and tables again, and cuts what follows the last. Durable on return.
    func repairTables() throws(DiskError) {
        for copy in try damagedCopies() {
            try files.writeOverBadBlocks([copy.bytes], to: name, at: copy.offset)
        }
        guard storedByteCount > layout.header.storedByteCount else { return }
        try files.resize(name, byteCount: layout.header.storedByteCount)
    }

    private func damagedCopies() throws(DiskError) -> [(offset: Int, bytes: [UInt8])] {
        var damaged: [(offset: Int, bytes: [UInt8])] = []
        for copy in layout.copies
        where try files.readIfPresent(name, at: copy.offset, count: copy.bytes.count)
            != copy.bytes
        {
            damaged.append(copy)
        }
        return damaged
    }

    /// The frame that holds `bytes` at `offset` of the segment, and its offset in the file. nil unless
    /// they are one chunk, and compress to the frame that the table describes.
    func frame(of bytes: [UInt8], at offset: Int) -> (offset: Int, bytes: [UInt8])? {
        let number: Int = offset / ChunkDigests.chunkBytes
        guard number < layout.frames.count,
            layout.range(of: number) == offset..<(offset + bytes.count)
        else { return nil }
        let frame: [UInt8] = zstd.compress(bytes)
        let row: CompressedLayout.Frame = layout.frames[number]
        guard frame.count == row.range.count, CompressedLayout.checksum(of: frame) == row.checksum
        else { return nil }
        return (row.range.lowerBound, frame)
    }

    /// Replaces the file by the uncompressed segment, with zeros for damaged chunks. Durable on return.
    func expand() throws(DiskError) {
        let temporary: String = FileName.temporary(ofSegmentFile: name)
        do {
            try files.createAnew(temporary)
            for number in 0..<ChunkDigests.chunkCount(of: byteCount) {
                let range: Range<Int> = layout.range(of: number)
                let bytes: [UInt8] =
                    try chunk(number) ?? [UInt8](repeating: 0, count: range.count)
                try files.writeUnsynced([bytes], to: temporary, at: range.lowerBound)
            }
            try files.sync([temporary])
            try files.rename(temporary, to: name)
        } catch {
            if error.code == DiskError.noSpace { try? files.remove(temporary) }
            throw error
        }
    }
}

extension FileName {
    /// An empty file in a node's directory that has compressed segments. Earlier builds refuse to
    /// start with an unknown name that ends in `.segment`, and print it.
    package static let compressionMark: String = "compressed-needs-newer-daybook.segment"

    /// Whether the file is a segment, or a fetched one. Cheap, because every read asks.
    static func mayBeCompressed(_ name: String) -> Bool {
        guard let first = name.utf8.first, (0x30...0x39).contains(first) else { return false }
        let reversed: ReversedCollection<String.UTF8View> = name.utf8.reversed()
        return reversed.starts(with: segmentSuffix.utf8.reversed())
            || reversed.starts(with: fetchedSuffix.utf8.reversed())
            || reversed.starts(with: verifiedSuffix.utf8.reversed())
    }

    /// Where the other representation of a segment's file is written. A start removes it.
    package static func temporary(ofSegmentFile name: String) -> String {
        guard let known = FetchedFiles.segment(named: name) else { return name + newSuffix }
        return segment(known.firstIndex, generation: known.generation) + newSuffix
    }
}
