import Bytes

@testable import Queries
@testable import Records

/// A random query as text, as the tree that the text means, and as a naive test of an event.
struct DrawnQuery {
    /// An event whose notes are known as a tree.
    struct Event {
        let event: TestEvent
        let notes: Note
        let minutes: Int?

        init(_ random: inout RandomSource) {
            var elements: [Note] = []
            for _ in 0..<random.below(4) { elements.append(Note(&random, depth: 3)) }
            let notes: Note = .array(elements)
            let minutes: Int? = random.below(3) == 0 ? nil : random.below(4)
            event = TestEvent(
                uniqueID: DrawnQuery.pick(DrawnQuery.texts, &random),
                scriptName: DrawnQuery.pick(DrawnQuery.texts, &random),
                hostName: DrawnQuery.pick(DrawnQuery.texts, &random), fileName: "f",
                startTime: "2026-11-24T10:00Z",
                stopTime: minutes.map { "2026-11-24T10:0\($0)Z" },
                notes: notes.json(escaping: true),
                updatedIn: random.below(2) == 0 ? nil : DrawnQuery.pick(DrawnQuery.texts, &random))
            self.notes = notes
            self.minutes = minutes
        }
    }

    indirect enum Note {
        case string(String)
        case number(Int)
        case null
        case array([Note])
        case object([(name: String, value: Note)])

        init(_ random: inout RandomSource, depth: Int) {
            switch random.below(depth > 0 ? 8 : 3) {
            case 0: self = .string(DrawnQuery.pick(DrawnQuery.texts, &random))
            case 1: self = .number(random.below(4))
            case 2: self = .null
            case 3:
                self = .array((0..<random.below(3)).map { _ in Note(&random, depth: depth - 1) })
            default:
                self = .object(
                    DrawnQuery.names.dropFirst(random.below(3)).map {
                        ($0, Note(&random, depth: depth - 1))
                    })
            }
        }

        func json(escaping: Bool) -> String {
            switch self {
            case .string(let text):
                let escapes: [Character: String] = escaping ? ["\"": "\\\"", "ß": "\\u00df"] : [:]
                return "\"" + text.map { escapes[$0] ?? String($0) }.joined() + "\""
            case .number(let number): return "\(number)"
            case .null: return "null"
            case .array(let elements):
                return "[" + elements.map { $0.json(escaping: escaping) }.joined(separator: ", ")
                    + "]"
            case .object(let members):
                let texts: [String] = members.map {
                    "\"\($0.name)\" : " + $0.value.json(escaping: escaping)
                }
                return "{" + texts.joined(separator: ",") + "}"
            }
        }

        func values(at path: ArraySlice<String>) -> [Note] {
            if case .array(let elements) = self { return elements.flatMap { $0.values(at: path) } }
            guard let name = path.first else { return [self] }
            guard case .object(let members) = self else { return [] }
            return members.filter { $0.name == name }
                .flatMap { $0.value.values(at: path.dropFirst()) }
        }
    }

    private static let texts: [String] = [
        "Straße", "strasse 2", "Müller", "Mu", "2", "a \"b\" }", "OR", "x:*", "import (x)",
    ]
    private static let names: [String] = ["order", "a.b", "n"]

    let text: String
    let expression: QueryExpression
    let accepts: (Event) -> Bool
    /// 0 for OR, 1 for AND, 2 for anything that binds tighter.
    private var binding: Int = 2

    static func draw(_ random: inout RandomSource, depth: Int = 3) -> DrawnQuery {
        guard depth > 0, random.below(4) > 0 else { return term(&random) }
        let binding: Int = random.below(3)
        if binding == 2 {
            let inner: DrawnQuery = draw(&random, depth: depth - 1)
            if case .not = inner.expression { return inner }
            return DrawnQuery(
                pick(["-", "NOT "], &random) + inner.text(within: 1), .not(inner.expression)
            ) { !inner.accepts($0) }
        }
        let parts: [DrawnQuery] = (0..<2 + random.below(2)).map { _ in
            draw(&random, depth: depth - 1)
        }
        let separator: String = binding == 0 ? " OR " : pick([" ", " AND "], &random)
        let text: String = parts.map { $0.text(within: binding) }.joined(separator: separator)
        let operands: [QueryExpression] = parts.map(\.expression)
        var query = DrawnQuery(text, binding == 0 ? .any(operands) : .all(operands)) {
            event in
            let count: Int = parts.count { $0.accepts(event) }
            return binding == 0 ? count > 0 : count == parts.count
        }
        query.binding = binding
        return query
    }

