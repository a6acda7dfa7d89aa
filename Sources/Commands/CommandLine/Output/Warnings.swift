import Linux
import Synchronization

/// Warnings of an import, on standard error.
package struct Warnings {
    private static let notes: Mutex<Set<String>> = .init([])

    private var printed: Set<String> = []

    package init() {}

    package mutating func printOnce(_ text: String) {
        if printed.insert(text).inserted { Self.print("warning: \(text)") }
    }

    /// Prints a note, unless this process has printed it before.
    static func note(_ text: String) {
        if notes.withLock({ $0.insert(text).inserted }) { print("note: \(text)") }
    }

    /// Prints a line, over the progress line if there is one.
    package static func print(_ text: String) {
        StandardStream.error.replaceLine(with: Printable.text(text) + "\n")
    }
}
