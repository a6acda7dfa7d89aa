import Bytes

/// Where the elements of one JSON array are, one after the other, without a list of their nodes: that
/// takes twelve times as much memory as the text at worst. What an element holds is not judged here.
package struct JSONElements: Sendable {
    private enum Place: Sendable { case element, string, behind }

    /// The next byte to look at.
    package private(set) var offset: Int
    private let end: Int
    private var place = Place.element
    /// Of the element at `offset`: where it begins, how many brackets are open, and whether there was anything but
    /// white space.
    private var start: Int
    private var depth = 0
    private var isBlank = true
    private var isFirst = true

    /// Begins with the array in `range` of `bytes`; nil when something else stands there.
    package init?(_ bytes: Span<UInt8>, in range: Range<Int>) {
        var offset = range.lowerBound
        JSONScanner.skipSpace(bytes, &offset, end: range.upperBound)
        guard offset < range.upperBound, bytes[offset] == UInt8(ascii: "[") else { return nil }
        self.offset = offset + 1
        start = offset + 1
        end = range.upperBound
    }

    /// The next element with the white space around it, which is never empty; nil behind the last one, when
    /// nothing else follows the array.
    ///
    /// An empty range when its end was not met within about `byteCount` bytes: the next call goes on there.
    package mutating func next(
        _ bytes: Span<UInt8>, byteCount: Int = .max
    ) throws(JSONDefect) -> Range<Int>? {
        let limit = offset + min(byteCount, end - offset)
        while offset < limit {
            switch place {
            case .element: if let element = try step(bytes) { return element }
            case .string:
                if try JSONScanner.endString(bytes, &offset, limit: limit, end: end) {
                    place = .element
                }
            case .behind:
                JSONScanner.skipSpace(bytes, &offset, end: limit)
                guard offset == limit else { throw JSONDefect(.trailingBytes, at: offset) }
            }
        }
        guard offset == end else { return offset..<offset }
        guard place == .behind else { throw JSONDefect(.unexpectedEnd, at: end) }
        return nil
    }

    /// Reads one byte; returns the element that it ends.
    @inline(__always)
    private mutating func step(_ bytes: Span<UInt8>) throws(JSONDefect) -> Range<Int>? {
        let byte = bytes[offset]
        switch byte {
        case UInt8(ascii: ",") where depth == 0: return try endElement()
        case UInt8(ascii: "]") where depth == 0:
            place = .behind
            guard isFirst, isBlank else { return try endElement() }
        case UInt8(ascii: "}") where depth == 0: throw JSONDefect(.unexpectedByte, at: offset)
        case UInt8(ascii: "["), UInt8(ascii: "{"): depth += 1
        case UInt8(ascii: "]"), UInt8(ascii: "}"): depth -= 1
        case UInt8(ascii: "\""): place = .string
        default: break
        }
        if byte > 0x20 { isBlank = false }
        offset += 1
        return nil
    }

    private mutating func endElement() throws(JSONDefect) -> Range<Int> {
        guard !isBlank else { throw JSONDefect(.unexpectedByte, at: offset) }
        let element = start..<offset
        offset += 1
        start = offset
        isBlank = true
        isFirst = false
        return element
    }
}
