import Bytes
import Records

/// The distinct values of one column of a block, by their codes. Code 0 stands for a missing value.
///
/// The section has the number of codes (4), the end of each value (4 each), and the values.
package struct ValueDictionary {
    /// Valid.
    package let bytes: [UInt8]
    package let count: Int

    init(validated bytes: [UInt8]) {
        self.bytes = bytes
        count = Int(bytes.span.littleEndian(UInt32.self, at: 0))
    }

    static func isValid(_ bytes: Span<UInt8>) -> Bool {
        guard bytes.count >= 8 else { return false }
        let count = Int(bytes.littleEndian(UInt32.self, at: 0))
        guard count > 0, count < bytes.count / 4 else { return false }
        var previous: Int = 0
        for code in 0..<count {
            let end = Int(bytes.littleEndian(UInt32.self, at: 4 + 4 * code))
            guard previous <= end, end - previous <= Limits.longStringBytes else { return false }
            previous = end
        }
        return 4 + 4 * count + previous == bytes.count
    }

    /// Where the value is in `bytes`.
    package func range(of code: Int) -> Range<Int> {
        let span: Span<UInt8> = bytes.span
        let first: Int = 4 + 4 * count
        let start: UInt32 = code == 0 ? 0 : span.littleEndian(at: 4 * code)
        return first + Int(start)..<first + Int(span.littleEndian(UInt32.self, at: 4 + 4 * code))
    }
}

/// Gives codes to values in the order in which they first occur.
struct DictionaryBuilder {
    private var codes: [RevisionKey: UInt32] = [:]
    private var ends: [UInt32] = [0]
    private var values: [UInt8] = []
    /// Neighbouring rows often have the same value.
    private var lastCode: Int = 0

    var byteCount: Int { values.count + 4 * ends.count }

    /// `seed` keeps clients from choosing values with the same key.
    mutating func code(of value: Span<UInt8>, seed: RevisionKey.Seed) -> UInt64 {
        if lastCode > 0,
            values.span.equals(value, in: Int(ends[lastCode - 1])..<Int(ends[lastCode]))
        {
            return UInt64(lastCode)
        }
        let key = RevisionKey(value, 0..<value.count, seed: seed)
        if let known = codes[key] {
            lastCode = Int(known)
        } else {
            lastCode = ends.count
            codes[key] = UInt32(lastCode)
            values.append(value)
            ends.append(UInt32(values.count))
        }
        return UInt64(lastCode)
    }

    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(littleEndian: UInt32(ends.count))
        for end in ends { bytes.append(littleEndian: end) }
        return bytes + values
    }
}
