import Bytes
import Crypto
import Testing

@testable import Records

@Suite struct TextConditionTests {
    /// Separators, and letters that are more than one character, or look like it.
    private static let parts = [
        "a", "A", "b", "s", "ß", "ü", "u\u{0308}", "Ü", "u", "\u{0323}", "\u{0308}", "ﬁ", "i", "é",
        "щ", "Щ", "한", "하", "😀", " ", "\\", "\"", "/", "n", "\n",
    ]

    private static func text(_ random: inout RandomSource, _ count: ClosedRange<Int>) -> String {
        (0..<(count.lowerBound + random.below(count.count))).map { _ in
            parts[random.below(parts.count)]
        }.joined()
    }

    /// Tries every place.
    private static func naivelyFinds(_ term: String, in text: String) -> Bool {
        let text = TextFolding.characters(of: Array(text.utf8))
        let term = TextFolding.characters(of: Array(term.utf8))
        return text.indices.contains { start in
            text[start...].starts(with: term)
                && !(text[start...].dropFirst(term.count).first.map {
                    LetterFolding.table.belongsToLast($0)
                } ?? false)
        }
    }

    /// A JSON string, each character in one of the forms that it may have.
    private static func json(_ text: String, _ random: inout RandomSource) -> String {
        var json = "\""
        for scalar in text.unicodeScalars {
            if random.below(3) == 0 {
                for unit in String(Character(scalar)).utf16 {
                    json += "\\u" + String(UInt32(unit) | 0x10000, radix: 16).dropFirst()
                }
            } else {
                switch scalar {
                case "\"", "\\": json += "\\\(scalar)"
                case "/": json += random.below(2) == 0 ? "/" : "\\/"
                case "\n": json += "\\n"
                default: json.unicodeScalars.append(scalar)
                }
            }
        }
        return json + "\""
    }

    @Test func `a term is found where a search that tries every place finds it`() {
        var random = RandomSource(seed: 1)
        var found = 0
        for _ in 0..<8_000 {
            // Sometimes of two letters, so that beginnings of the term come back in it.
            let isPlain = random.below(4) == 0
            let text =
                isPlain
                ? String((0..<random.below(24)).map { _ in random.below(2) == 0 ? "a" : "B" })
                : Self.text(&random, 0...16)
            let term =
                isPlain
                ? String((0...random.below(6)).map { _ in random.below(2) == 0 ? "A" : "b" })
                : Self.text(&random, 1...3)
            let isThere = Self.naivelyFinds(term, in: text)
            let search = TextCondition(term: term, in: .all)
            #expect(
                search.isFound(in: Array(text.utf8)) == isThere,
                "\(text.debugDescription) \(term.debugDescription)")
            let notes = Array(Self.json(text, &random).utf8)
            let isInNotes = SoughtText(Array(term.utf8)).isFound(
                inJSON: 0..<notes.count, of: notes.span)
            if isThere || !term.contains(where: { "\\\"".contains($0) }) {
                #expect(
                    isInNotes == isThere,
                    "\(String(decoding: notes, as: UTF8.self)) \(term.debugDescription)")
            }
            if isThere { found += 1 }
        }
        #expect(found > 800)
    }

    @Test(arguments: [
        ("Kunde Müllerhuber", "MÜLLERHUBER", true),
        ("Café Zürich", "Cafe\u{0301} Zu\u{0308}rich", true),
        ("Cafe\u{0301} Zu\u{0308}rich", "café zürich", true), ("Zürich", "Zurich", false),
        ("Zürich", "Zu", false), ("Zu\u{0308}rich", "Zu", false), ("Zürich", "Zü", true),
        ("üüu", "üu", true), ("Straße", "STRASSE", true), ("Strasse", "straße", true),
        ("Straße", "sse", true),
        ("ΟΔΥΣΣΕΥΣ", "Οδυσσευς", true), ("Ёлка", "ёлка", true), ("Елка", "ёлка", false),
        ("İstanbul", "istanbul", false), ("Iğdır", "iğdır", true), ("Iğdır", "iğdir", false),
        ("ﬁle", "file", true), ("한국", "하", false), ("محمدٌ", "محمد", true), ("कि", "क", true),
    ])
    func `case and the way accents are written do not count, accents do`(
        text: String, term: String, isFound: Bool
    ) {
        #expect(TextCondition(term: term, in: .all).isFound(in: Array(text.utf8)) == isFound)
    }

    @Test(arguments: [
        (#"["Kunde M\u00fcllerhuber"]"#, "Müllerhuber", true),
        (#"["C:\\Audit\\log.txt"]"#, #"C:\Audit"#, true),
        (#"["C:\\Audit\\log.txt"]"#, #"c:\\audit"#, true),
        (#"["Kunde M\u00fcllerhuber"]"#, #"M\u00FCller"#, true),
        (#"["Kunde M\u00fcllerhuber"]"#, "00fc", false),
        (#"["D:\/Export\/a.csv"]"#, "d:/export/", true),
        (#"["say \"hello\""]"#, #"say "hello""#, true),
        (#"["\ud83d\ude00 \u0075\u0308ber"]"#, "😀 über", true),
        (#"[{"rows":1200,"state":"done"}]"#, #""rows":1200"#, true),
        (#"[{"rows":1200,"state":"done"}]"#, #"1200,"state":"d"#, true),
        (#"["broken \"#, #"broken \"#, true), (#"["broken \ud83d"]"#, #"\ud83d""#, true),
    ])
    func `notes are read without escapes, and where a term has backslashes as they were sent`(
        notes: String, term: String, isFound: Bool
    ) throws {
        let record = Self.record(notes)
        let view = try RecordView(decoding: record.span, at: 0, end: record.count)
        #expect(TextCondition(term: term, in: .all).accepts(view, in: record.span) == isFound)
        let isElsewhere = TextCondition(term: term, in: .fileName).accepts(view, in: record.span)
        #expect(!isElsewhere)
    }

    private static func record(_ notes: String) -> [UInt8] {
        var parameters = EventParameters()
        parameters.notes = 0..<notes.utf8.count
        var record: [UInt8] = []
        RecordEncoder.append(
            parameters, values: Array(notes.utf8), application: [], writtenBy: [], hash: SHA256(),
            to: &record)
        return record
    }

    @Test func `bytes that are no text are found as they are`() {
        let search = TextCondition(folded: [0x61, 0xFF, 0xC3], in: .all)
        #expect(search.isFound(in: [0x41, 0xFF, 0xC3]))
        #expect(!search.isFound(in: [0x41, 0xFF, 0xC4]))
    }
}
