/// Text that cannot harm a terminal.
enum Printable {
    /// As `text`, line by line.
    static func lines(_ lines: String) -> String {
        lines.split(separator: "\n", omittingEmptySubsequences: false).map { text(String($0)) }
            .joined(separator: "\n")
    }

    /// `text` with control characters, and those that turn the direction of writing, replaced.
    static func text(_ text: String) -> String {
        String(
            String.UnicodeScalarView(
                text.unicodeScalars.map { scalar in
                    switch scalar.properties.generalCategory {
                    case .control, .format, .lineSeparator, .paragraphSeparator, .surrogate:
                        "\u{FFFD}"
                    default: scalar
                    }
                }))
    }
}
