/// The lines of a text that are not blank, one at a time. LF, CRLF and CR end a line.
struct TextLines {
    private let text: [UInt8]
    private var offset = 0
    private var number = 1

    init(_ text: String) { self.text = Array(text.utf8) }

    /// The next line with its number, from 1.
    mutating func next() -> (number: Int, line: [UInt8])? {
        let (bytes, count) = (text, text.count)
        var (start, previous) = (offset, UInt8(0))
        while offset < count, case let byte = bytes[offset], byte <= 0x20 {
            offset += 1
            if byte == 0x0D || byte == 0x0A && previous != 0x0D { number += 1 }
            if byte == 0x0D || byte == 0x0A { start = offset }
            previous = byte
        }
        guard offset < count else { return nil }
        offset = bytes[offset...].firstIndex { $0 == 0x0A || $0 == 0x0D } ?? count
        return (number, Array(bytes[start..<offset]))
    }
}
