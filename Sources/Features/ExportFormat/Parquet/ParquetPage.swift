import Bytes

/// Some rows of one column, which become a data page of version 1, compressed with zstd. Values are
/// appended in the order of their rows, and a row without one is null.
struct ParquetPage {
    /// Pages with their headers.
    struct Encoded: Sendable {
        var bytes: [UInt8] = []
        /// Their size without compression.
        var plainCount: Int = 0
    }

    /// `Encoding` in parquet.thrift.
    static let plainEncoding: Thrift = .i32(0)
    static let runLengthEncoding: Thrift = .i32(3)
    static let dictionaryEncoding: Thrift = .i32(8)

    /// Room for more values than this is allocated only when they come.
    private static let reservedByteLimit: Int = 1 << 20

    private let rowCount: Int
    /// The definition levels, which are a bit for each row that has a value, and then the values.
    private var bytes: [UInt8] = []
    private let firstLevel: Int
    private var flagCount: Int = 0

    init(rowCount: Int) {
        self.rowCount = rowCount
        let levelBytes: Int = (rowCount + 7) / 8
        bytes.append(littleEndian: UInt32(0))
        bytes.append(varint: UInt(levelBytes) << 1 | 1)
        firstLevel = bytes.count
        bytes += repeatElement(0, count: levelBytes)
        bytes.put(littleEndian: UInt32(bytes.count - 4), at: 0)
    }

    /// Appends an integer, a time, or the bits of a double.
    @inline(__always)
    mutating func append(_ number: Int64?, row: Int) {
        guard let number else { return }
        unsafe append(byteCount: 8, row: row) {
            unsafe $0.storeBytes(of: number.littleEndian, as: Int64.self)
        }
    }

    @inline(__always)
    mutating func append(_ range: Range<Int>?, of source: Span<UInt8>, row: Int) {
        guard let range else { return }
        let text: Span<UInt8> = source.extracting(range)
        unsafe append(byteCount: 4 + range.count, row: row) { room in
            unsafe room.storeBytes(of: UInt32(range.count).littleEndian, as: UInt32.self)
            unsafe text.withUnsafeBytes {
                unsafe UnsafeMutableRawBufferPointer(rebasing: room[4...]).copyMemory(from: $0)
            }
        }
    }

    mutating func append(_ flag: Bool, row: Int) {
        if flagCount % 8 == 0 { bytes.append(0) }
        bytes[bytes.count - 1] |= (flag ? 1 : 0) << (flagCount % 8)
        bytes[firstLevel + row >> 3] |= 1 << (row & 7)
        flagCount += 1
    }

    @inline(__always)
    private mutating func append(
        byteCount: Int, row: Int, _ write: (UnsafeMutableRawBufferPointer) -> Void
    ) {
        if bytes.capacity - bytes.count < byteCount { reserve(byteCount, row: row) }
        bytes.append(addingCapacity: byteCount) { added in
            unsafe added.withUnsafeMutableBufferPointer { buffer, count in
                unsafe write(.init(buffer))
                count = byteCount
            }
        }
        bytes[firstLevel + row >> 3] |= 1 << (row & 7)
    }

    /// Expects values of that size in the remaining rows, because growing in steps would copy them all.
    @inline(never)
    private mutating func reserve(_ byteCount: Int, row: Int) {
        let expected: Int = min((byteCount + 4) * (rowCount - row), Self.reservedByteLimit)
        bytes.reserveCapacity(bytes.count + max(expected, bytes.count))
    }

