import Records

/// Reads a range of bytes from left to right. The bytes are UTF-8.
struct TextScanner {
    let bytes: [UInt8]
    var start: Int
    var end: Int

    init(_ bytes: [UInt8], _ range: Range<Int>) {
        self.bytes = bytes
        start = range.lowerBound
        end = range.upperBound
    }

    var isEmpty: Bool { start >= end }
    /// The next byte; 0 at the end.
    var first: UInt8 { start < end ? bytes[start] : 0 }
    var startsWithDigit: Bool { first &- 0x30 <= 9 }

    func part(_ range: Range<Int>) -> TextScanner { TextScanner(bytes, range) }

    func has(_ pattern: [UInt8], at index: Int) -> Bool {
        guard index >= start, index + pattern.count <= end else { return false }
        var matched: Int = 0
        while matched < pattern.count, bytes[index + matched] == pattern[matched] { matched += 1 }
        return matched == pattern.count
    }

    func firstIndex(of pattern: [UInt8], from: Int? = nil) -> Int? {
        let lead: UInt8 = pattern[0]
        var index: Int = from ?? start
        while index < end {
            if bytes[index] == lead, has(pattern, at: index) { return index }
            index += 1
        }
        return nil
    }

    func lastIndex(of pattern: [UInt8]) -> Int? {
        var index: Int = end - pattern.count
        while index >= start, !has(pattern, at: index) { index -= 1 }
        return index >= start ? index : nil
    }

    mutating func take(_ character: Unicode.Scalar) -> Bool {
        guard start < end, bytes[start] == UInt8(ascii: character) else { return false }
        start += 1
        return true
    }

    mutating func take(prefix: [UInt8]) -> Bool {
        guard has(prefix, at: start) else { return false }
        start += prefix.count
        return true
    }

    mutating func take(suffix: [UInt8]) -> Bool {
        guard has(suffix, at: end - suffix.count) else { return false }
        end -= suffix.count
        return true
    }

    /// Takes a number with so many digits, which must be at most 18.
    mutating func number(digits: ClosedRange<Int>) -> Int? {
        var (value, count): (Int, Int) = (0, 0)
        while count < digits.upperBound, startsWithDigit {
            value = value * 10 + Int(bytes[start] - 0x30)
            count += 1
            start += 1
        }
        return count >= digits.lowerBound ? value : nil
    }

    /// Takes the text before the next tab, and the tab.
    mutating func field() -> Range<Int>? {
        var tab: Int = start
        while tab < end, bytes[tab] != 0x09 { tab += 1 }
        guard tab < end else { return nil }
        defer { start = tab + 1 }
        return start..<tab
    }

    /// Drops spaces and control characters at both ends.
    mutating func trim() {
        while start < end, bytes[start] <= 0x20 { start += 1 }
        while start < end, bytes[end - 1] <= 0x20 { end -= 1 }
    }

    /// The text, with spaces for control characters; nil if it has more than `limit` bytes.
    func text(limit: Int = Limits.longStringBytes) -> String? {
        end - start <= limit ? text(cutTo: limit) : nil
    }

    /// Decodes like `text(limit:)`, but a longer text is cut before the character that does not
    /// fit.
    func text(cutTo limit: Int) -> String {
        var cut: Int = min(end, start + limit)
        while cut > start, cut < end, bytes[cut] & 0xC0 == 0x80 { cut -= 1 }
        var control: Int = start
        while control < cut, bytes[control] >= 0x20 { control += 1 }
        if control == cut { return String(decoding: bytes[start..<cut], as: UTF8.self) }
        return String(decoding: bytes[start..<cut].map { max($0, 0x20) }, as: UTF8.self)
    }
}
