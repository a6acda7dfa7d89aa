import Bytes

/// A Bloom filter with one hash function over every four consecutive bytes of a text. Its size is a
/// power of two, so it can be halved after it was filled.
enum GramFilter {
    static let byteCounts: ClosedRange<Int> = 8...32_768

    /// The smallest filter of which at most a quarter of the bits are set.
    static func make(of text: Span<UInt8>) -> [UInt8] {
        var byteCount: Int = byteCounts.lowerBound
        while byteCount < min(text.count / 2, byteCounts.upperBound) { byteCount *= 2 }
        var words = [UInt64](repeating: 0, count: byteCount / 8)
        insertGrams(of: text, into: &words)
        while words.count > 1 {
            let half: Int = words.count / 2
            let halved: [UInt64] = (0..<half).map { words[$0] | words[half + $0] }
            guard halved.reduce(0, { $0 + $1.nonzeroBitCount }) <= half * 16 else { break }
            words = halved
        }
        var bytes: [UInt8] = []
        for word in words { bytes.append(littleEndian: word) }
        return bytes
    }

    private static func insertGrams(of text: Span<UInt8>, into words: inout [UInt64]) {
        var span: MutableSpan<UInt64> = words.mutableSpan
        let mask: Int = span.count * 64 - 1
        for offset in 0..<max(text.count - 3, 0) {
            let bit: Int = hash(text.littleEndian(at: offset)) & mask
            span[bit &>> 6] |= 1 &<< UInt64(truncatingIfNeeded: bit)
        }
    }

    /// The hashes of the text's 4-grams, for `mayContain`. A text of less than four bytes has none,
    /// and passes every filter.
    static func hashes(of text: [UInt8]) -> [Int] {
        (0..<max(text.count - 3, 0)).map { hash(text.span.littleEndian(at: $0)) }
    }

    static func mayContain(_ hashes: [Int], _ filter: Span<UInt8>) -> Bool {
        let mask: Int = filter.count * 8 - 1
        for hash in hashes where filter[(hash & mask) &>> 3] >> (hash & 7) & 1 == 0 { return false }
        return true
    }

    @inline(__always)
    private static func hash(_ gram: UInt32) -> Int {
        Int(truncatingIfNeeded: (UInt64(gram) &* 0x9E37_79B9_7F4A_7C15) &>> 46)
    }
}
