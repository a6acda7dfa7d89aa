/// Where the parts of a decimal number are in its text: `-`, digits, a fraction and an exponent, as in
/// JSON but with leading zeros. Numbers compare exactly at any length, and are never expanded.
struct DecimalNumber: Equatable, Sendable {
    /// Two exponents that differ by more decide a comparison: no text has so many digits.
    private static let decisiveDifference: Int = 1 << 40

    /// -1, 0 or 1.
    private var sign: Int = 0
    /// From the first to the last digit that is not zero. The decimal point may be among them.
    private var digits: Range<Int> = 0..<0
    /// The value is 0.`digits` times ten to the power of `shift` plus the exponent.
    private var shift: Int = 0
    /// Without leading zeros.
    private var exponent: Range<Int> = 0..<0
    private var exponentSign: Int = 1
    /// The text that every spelling of the value without an exponent has, such as `120` in `0120.0`.
    /// Empty for zero, and if this spelling has an exponent.
    private(set) var plainDigits: Range<Int> = 0..<0

    /// nil unless all of `range` is a number.
    init?(_ bytes: Span<UInt8>, _ range: Range<Int>) {
        let end: Int = range.upperBound
        var offset: Int = range.lowerBound
        let isNegative: Bool = Self.skip("-", bytes, &offset, end)
        let start: Int = offset
        guard Self.skipDigits(bytes, &offset, end) else { return nil }
        let point: Int = offset
        if Self.skip(".", bytes, &offset, end), !Self.skipDigits(bytes, &offset, end) { return nil }
        var (first, last): (Int, Int) = (start, offset)
        if Self.skip("e", bytes, &offset, end) || Self.skip("E", bytes, &offset, end) {
            if !Self.skip("+", bytes, &offset, end), Self.skip("-", bytes, &offset, end) {
                exponentSign = -1
            }
            var leading: Int = offset
            guard Self.skipDigits(bytes, &offset, end) else { return nil }
            while Self.skip("0", bytes, &leading, offset) {}
            exponent = leading..<offset
        }
        guard offset == end else { return nil }
        // The point comes before the digits in ASCII.
        while first < last, bytes[first] <= UInt8(ascii: "0") { first += 1 }
        while first < last, bytes[last - 1] <= UInt8(ascii: "0") { last -= 1 }
        digits = first..<last
        shift = first < point ? point - first : point - first + 1
        sign = digits.isEmpty ? 0 : (isNegative ? -1 : 1)
        if sign != 0, exponent.isEmpty { plainDigits = min(first, point)..<max(last, point) }
    }

    /// Negative, zero or positive as this number is below, at or above the other. The steps are bounded
    /// by the shorter of the two.
    func order(in bytes: Span<UInt8>, to other: DecimalNumber, in otherBytes: Span<UInt8>) -> Int {
        guard sign == other.sign, sign != 0 else { return sign - other.sign }
        var difference: Int = 0
        var place: Int = max(exponent.count, other.exponent.count)
        while place > 0, abs(difference) < Self.decisiveDifference {
            difference =
                difference * 10 + exponentDigit(place, bytes)
                - other.exponentDigit(place, otherBytes)
            place -= 1
        }
        difference += shift - other.shift
        guard difference == 0 else { return sign * difference }
        var (left, right): (Int, Int) = (digits.lowerBound, other.digits.lowerBound)
        while left < digits.upperBound, right < other.digits.upperBound {
            if bytes[left] == UInt8(ascii: ".") { left += 1 }
            if otherBytes[right] == UInt8(ascii: ".") { right += 1 }
            difference = Int(bytes[left]) - Int(otherBytes[right])
            guard difference == 0 else { return sign * difference }
            (left, right) = (left + 1, right + 1)
        }
        return sign * ((digits.upperBound - left) - (other.digits.upperBound - right))
    }

    /// With the exponent's sign. Place 1 is the last digit.
    private func exponentDigit(_ place: Int, _ bytes: Span<UInt8>) -> Int {
        guard place <= exponent.count else { return 0 }
        return exponentSign * Int(bytes[exponent.upperBound - place] - UInt8(ascii: "0"))
    }

    private static func skip(
        _ character: Unicode.Scalar, _ bytes: Span<UInt8>, _ offset: inout Int, _ end: Int
    ) -> Bool {
        guard offset < end, bytes[offset] == UInt8(ascii: character) else { return false }
        offset += 1
        return true
    }

    /// False if there is none.
    private static func skipDigits(_ bytes: Span<UInt8>, _ offset: inout Int, _ end: Int) -> Bool {
        let start: Int = offset
        while offset < end, bytes[offset] &- UInt8(ascii: "0") <= 9 { offset += 1 }
        return offset > start
    }
}
