import Records
import Times

/// Translates the value of a condition: its quotes, lists, ranges and wildcards.
struct ValueHabit {
    /// The term for events with a stop_time.
    static let finished: String = "duration:>=0s"

    static let incomparable: String = "only numbers in notes, durations and times can be compared"

    private static let outcomes: [(name: String, synonyms: Set<String>)] = [
        ("ok", ["success", "successful", "succeeded", "passed", "pass", "good"]),
        ("failed", ["failure", "fail", "failing", "error", "errors", "errored"]),
        ("running", ["open", "in_progress", "unfinished", "active"]),
    ]

    /// After the value.
    private(set) var scanner: QueryScanner
    private(set) var doubt: String?
    /// Whether the term has to be negated.
    private(set) var isNegated: Bool = false
    /// Whether a month or a year stands for all its days.
    var readsPeriods: Bool = false
    private let field: QueryField
    private let mayHaveEscape: Bool
    private let isInGroup: Bool
    private let isResultEmpty: Bool

    init(_ scanner: QueryScanner, _ field: QueryField, isInGroup: Bool, isResultEmpty: Bool) {
        (self.scanner, self.field) = (scanner, field)
        mayHaveEscape = scanner.hasAhead("\\")
        (self.isInGroup, self.isResultEmpty) = (isInGroup, isResultEmpty)
    }

    /// The value that all events with the field match. Notes are a JSON array.
    static func presence(of field: QueryField) -> String {
        switch field {
        case .notes: "\"[\""
        case .duration: ">=0s"
        case .started, .recorded: ">=0001-01-02"
        case .outcome: "(ok OR failed OR running)"
        case .attribute, .member: "*"
        }
    }

    static func outcome(named word: String) -> String? {
        let lower = word.lowercased()
        return outcomes.first { $0.name == lower || $0.synonyms.contains(lower) }?.name
    }

    private var isMember: Bool { if case .member = field { true } else { false } }
    private var isOrdered: Bool { [.duration, .started, .recorded].contains(field) }

    /// nil if no value of the field is next.
    mutating func read(_ relation: Relation) -> String? {
        // A star before a quote begins a pattern, as in `notes:*"a b"`.
        if relation.kind == .null || scanner.peek(1) != "\"" && scanner.take(keyword: "*") {
            isNegated = relation.kind == .null
            return Self.presence(of: field)
        }
        if isOrdered || isMember {
            var range = RangeHabit(scanner, field)
            range.readsPeriods = readsPeriods
            if let text = range.read(relation.kind) {
                (scanner, doubt) = (range.scanner, range.doubt)
                return text
            }
        }
        switch relation.kind {
        case .between, .compares, .bound: return nil
        default:
            let isComparison = isMember && (scanner.peek() == "<" || scanner.peek() == ">")
            return isOrdered || isComparison ? nil : list(relation.kind)
        }
    }

    // MARK: Lists

    private mutating func list(_ kind: Relation.Kind) -> String? {
        if kind == .colon, !isMember, field != .notes,
            scanner.peek(1)?.properties.isAlphabetic == true,
            scanner.take("!") || scanner.take("-")
        {
            (isNegated, doubt) = (true, "a sign after the colon was read as a part of the value")
        }
        var ahead = scanner
        let hasBrackets =
            ahead.take("[") && ahead.hasAhead("]") && (kind == .equal || ahead.isList)
        if hasBrackets { scanner = ahead }
        var values: [String] = []
        repeat {
            guard let value = pattern(kind, before: hasBrackets ? ["]"] : []) else { return nil }
            values.append(value)
        } while values.count <= QueryLimits.terms
            && takeSeparator(isEnclosed: isInGroup || hasBrackets)
        if hasBrackets, !scanner.take("]") { return nil }
        guard values.count > 1 else { return values[0] }
        let isName = [.attribute(.hostName), .attribute(.application), .outcome].contains(field)
        if !isName, !(isInGroup || hasBrackets) || !values.allSatisfy(isSeparate) {
            doubt = "a comma or a bar was read as a part of the value"
        }
        let joined = values.joined(separator: " OR ")
        return isInGroup ? joined : "(\(joined))"
    }

    /// Whether the list that has this value was surely one: it had quotes or spaces, or has numbers.
    private func isSeparate(_ value: String) -> Bool { isSpacedList || Int(value) != nil }
    private var isSpacedList: Bool = false