    /// Appends all rows as indices into a dictionary. There is a code for each row or one for all, and
    /// `indices` has the index of each code, or nil for null.
    mutating func append(codes: [UInt16], indices: [UInt32?], dictionaryCount: Int) {
        let width: Int = dictionaryCount <= 1 << 8 ? 1 : dictionaryCount <= 1 << 16 ? 2 : 4
        var values: [UInt8] = .init(repeating: 0, count: width * (codes.count + 7) + 4)
        var valueCount: Int = 0
        let (firstLevel, rowCount): (Int, Int) = (firstLevel, rowCount)
        var levels: MutableSpan<UInt8> = bytes.mutableSpan
        var room: MutableSpan<UInt8> = values.mutableSpan
        for row in codes.indices {
            guard let index = indices[Int(codes[row])] else { continue }
            levels[firstLevel + row >> 3] |= 1 << (row & 7)
            for place in 0..<width {
                room[width * valueCount + place] = UInt8(truncatingIfNeeded: index >> (8 * place))
            }
            valueCount += 1
        }
        let isRun: Bool = codes.count < rowCount && valueCount > 0
        if isRun {
            for offset in firstLevel..<levels.count { levels[offset] = 0xFF }
            levels[levels.count - 1] >>= -rowCount & 7
        }
        bytes.append(UInt8(8 * width))
        // Indices are packed in groups of eight.
        let groupCount: Int = (valueCount + 7) / 8
        bytes.append(varint: UInt(isRun ? rowCount << 1 : groupCount << 1 | 1))
        bytes += values[..<(width * (isRun ? 1 : 8 * groupCount))]
    }

    func finish(_ encoding: Thrift, _ compress: ParquetPart.Compressor) -> Encoded {
        var frame: [UInt8] = compress(bytes)
        if !Self.magicOffsets(in: frame).isEmpty { frame = Self.frameWithoutMagic(bytes) }
        let contents: Thrift = .structure([
            1: .i32(rowCount), 2: encoding, 3: Self.runLengthEncoding, 4: Self.runLengthEncoding,
        ])
        var header: [UInt8] = []
        Thrift.structure([1: .i32(0), 2: .i32(bytes.count), 3: .i32(frame.count), 5: contents])
            .append(to: &header)
        return Encoded(bytes: header + frame, plainCount: header.count + bytes.count)
    }

    /// A dictionary page of plain values. It is not compressed, which could hold up the gateway's loop.
    static func dictionary(_ values: [UInt8], count: Int) -> Encoded {
        let frame: [UInt8] = frameWithoutMagic(values)
        let contents: Thrift = .structure([1: .i32(count), 2: plainEncoding])
        var header: [UInt8] = []
        Thrift.structure([1: .i32(2), 2: .i32(values.count), 3: .i32(frame.count), 7: contents])
            .append(to: &header)
        return Encoded(bytes: header + frame, plainCount: header.count + values.count)
    }

    private static func magicOffsets(in bytes: [UInt8]) -> [Int] {
        let span: Span<UInt8> = bytes.span
        let magic: UInt32 = ParquetFile.magic.reversed().reduce(0) { $0 << 8 | UInt32($1) }
        var offsets: [Int] = []
        for offset in 0..<max(span.count - 3, 0) where span[offset] == UInt8(ascii: "P") {
            if span.littleEndian(at: offset) == magic { offsets.append(offset) }
        }
        return offsets
    }

    /// A zstd frame of raw blocks (RFC 8878, section 3.1.1), one of which ends within each `PAR1`.
    /// Otherwise an event could hold a footer, and a file that is cut after it would look whole.
    private static func frameWithoutMagic(_ plain: [UInt8]) -> [UInt8] {
        let blockBytes: Int = 128 * 1_024
        // No content size and no checksum; the window is one block.
        var frame: [UInt8] = [0x28, 0xB5, 0x2F, 0xFD, 0x00, 0x38]
        var start: Int = 0
        for cut in magicOffsets(in: plain).map({ $0 + 1 }) + [plain.count] {
            while start < cut {
                let end: Int = min(cut, start + blockBytes)
                frame.append(littleEndian: UInt32((end - start) << 3))
                frame.removeLast()
                frame += plain[start..<end]
                start = end
            }
        }
        // The last block is empty. With a size, its header could begin with the character 1.
        return frame + [1, 0, 0]
    }
}
