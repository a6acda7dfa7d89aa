internal import CLinux

/// How many columns of a terminal a text takes, by the C library's `wcwidth`.
package enum TerminalWidth {
    package static func of(_ text: String) -> Int {
        text.utf8.allSatisfy { $0 < 0x80 } ? text.utf8.count : text.reduce(0) { $0 + of($1) }
    }

    /// That of its widest scalar; 1 where the library does not know.
    package static func of(_ character: Character) -> Int {
        let widths: [Int32] = character.unicodeScalars.map { daybook_terminal_width($0.value) }
        return Int(widths.map { $0 < 0 ? 1 : $0 }.max() ?? 1)
    }
}
