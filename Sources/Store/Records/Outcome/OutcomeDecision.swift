import JSON

/// An outcome, and the note that decided it.
package struct OutcomeDecision: Equatable, Sendable {
    /// In the order of their precedence.
    package enum Rule: Equatable, Sendable {
        /// The member `outcome` of an object.
        case stated
        /// Another member of an object that reports a failure.
        case member
        /// A word for a failure in a string.
        case text
    }

    package struct Reason: Equatable, Sendable {
        package let rule: Rule
        /// Index into the notes, from 0.
        package let note: Int
    }

    /// The members, beside `outcome`, whose text is judged as a status.
    package static let statusNames: [String] = ["status", "state", "result", "level", "conclusion"]

    /// Whether the text reports a failure as the value of a status or, with `isError`, of `error`.
    package static func reportsFailure(status text: String, isError: Bool = false) -> Bool {
        var notes = Array((isError ? #"[{"error":"# : #"[{"status":"#).utf8)
        JSONWriter.append(text, to: &notes)
        notes += "}]".utf8
        return NotesScanner.decision(of: notes.span) != nil
    }

    /// Whether a member of this name, given without escapes, can decide an outcome.
    package static func isDecided(byName name: Span<UInt8>) -> Bool {
        var key = WordKey()
        for offset in name.indices where name[offset] != UInt8(ascii: "_") {
            guard let letter = WordKey.letter(ascii: UInt32(name[offset])) else { return false }
            key.append(letter: letter)
        }
        switch OutcomeVocabulary.shared.keywords[key] {
        case .outcomeName, .statusName, .successName, .errorName, .ok, .error: return true
        case .failed, .badStatus, .noError, nil: return false
        }
    }

    package let outcome: EventOutcome
    /// nil if no note decided.
    package let reason: Reason?

    package init(of record: RecordView, in bytes: Span<UInt8>) {
        self.init(
            notes: bytes.extracting(record.notes ?? 0..<0), hasStopTime: record.stopTime != nil)
    }

    /// `notes`: a JSON array as it was sent, or nothing.
    package init(notes: Span<UInt8>, hasStopTime: Bool) {
        let decided: OutcomeDecision? = notes.isEmpty ? nil : NotesScanner.decision(of: notes)
        self = decided ?? OutcomeDecision(hasStopTime ? .ok : .running)
    }

    package init(_ outcome: EventOutcome) {
        self.outcome = outcome
        reason = nil
    }

    package init(_ outcome: EventOutcome, by rule: Rule, note: Int) {
        self.outcome = outcome
        reason = Reason(rule: rule, note: note)
    }

    /// Appends the members of a row, each after a comma.
    func append(_ fields: RowFields, to row: inout RowWriter) {
        if fields.contains(.outcome) {
            switch outcome {
            case .ok: row.append(",\"outcome\":\"ok\"")
            case .failed: row.append(",\"outcome\":\"failed\"")
            case .running: row.append(",\"outcome\":\"running\"")
            }
        }
        guard let reason else { return }
        if fields.contains(.outcomeNote) {
            row.append(",\"outcome_note\":")
            row.append(number: UInt64(reason.note))
        }
        guard fields.contains(.outcomeRule) else { return }
        switch reason.rule {
        case .stated: row.append(",\"outcome_rule\":\"stated\"")
        case .member: row.append(",\"outcome_rule\":\"member\"")
        case .text: row.append(",\"outcome_rule\":\"text\"")
        }
    }
}
