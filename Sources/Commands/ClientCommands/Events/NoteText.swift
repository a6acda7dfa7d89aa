import CommandLine
import JSON

/// A note as people read it.
enum NoteText {
    /// A string's text; any other value as JSON, with letters in place of their `\u` escapes.
    static func readable(_ note: Int, _ answer: JSONAnswer) -> String {
        if let text = answer.document.string(note, from: answer.bytes.span) { return text }
        var rest: ArraySlice<UInt16> = Array(answer.raw(note).utf16)[...]
        var units: [UInt16] = []
        while let first = rest.first {
            if let unit = visibleUnit(escapedAtStartOf: rest) {
                units.append(unit)
                rest = rest.dropFirst(6)
            } else {
                let count: Int = first == 0x5C ? 2 : 1
                units += rest.prefix(count)
                rest = rest.dropFirst(count)
            }
        }
        return String(decoding: units, as: UTF16.self)
    }

    private static func visibleUnit(escapedAtStartOf units: ArraySlice<UInt16>) -> UInt16? {
        guard units.starts(with: "\\u".utf16),
            let unit = UInt16(
                String(decoding: units.dropFirst(2).prefix(4), as: UTF16.self), radix: 16),
            unit >= 0x80
        else { return nil }
        // Half of a surrogate pair is no scalar.
        guard let text = Unicode.Scalar(unit).map({ String($0) }) else { return unit }
        return Printable.text(text) == text ? unit : nil
    }
}
