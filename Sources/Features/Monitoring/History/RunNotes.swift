import Bytes
import JSON
import Records

/// Reads the notes of a run for people.
package struct RunNotes {
    /// Bytes of a run's failure in a message. A longer one is cut, and ends with an ellipsis.
    static let messageBytes: Int = 500
    /// Bytes of a run's notes in a message. Longer ones are cut, and end with an ellipsis.
    static let excerptBytes: Int = 1_000
    /// The member with which a run announces the next one.
    static let nextDueName: String = "next_due"
    /// The `overlap` of a run that could not look for earlier ones.
    static let unknownOverlap: Int = -1

    /// Names of members, in lower case and without underscores.
    private static let errorNames: [String] = [
        "error", "errors", "errorcode", "lasterror", "exitcode",
    ]
    private static let messageNames: [String] = [
        "message", "msg", "errormessage", "errortext", "reason", "detail", "description",
    ]
    /// Values of error members that report no error.
    private static let blanks: [String] = ["", "0", "null", "false", "[]", "{}"]

    private let bytes: [UInt8]
    private let document: JSONDocument
    /// The elements of the array; none if the bytes are no JSON array.
    private let notes: [Int]

    package init(_ bytes: [UInt8]) {
        var document = JSONDocument()
        var notes: [Int] = []
        if (try? document.parse(bytes.span)) != nil, document.kind(document.root) == .array {
            var next: Int? = document.firstChild(of: document.root)
            while let note = next {
                notes.append(note)
                next = document.next(after: note, in: document.root)
            }
        }
        self.bytes = bytes
        self.document = document
        self.notes = notes
    }

    /// The last lines of a job's `output`, which tell why it ended. Without any, the beginning of the notes.
    var excerpt: String {
        if let output = notes.last.flatMap(output) {
            guard output.utf8.count > Self.excerptBytes else { return output }
            let end = Array(output.utf8.suffix(Self.excerptBytes))
            let start: Int? = end.firstIndex(of: 0x0A) ?? end.firstIndex { $0 & 0xC0 != 0x80 }
            return "…" + String(decoding: end[(start ?? 0)...], as: UTF8.self)
        }
        var lines: String = ""
        for note in notes {
            guard lines.utf8.count <= Self.excerptBytes else { break }
            lines += (lines.isEmpty ? "" : "\n") + text(of: note)
        }
        return Self.cut(lines, to: Self.excerptBytes)
    }

    /// Without the blank lines at its end; nil if nothing else is there.
    private func output(of note: Int) -> String? {
        let bytes: [UInt8] = bytes
        guard document.kind(note) == .object,
            let value = document.member("output", of: note, in: bytes.span),
            let text = document.string(value, from: bytes.span),
            let last = text.lastIndex(where: { !$0.isWhitespace })
        else { return nil }
        return String(text[...last])
    }

    /// The last announced time that is after `start`.
    func nextDue(after start: Timestamp) -> Timestamp? { lastTime("next_due", after: start) }

    /// When its failure came to light, if it says so. That cannot be later than its recording.
    func reportedAt(after start: Timestamp, recordedAt: Timestamp) -> Timestamp? {
        lastTime("reported_at", after: start).map { min($0, recordedAt) }
    }

    /// Microseconds from the start of an earlier run that `daybook run` found alive to the start of
    /// this record's run; nil if it found none.
    static func overlap(of record: RecordView, in bytes: Span<UInt8>) -> Int? {
        guard let notes = record.notes, EndingWriter.hasWritten(record, in: bytes) else {
            return nil
        }
        let parsed = RunNotes(bytes.copy(notes))
        if parsed.hasMember("earlier_run_unknown") { return unknownOverlap }
        return parsed.lastTime("earlier_run_start", after: .absent)
            .map { max($0.microseconds(until: record.startedAt), 0) }
    }

    private func hasMember(_ name: StaticString) -> Bool {
        notes.contains {
            document.kind($0) == .object && document.member(name, of: $0, in: bytes.span) != nil
        }
    }

    private func lastTime(_ name: StaticString, after start: Timestamp) -> Timestamp? {
        let bytes: [UInt8] = bytes
        for note in notes.reversed() where document.kind(note) == .object {
            guard let value = document.member(name, of: note, in: bytes.span),
                let text = document.string(value, from: bytes.span),
                let time = ExactTime.timestamp(Array(text.utf8)), time > start
            else { continue }
            return time
        }
        return nil
    }

    /// Why a note says that its run failed. `reason`: a string's text, or an object's errors and messages.
    /// `message`: the same with the last line of output, or else all of the note.
    package func failure(note index: Int) -> (reason: String?, message: String) {
        guard notes.indices.contains(index) else {
            return (nil, Self.cut(String(decoding: bytes, as: UTF8.self), to: Self.messageBytes))
        }
        let note: Int = notes[index]
        let parts: [String] =
            document.kind(note) == .object ? failureParts(of: note) : [text(of: note)]
        let line: Substring? = output(of: note)?.split(whereSeparator: \.isNewline).last
        let all: [String] = parts + (line.map { [String($0)] } ?? [])
        func joined(_ parts: [String]) -> String? {
            parts.isEmpty ? nil : Self.cut(parts.joined(separator: ": "), to: Self.messageBytes)
        }
        return (joined(parts), joined(all) ?? Self.cut(text(of: note), to: Self.messageBytes))
    }

    /// Such as "error 301" and "Record is in use".
    private func failureParts(of object: Int) -> [String] {
        var (errors, messages): ([String], [String]) = ([], [])
        var next: Int? = document.firstChild(of: object)
        while let member = next {
            next = document.nextName(after: member, in: object)
            let name: String = text(of: member)
            let plain: String = name.lowercased().filter { $0 != "_" }
            let isError: Bool = Self.errorNames.contains(plain)
            guard isError || Self.messageNames.contains(plain) else { continue }
            let node: Int = document.value(of: member)
            let value: String = text(of: node)
            guard !Self.blanks.contains(value) else { continue }
            if !isError {
                messages.append(value)
            } else if document.kind(node) == .string, Int(value) == nil {
                errors.append(value)
            } else {
                errors.append("\(name) \(value)")
            }
        }
        // "exit_code 3" adds nothing to "exited with code 3".
        errors.removeAll { error in
            messages.contains { error.hasPrefix("exit_") && $0.hasSuffix(error.dropFirst(5)) }
        }
        return errors + messages
    }

    /// A string without its escapes, and any other value as it was sent.
    private func text(of node: Int) -> String {
        let bytes: [UInt8] = bytes
        return document.string(node, from: bytes.span)
            ?? String(decoding: bytes[document[node].range], as: UTF8.self)
    }

    private static func cut(_ text: String, to limit: Int) -> String {
        guard text.utf8.count > limit else { return text }
        let start: [UInt8] = Array(text.utf8.prefix(limit + 1))
        let end: Int = start.lastIndex { $0 & 0xC0 != 0x80 } ?? 0
        return String(decoding: start[..<end], as: UTF8.self) + "…"
    }
}
