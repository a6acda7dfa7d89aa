import Bytes

/// A column of labels in one part, as a node collects it: its texts, and a code for each row.
///
/// Code 0 is null, and code N the Nth text. A text can be listed again if its slots are taken, so no
/// choice of texts makes the search long.
struct ParquetLabels {
    private static let slotCount: Int = 4_096
    private static let probeLimit: Int = 4

    private var codes: [UInt16]
    /// The counted texts, and where each of them is.
    private var texts: [UInt8] = []
    private var ranges: [Range<Int>] = []
    /// Codes by the hash of their text. They are allocated for the second text.
    private var slots: [UInt16] = []

    init(rowCount: Int) { codes = .init(repeating: 0, count: rowCount) }

    @inline(__always)
    mutating func append(_ range: Range<Int>?, of source: Span<UInt8>, row: Int) {
        if let range { codes[row] = code(of: source.extracting(range)) }
    }

    private mutating func code(of text: Span<UInt8>) -> UInt16 {
        if slots.isEmpty {
            if ranges.isEmpty { return add(text) }
            if texts.span.equals(text, in: ranges[0]) { return 1 }
            slots = .init(repeating: 0, count: Self.slotCount)
        }
        let hash = Int(CRC32C.checksum(text))
        for probe in hash..<hash + Self.probeLimit {
            let slot: Int = probe % Self.slotCount
            if slots[slot] == 0 { slots[slot] = add(text) }
            if texts.span.equals(text, in: ranges[Int(slots[slot]) - 1]) { return slots[slot] }
        }
        return add(text)
    }

    private mutating func add(_ text: Span<UInt8>) -> UInt16 {
        texts.append(littleEndian: UInt32(text.count))
        texts.append(text)
        ranges.append(texts.count - text.count..<texts.count)
        return UInt16(ranges.count)
    }

    /// Appends the form that `Decoded` reads. If all rows have one code, it stands once.
    func append(to output: inout [UInt8]) {
        let listed: ArraySlice<UInt16> =
            codes.allSatisfy { $0 == codes[0] } ? codes[...0] : codes[...]
        output.append(littleEndian: UInt16(ranges.count))
        output += texts
        output.append(littleEndian: UInt16(listed.count))
        unsafe listed.map { $0.littleEndian }.withUnsafeBytes {
            unsafe output.append(contentsOf: $0)
        }
    }

    /// The column as the gateway finds it in a part.
    struct Decoded {
        /// The place of each code's text in the part; nil for null.
        var texts: [Range<Int>?] = [nil]
        /// One for each row, or one for all.
        let codes: [UInt16]

        init(_ cursor: inout ByteCursor, _ part: Span<UInt8>, rowCount: Int) throws(ByteDefect) {
            for _ in 0..<(try cursor.integer(part, as: UInt16.self)) {
                texts.append(try cursor.counted(part))
            }
            let count = Int(try cursor.integer(part, as: UInt16.self))
            let start: Int = try cursor.take(2 * count).lowerBound
            codes = (0..<count).map { part.littleEndian(at: start + 2 * $0) }
            guard count == 1 || count == rowCount, Int(codes.reduce(0, max)) < texts.count else {
                throw ByteDefect(offset: start)
            }
        }

        func code(ofRow row: Int) -> UInt16 { codes[min(row, codes.count - 1)] }
    }
}
