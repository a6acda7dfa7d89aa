import Bytes

/// The sequence in a row, as nodes write it.
package struct RowSequence {
    private static let name = Array(",\"sequence\":".utf8)

    /// Where its digits are in the row.
    package let digits: Range<Int>
    package let value: UInt64

    /// Looks from the end: notes stand in front of it, and may have a member of that name.
    package init(_ row: Span<UInt8>) {
        var place = row.count - Self.name.count
        while place > 0, !row.equals(Self.name.span, in: place..<(place + Self.name.count)) {
            place = row.lastOffset(of: UInt8(ascii: ","), in: 0..<place) ?? 0
        }
        let start = min(max(place, 0) + Self.name.count, row.count)
        var end = start
        var value: UInt64 = 0
        while end < row.count, (0x30...0x39).contains(row[end]) {
            value = value &* 10 &+ UInt64(row[end] - 0x30)
            end += 1
        }
        digits = start..<end
        self.value = value
    }
}