    private init(_ text: String, _ expression: QueryExpression, accepts: @escaping (Event) -> Bool)
    {
        self.text = text
        self.expression = expression
        self.accepts = accepts
    }

    private func text(within outer: Int) -> String { binding > outer ? text : "(\(text))" }

    private static func pick<Value>(_ values: [Value], _ random: inout RandomSource) -> Value {
        values[random.below(values.count)]
    }

    private static func term(_ random: inout RandomSource) -> DrawnQuery {
        let sought: String = pick(texts, &random)
        let parts: [String] = pick(
            [
                [sought], [String(sought.prefix(3)), ""], ["", String(sought.suffix(3))], ["", ""],
            ],
            &random)
        let written: String = parts.map { $0.isEmpty ? "" : EventQuery.quote($0) }
            .joined(separator: "*")
        let pattern = TextPattern(parts: parts.map { Array($0.utf8) })
        switch random.below(7) {
        case 0, 1:
            return DrawnQuery(EventQuery.quote(sought), .word(sought)) { drawn in
                let event: TestEvent = drawn.event
                let notes: String = drawn.notes.json(escaping: false)
                return matches([sought], event.uniqueID)
                    || [event.scriptName, event.hostName, event.updatedIn ?? "", notes]
                        .contains { matches(["", sought, ""], $0) }
            }
        case 2:
            return DrawnQuery("host:" + written, .term(.pattern(.hostName, pattern))) {
                matches(parts, $0.event.hostName)
            }
        case 3:
            return DrawnQuery("updated_in:" + written, .term(.pattern(.updatedIn, pattern))) {
                $0.event.updatedIn.map { matches(parts, $0) } ?? false
            }
        case 4:
            return DrawnQuery("duration:<=1m", .term(.duration(0...60_000_000))) {
                $0.minutes.map { $0 <= 1 } ?? false
            }
        case 5:
            return member(">1", .compares(.greater, [0x31]), &random) { note in
                if case .number(let number) = note { return number > 1 }
                if case .string(let text) = note { return text == "2" }
                return false
            }
        default:
            return member(written, .matches(pattern), &random) { note in
                switch note {
                case .string(let text): matches(parts, text)
                case .number(let number): matches(parts, "\(number)")
                case .object: parts == ["", ""]
                case .null, .array: false
                }
            }
        }
    }

    private static func member(
        _ value: String, _ test: NoteMember.Test, _ random: inout RandomSource,
        accepts: @escaping (Note) -> Bool
    ) -> DrawnQuery {
        let path: [String] = (0...random.below(2)).map { _ in pick(names, &random) }
        let text: String = path.map { $0 == "n" ? $0 : EventQuery.quote($0) }.joined(separator: ".")
        let member: NoteMember? = NoteMember(path: path.map { Array($0.utf8) }, test: test)
        return DrawnQuery("notes.\(text):\(value)", member.map { .term(.member($0)) } ?? .any([])) {
            $0.notes.values(at: path[...]).contains(where: accepts)
        }
    }

    /// Tries every length for every wildcard.
    static func matches(_ parts: [String], _ value: String) -> Bool {
        let characters: [UInt32] = TextFolding.characters(of: Array(value.utf8))
        let folded: [[UInt32]] = parts.map { TextFolding.characters(of: Array($0.utf8)) }
        func rest(from part: Int, at start: Int) -> Bool {
            guard characters[start...].starts(with: folded[part]) else { return false }
            let end: Int = start + folded[part].count
            guard part + 1 < folded.count else { return end == characters.count }
            if end > start, end < characters.count,
                LetterFolding.table.belongsToLast(characters[end])
            {
                return false
            }
            return (end...characters.count).contains { rest(from: part + 1, at: $0) }
        }
        return rest(from: 0, at: 0)
    }
}
