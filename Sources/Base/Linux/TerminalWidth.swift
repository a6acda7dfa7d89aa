internal import CLinux

/// How many columns of a terminal a text takes, by the C library's `wcwidth`.
package enum TerminalWidth {
    package static func of(_ text: String) -> Int {
        var asciiCount: Int = 0
        for byte in text.utf8 {
            guard byte < 0x80 else { break }
            asciiCount += 1
        }
        guard asciiCount < text.utf8.count else { return asciiCount }
        // The last ASCII letter may have an accent after it.
        let skipped: Int = max(asciiCount - 1, 0)
        let rest: Substring = text[text.utf8.index(text.startIndex, offsetBy: skipped)...]
        return rest.reduce(skipped) { $0 + of($1) }
    }

    /// That of its widest scalar; 1 where the library does not know.
    package static func of(_ character: Character) -> Int {
        if let byte = character.asciiValue, byte >= 0x20 { return 1 }
        let widths: [Int32] = character.unicodeScalars.map { daybook_terminal_width($0.value) }
        return Int(widths.map { $0 < 0 ? 1 : $0 }.max() ?? 1)
    }
}
