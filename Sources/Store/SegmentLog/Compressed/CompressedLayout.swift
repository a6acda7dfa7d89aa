import Bytes

/// Where the chunks of a compressed segment are in its file (docs/reference/segment-format.md).
///
/// The file is a header, a table, one zstd frame for each chunk, and then table and header again.
/// Either copy is enough to read it.
///
/// A chunk is decompressed into a buffer of its stated size, whatever its frame claims. Rejected:
/// - Digests of the compressed bytes: they differ between versions of zstd.
/// - One frame for a segment: one flipped bit would cost all of it, and each read would decompress it.
/// - Higher levels: 3 and 9 gain nothing, because about half of what remains is random salts and
///   digests.
/// - Another file name: hard links between backups, and every message, would need two names.
struct CompressedLayout: Equatable {
    struct Header: Equatable {
        static let encodedSize: Int = 64
        /// In the field of a segment's format, so that earlier builds report an unknown format.
        static let format: UInt32 = 256

        /// Bytes of the segment.
        let byteCount: Int
        /// Bytes of the file.
        let storedByteCount: Int
        let tableChecksum: UInt32
    }

    struct Frame: Equatable {
        /// Its bytes in the file.
        let range: Range<Int>
        let checksum: UInt32
    }

    /// A segment up to this size takes one block of the file system anyway, and stays uncompressed.
    static let blockBytes: Int = 4_096
    private static let rowBytes: Int = 8
    /// zstd adds at most 300 bytes to a chunk. A table with a longer frame is damaged.
    private static let frameByteLimit: Int = ChunkDigests.chunkBytes + 1_024

    let header: Header
    /// Empty if both tables are damaged.
    let frames: [Frame]

    /// Bytes of one header and one table, for a segment of `byteCount` bytes.
    static func copyBytes(for byteCount: Int) -> Int {
        Header.encodedSize + rowBytes * ChunkDigests.chunkCount(of: byteCount)
    }

    /// The layout of a file whose frames follow each other from `copyBytes` on.
    init(byteCount: Int, frames: [Frame]) {
        self.frames = frames
        header = Header(
            byteCount: byteCount,
            storedByteCount: (frames.last?.range.upperBound ?? 0) + Self.copyBytes(for: byteCount),
            tableChecksum: Self.checksum(of: Self.table(of: frames)))
    }

    /// Reads the first good table.
    init(_ header: Header, of name: String, on files: some StoredFiles) throws(DiskError) {
        self.header = header
        let copyBytes: Int = Self.copyBytes(for: header.byteCount)
        var found: [Frame]?
        for offset in [Header.encodedSize, header.storedByteCount - copyBytes] where found == nil {
            let table: [UInt8] = try files.readIfPresent(
                name, at: offset, count: copyBytes - Header.encodedSize)
            found = Self.frames(in: table, header)
        }
        frames = found ?? []
    }

    private static func frames(in table: [UInt8], _ header: Header) -> [Frame]? {
        let copyBytes: Int = copyBytes(for: header.byteCount)
        guard table.count == copyBytes - Header.encodedSize,
            checksum(of: table) == header.tableChecksum
        else { return nil }
        var frames: [Frame] = []
        var offset: Int = copyBytes
        for row in stride(from: 0, to: table.count, by: rowBytes) {
            let length = Int(table.span.littleEndian(UInt32.self, at: row))
            guard (1...frameByteLimit).contains(length) else { return nil }
            let checksum: UInt32 = table.span.littleEndian(at: row + 4)
            frames.append(Frame(range: offset..<(offset + length), checksum: checksum))
            offset += length
        }
        return offset + copyBytes == header.storedByteCount ? frames : nil
    }

    private static func table(of frames: [Frame]) -> [UInt8] {
        var bytes: [UInt8] = []
        for frame in frames {
            bytes.append(littleEndian: UInt32(frame.range.count))
            bytes.append(littleEndian: frame.checksum)
        }
        return bytes
    }

    static func checksum(of bytes: [UInt8]) -> UInt32 { CRC32C.checksum(bytes.span) }

    /// The two copies of the header and frame table, before and after the frames.
    var copies: [(offset: Int, bytes: [UInt8])] {
        let table: [UInt8] = Self.table(of: frames)
        let offset: Int = header.storedByteCount - table.count - Header.encodedSize
        return [(0, header.encoded + table), (offset, table + header.encoded)]
    }

    /// The segment's bytes in a file of this length: it ends with the last whole frame.
    func byteCount(inFileOf storedByteCount: Int) -> Int {
        var count: Int = frames.count
        while count > 0, frames[count - 1].range.upperBound > storedByteCount { count -= 1 }
        return min(header.byteCount, count * ChunkDigests.chunkBytes)
    }

    /// The segment's bytes that chunk `number` holds.
    func range(of number: Int) -> Range<Int> {
        ChunkDigests.range(of: number, byteCount: header.byteCount)
    }
}

extension CompressedLayout.Header {
    /// Whether these first bytes of a file are those of an uncompressed segment.
    static func isUncompressed(_ bytes: [UInt8]) -> Bool {
        bytes.count >= 12 && bytes.span.littleEndian(UInt64.self, at: 0) == SegmentHeader.magic
            && (1..<format).contains(bytes.span.littleEndian(UInt32.self, at: 8))
    }

    /// nil unless the bytes are a valid header.
    init?(_ encoded: [UInt8]) {
        let bytes: Span<UInt8> = encoded.span
        guard bytes.count == Self.encodedSize,
            bytes.littleEndian(UInt64.self, at: 0) == SegmentHeader.magic,
            bytes.littleEndian(UInt32.self, at: 8) == Self.format,
            bytes.littleEndian(UInt32.self, at: 60) == CRC32C.checksum(bytes.extracting(0..<60))
        else { return nil }
        tableChecksum = bytes.littleEndian(at: 12)
        byteCount = Int(bytes.littleEndian(UInt32.self, at: 16))
        storedByteCount = Int(bytes.littleEndian(UInt32.self, at: 20))
        guard byteCount > 0, storedByteCount > 2 * CompressedLayout.copyBytes(for: byteCount)
        else { return nil }
    }

    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(littleEndian: SegmentHeader.magic)
        bytes.append(littleEndian: Self.format)
        bytes.append(littleEndian: tableChecksum)
        bytes.append(littleEndian: UInt32(byteCount))
        bytes.append(littleEndian: UInt32(storedByteCount))
        bytes += [UInt8](repeating: 0, count: 60 - bytes.count)
        bytes.append(littleEndian: CompressedLayout.checksum(of: bytes))
        return bytes
    }
}

extension StoredFiles {
    /// Empty if the file is gone.
    func readIfPresent(
        _ name: String, at offset: Int, count: Int
    ) throws(DiskError) -> [UInt8] {
        do { return try readAroundBadBlocks(name, at: offset, count: count) } catch {
            guard error.code == DiskError.absent else { throw error }
            return []
        }
    }
}
