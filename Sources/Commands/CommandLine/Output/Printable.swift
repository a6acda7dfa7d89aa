import Linux

/// Values in tables and messages: each stays on its line and hides nothing, also in a file.
///
/// Data, such as JSON or rules, does not go through this. `StandardStream` escapes it for a terminal.
package enum Printable {
    /// Applies `text` to each line, keeping the line breaks.
    package static func lines(_ lines: String) -> String {
        lines.split(separator: "\n", omittingEmptySubsequences: false).map { text(String($0)) }
            .joined(separator: "\n")
    }

    /// An id on standard output that another command may read. In a file or pipe it keeps its
    /// invisible characters, unless it also has a control character.
    package static func identifier(_ id: String) -> String {
        let hasControl: Bool = id.unicodeScalars.contains {
            TerminalEscaper.escapeSequence(for: $0) != nil
        }
        return hasControl || id.utf8.contains { $0 >= 0x80 } && StandardStream.output.isTerminal
            ? text(id) : id
    }

    /// `text` with control characters and invisible ones replaced. The joiners U+200C and U+200D stay,
    /// because Persian, Indic scripts and emoji are spelled with them.
    package static func text(_ text: String) -> String {
        guard text.unicodeScalars.contains(where: isHidden) else { return text }
        return String(
            String.UnicodeScalarView(text.unicodeScalars.map { isHidden($0) ? "\u{FFFD}" : $0 }))
    }

    private static func isHidden(_ scalar: Unicode.Scalar) -> Bool {
        if (0x20..<0x7F).contains(scalar.value) { return false }
        return switch scalar.properties.generalCategory {
        case .format: !scalar.properties.isJoinControl
        case .control, .lineSeparator, .paragraphSeparator, .surrogate: true
        default: false
        }
    }
}
