import Linux

/// Warnings of an import, on standard error.
package struct Warnings {
    private var printed: Set<String> = []

    package init() {}

    package mutating func printOnce(_ text: String) {
        if printed.insert(text).inserted { Self.print("warning: \(text)") }
    }

    /// Prints a line, over the progress line if there is one.
    package static func print(_ text: String) {
        StandardStream.error.replaceLine(with: Printable.text(text) + "\n")
    }
}
