import Bytes
import JSON

/// The reason that a note gives for its run's failure, such as "error 301: Record is in use".
/// It follows `RunNotes.failure`, as the console's `outcome.js` does.
enum FailureReason {
    /// Names of members, in lower case and without underscores.
    private static let errorNames: [String] = [
        "error", "errors", "errorcode", "lasterror", "exitcode",
    ]
    private static let messageNames: [String] = [
        "message", "msg", "errormessage", "errortext", "reason", "detail", "description",
    ]
    /// Values of error members that report no error.
    private static let blanks: [String] = ["", "0", "null", "false", "[]", "{}"]

    /// The reason of a parsed event row; nil unless the event failed.
    static func text(of document: JSONDocument, _ row: Span<UInt8>) -> String? {
        let root: Int = document.root
        guard let outcome = document.member("outcome", of: root, in: row),
            document.equals(outcome, "failed", in: row),
            let notes = document.member("notes", of: root, in: row),
            let position = document.member("outcome_note", of: root, in: row),
            var remaining = document.integer(position, from: row)
        else { return nil }
        var next: Int? = document.firstChild(of: notes)
        while remaining > 0, let note = next {
            next = document.next(after: note, in: notes)
            remaining -= 1
        }
        guard let note = next else { return nil }
        let parts: [String] = document.kind(note) == .object ? parts(of: note, document, row) : []
        return parts.isEmpty ? text(of: note, document, row) : parts.joined(separator: ": ")
    }

    /// An object's errors, its messages, and the last line of its `output`.
    private static func parts(
        of object: Int, _ document: JSONDocument, _ row: Span<UInt8>
    ) -> [String] {
        var (errors, messages): ([String], [String]) = ([], [])
        var next: Int? = document.firstChild(of: object)
        while let member = next {
            next = document.nextName(after: member, in: object)
            let name: String = text(of: member, document, row)
            let plain: String = name.lowercased().filter { $0 != "_" }
            let node: Int = document.value(of: member)
            let value: String = text(of: node, document, row)
            guard !blanks.contains(value) else { continue }
            if messageNames.contains(plain) {
                messages.append(value)
            } else if errorNames.contains(plain) {
                let isWords: Bool = document.kind(node) == .string && Int(value) == nil
                errors.append(isWords ? value : "\(name) \(value)")
            }
        }
        // "exit_code 3" adds nothing to "exited with code 3".
        errors.removeAll { error in
            messages.contains { error.hasPrefix("exit_") && $0.hasSuffix(error.dropFirst(5)) }
        }
        if let node = document.member("output", of: object, in: row),
            let output = document.string(node, from: row),
            let last = output.lastIndex(where: { !$0.isWhitespace })
        {
            messages += output[...last].split(whereSeparator: \.isNewline).suffix(1).map(
                String.init)
        }
        return errors + messages
    }

    /// A string without its escapes, and any other value as it was sent.
    private static func text(of node: Int, _ document: JSONDocument, _ row: Span<UInt8>) -> String {
        document.string(node, from: row)
            ?? String(decoding: row.copy(document[node].range), as: UTF8.self)
    }
}