    /// Takes a comma or a bar before another value, but not before another condition.
    private mutating func takeSeparator(isEnclosed: Bool) -> Bool {
        var ahead = scanner
        if isEnclosed { ahead.skipSpace() }
        guard ahead.take(",") || ahead.take("|"), ahead.peek() != "|" else { return false }
        let isSpaced = ahead.isAtBoundary
        ahead.skipSpace()
        var next = ahead
        _ = next.takeMinus()
        guard !ahead.isAtBoundary,
            isEnclosed || next.conditionName() == nil || Relation(&next) == nil
        else { return false }
        if isSpaced, !isEnclosed { doubt = "a comma was read as a part of the value" }
        isSpacedList = isSpaced || ahead.peek() == "'" || ahead.peek() == "\""
        scanner = ahead
        return true
    }

    // MARK: Patterns

    private mutating func pattern(_ kind: Relation.Kind, before ends: [String]) -> String? {
        let start = scanner.offset
        var escaped = scanner
        var text = scanner.otherQuoted()
        if text == nil, mayHaveEscape,
            let unescaped = escaped.quotedWithEscapes() ?? escaped.wordWithEscapes()
        {
            (scanner, text) = (escaped, unescaped)
            doubt = "a backslash escapes nothing: put the value in quotes, and double a quote"
        }
        let isPlain = text == nil && kind == .colon
        let stops = scanner.peek() == "/" ? [] : [",", "|", "&&"] + ends
        guard let text = text ?? (try? scanner.value(before: stops))?.text else { return nil }
        if field == .outcome {
            let name = Self.outcome(named: text) ?? text
            return isPlain && name.lowercased() == text.lowercased()
                ? scanner.text(from: start) : Wildcards.spell([name])
        }
        switch kind {
        case .like: return spell(Wildcards.split(text, at: "%*"))
        case .contains: return spell(["", text, ""])
        case .regularExpression:
            doubt = "there are no regular expressions, only the wildcard *"
            let isEnclosed = text.first == "/" && text.last == "/"
            return spell(
                Wildcards.parts(
                    ofExpression: isEnclosed ? String(text.dropFirst().dropLast()) : text))
        default:
            let typed = scanner.text(from: start)
            if !typed.contains("\""), !typed.contains("'"), let parts = suspectParts(of: text) {
                return spell(parts)
            }
            if kind == .equal, !isMember, typed.first != "\"", typed.first != "'",
                text.contains(":")
            {
                doubt = "this was read as text, because its value has a colon"
            }
            guard isPlain else { return spell(Wildcards.split(text, at: "*")) }
            return isResultEmpty ? widened(typed, text) : typed
        }
    }

    /// Text in the notes is found anywhere, and has no wildcards.
    private func spell(_ parts: [String]) -> String {
        let words = parts.filter { !$0.isEmpty }.map { Wildcards.spell([$0]) }
        guard field == .notes, !words.isEmpty else { return Wildcards.spell(parts) }
        return words.count == 1 ? words[0] : "(\(words.joined(separator: " ")))"
    }

    /// Splits an unquoted value with other tools' operators. Notes and file names often contain
    /// them.
    private mutating func suspectParts(of text: String) -> [String]? {
        let isFreeText = isMember || field == .notes || field == .attribute(.fileName)
        if text.first == ">" || text.first == "<", !isFreeText {
            doubt = Self.incomparable
            return [text]
        }
        if text.last == ";", text.count > 1, scanner.isAtEnd {
            doubt = "the semicolon was read as a part of the value"
            return Wildcards.split(String(text.dropLast()), at: "*")
        }
        let hasClass = text.contains("[") && text.last == "]"
        let hasDotStar = zip(text, text.dropFirst()).contains { $0 == "." && $1 == "*" }
        var parts = Wildcards.parts(ofRegularExpression: text)
        if field == .notes {
            parts = parts ?? Wildcards.parts(ofWord: String(text.drop { $0 == "*" }))
        } else if parts == nil, isResultEmpty || !isFreeText {
            if hasClass || hasDotStar {
                parts = Wildcards.parts(ofExpression: "^\(text)$")
            } else if text.contains("?") || text.contains("%") {
                parts = Wildcards.split(text, at: "?%*")
            } else if let plain = Wildcards.withoutModifier(text) {
                parts = [plain, ""]
            }
        }
        guard let parts else { return nil }
        doubt = field == .notes ? "text in notes has no wildcards" : "the only wildcard is *"
        return parts
    }

    /// `script:Import` does not find "Nightly Import", nor does `script:Nightly Import`.
    private mutating func widened(_ typed: String, _ text: String) -> String {
        let names: [QueryField] = [
            .attribute(.scriptName), .attribute(.fileName), .attribute(.hostName),
        ]
        guard names.contains(field), !text.isEmpty, typed.first != "*", typed.last != "*" else {
            return typed
        }
        doubt =
            "this matches only a whole name. To find a part of a name, put * before and after it"
        return Wildcards.spell([""] + Wildcards.split(text, at: "*").filter { !$0.isEmpty } + [""])
    }
}
