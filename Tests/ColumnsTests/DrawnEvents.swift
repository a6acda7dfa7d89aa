import Bytes
import Crypto
import Records

// Also built into `ReplicaTests` and `tools/fuzz`.

/// Draws events and filters from one small vocabulary, so that they often match.
struct DrawnEvents {
    /// Case, accents in both forms, full folding, Hangul, and what JSON escapes.
    private static let words: [String] = [
        "order", "Order", "48213", "error", "Müller", "Mu\u{308}ller", "muller", "straße",
        "STRASSE",
        "한국", "\u{1112}\u{1161}", "e\u{301}e\u{301}", "C:\\Data", "a\"b", "line\nend", "😀", "u",
    ]
    private static let applications: [String] = ["planox2", "planoorder"]

    var random: RandomSource

    init(seed: UInt64) { random = RandomSource(seed: seed) }

    mutating func pick<Value>(_ values: [Value]) -> Value { values[random.below(values.count)] }
    mutating func oneIn(_ count: Int) -> Bool { random.below(count) == 0 }

    private mutating func text() -> String {
        (0...random.below(2)).map { _ in pick(Self.words) }.joined(separator: " ")
    }

    private mutating func jsonString() -> String {
        let escapesAll: Bool = oneIn(4)
        var units: [UInt16] = []
        for unit in text().utf16 {
            guard unit < 0x20 || unit == 0x22 || unit == 0x5C || escapesAll && unit > 0x60 else {
                units.append(unit)
                continue
            }
            let digits: Substring = String(0x1_0000 + Int(unit), radix: 16).dropFirst()
            units += (unit == 0x5C ? "\\\\" : "\\u" + digits).utf16
        }
        return "\"" + String(decoding: units, as: UTF16.self) + "\""
    }

    private mutating func notes() -> String {
        let member: String = pick(["order", "Müller", "error", "outcome"])
        let value: String = oneIn(3) ? pick(["48213", "4.8213e4", "\"ok\"", "0"]) : jsonString()
        return "[{\"\(member)\":\(value)},\(jsonString())]"
    }

    private mutating func time() -> Timestamp {
        Timestamp(microseconds: Int64(random.below(200)) * 900_000_000)
    }

    /// A stored record. `number` makes its content differ from that of all others.
    mutating func record(id: String, number: Int, writtenBy: String, notes: String? = nil)
        -> [UInt8]
    {
        var parameters = EventParameters()
        var values: [UInt8] = []
        func add(_ text: String) -> Range<Int> {
            defer { values += text.utf8 }
            return values.count..<values.count + text.utf8.count
        }
        parameters.uniqueID = add(id)
        parameters.scriptName = add(text())
        parameters.hostName = add(pick(["fm1", "FM1", "fm2", ""]))
        parameters.fileName = add(pick(Self.words))
        parameters.startTime = add("start \(number)")
        parameters.startedAt = oneIn(30) ? .absent : time()
        if !oneIn(3) {
            parameters.stopTime = add("stop")
            let length: Int = pick([-1, 0, 1, 2, 300]) * 1_000_000
            parameters.stoppedAt =
                oneIn(20) ? .absent : parameters.startedAt.advanced(byMicroseconds: length)
            if oneIn(20) { parameters.stoppedAt = time() }
        }
        if oneIn(3) { parameters.updatedIn = add(oneIn(3) ? "" : text()) }
        if notes != nil || !oneIn(3) {
            parameters.notes = add(notes ?? self.notes())
            parameters.canonicalNotes = parameters.notes
        }
        var record: [UInt8] = []
        RecordEncoder.append(
            parameters, values: values, application: Array(pick(Self.applications).utf8),
            writtenBy: Array(writtenBy.utf8), hash: SHA256(), to: &record)
        return record
    }

    // MARK: Filters

    /// `recorded` is about when the events were recorded.
    mutating func filter(recorded: ClosedRange<Int64>) -> EventFilter {
        var filter = EventFilter()
        if !oneIn(6) { filter.require(expression(depth: 2, recorded)) }
        if oneIn(4) {
            filter.reach = EventReach(
                auditEvents: .own, administration: .own,
                application: Array(pick(Self.applications).utf8), number: pick([0, 1, 2]))
        }
        return filter
    }

    private mutating func expression(depth: Int, _ recorded: ClosedRange<Int64>) -> QueryExpression
    {
        switch random.below(depth > 0 ? 6 : 1) {
        case 0...2: return .term(term(recorded))
        case 3: return .not(expression(depth: depth - 1, recorded))
        case let kind:
            let operands: [QueryExpression] = (0..<2).map { _ in
                expression(depth: depth - 1, recorded)
            }
            return kind == 4 ? .any(operands) : .all(operands)
        }
    }

    /// A word, a part of one, a unique_id, or what only the JSON has.
    private mutating func needle() -> String {
        if oneIn(4) {
            return pick(["ID \(random.below(30))", "d 1", "\\u00", "\":", "\\\\", "]["])
        }
        let scalars: [Unicode.Scalar] = Array(pick(Self.words).unicodeScalars)
        let start: Int = oneIn(3) ? random.below(scalars.count) : 0
        let count: Int = oneIn(3) ? 1 + random.below(4) : scalars.count
        return String(String.UnicodeScalarView(scalars[start...].prefix(count)))
    }

    private mutating func pattern() -> TextPattern {
        let text: [UInt8] = Array((oneIn(3) ? "fm1" : needle()).utf8)
        return TextPattern(
            parts: pick([[text], [text], [text, []], [[], text, []], [[], []], [[]]]))
    }

    private mutating func term(_ recorded: ClosedRange<Int64>) -> QueryTerm {
        let attribute: AttributeValue.Attribute = pick(AttributeValue.Attribute.allCases)
        switch random.below(12) {
        case 0, 1: return .word(TextCondition(term: needle(), in: .all.subtracting(.uniqueID)))
        case 2, 3: return .text(TextCondition(term: needle(), in: pick([.notes, .notes, .all])))
        case 4: return .exact(attribute, Array(pick(["fm1", "", "order", "planox2", "id 3"]).utf8))
        case 5: return .pattern(attribute, pattern())
        case 6:
            let test: NoteMember.Test =
                oneIn(3) ? .compares(.greater, Array("100".utf8)) : .matches(pattern())
            let member: NoteMember? = NoteMember(
                path: [Array(pick(["ORDER", "müller", "error"]).utf8)], test: test)
            return member.map(QueryTerm.member) ?? .finished
        case 7: return .duration(pick([0...0, 0...1_000_000, 1_000_001...UInt64.max]))
        case 8:
            let times: [Timestamp] = [oneIn(4) ? .absent : time(), time()].sorted()
            return .started(times[0]...times[1])
        case 9:
            let first: Int64 = recorded.lowerBound + Int64(random.below(recorded.count))
            let last: Int64 = first + Int64(random.below(recorded.count))
            return .recorded(Timestamp(microseconds: first)...Timestamp(microseconds: last))
        case 10: return .outcome(pick(EventOutcome.allCases))
        default: return .finished
        }
    }
}
