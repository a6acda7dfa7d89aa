import Bytes
import Crypto
import Testing

@testable import Records

@Suite struct TextFoldingTests {
    /// Scalars that the tables know, without most ideographs and Hangul syllables. What later versions
    /// of Unicode added is read as it stands.
    private static let known = [0..<0x3400, 0xA000..<0xAD00, 0xF900..<0x1F000].joined()
        .compactMap { Unicode.Scalar(UInt32($0)) }.filter(isKnown)

    private static func isKnown(_ scalar: Unicode.Scalar) -> Bool {
        scalar.properties.age.map { $0.major <= 14 } ?? false
    }

    private static func folded(_ text: String) -> [UInt32] {
        TextFolding.characters(of: Array(text.utf8))
    }

    @Test func `alert rules of a log judge by these tables, and other ones need new rules`() {
        var bytes = Array((FoldingTables.letters + FoldingTables.classes).utf8)
        // The digest also covers the folding that is built from the tables.
        for scalar in UInt32(0)..<0x1200 {
            LetterFolding.table.visit(scalar) { bytes.append(littleEndian: $0) }
            bytes.append(LetterFolding.table.belongsToLast(scalar) ? 1 : 0)
        }
        #expect(
            Hex.encode(SHA256().hash(bytes))
                == "00b1d09475d0fc1732170dc65df818c3798ef33b561627fc9ef0969595ad09eb")
    }

    @Test func `upper and lower case are read alike, but for the Turkish i without a dot`() {
        let different = Self.known.filter { scalar in
            let text = String(Character(scalar))
            // Some got their upper case later.
            guard text.uppercased().unicodeScalars.allSatisfy(Self.isKnown) else { return false }
            return Self.folded(text) != Self.folded(text.uppercased())
                || Self.folded(text) != Self.folded(text.lowercased())
        }
        #expect(different == ["ı"])
    }

    @Test func `characters without case are read as they are composed`() {
        for scalar in Self.known where !scalar.properties.changesWhenCaseFolded {
            let text = String(Character(scalar))
            let folded = String(
                String.UnicodeScalarView(Self.folded(text).compactMap(Unicode.Scalar.init)))
            #expect(folded == text, "\(scalar.value)")
        }
    }

    @Test func `texts are read alike exactly where Swift calls them equal`() {
        let parts = [
            "a", "u", "ü", "ạ", "ậ", "â", "ǘ", "\u{0308}", "\u{0323}", "\u{0302}", "\u{0301}",
            "\u{0327}", "가", "각", "\u{1100}", "\u{1161}", "\u{11A8}", "が", "か", "\u{3099}",
            "ώ", "ᾳ", "α", "\u{0345}", "क़", "क", "\u{093C}", "\u{0344}",
        ]
        var random = RandomSource(seed: 5)
        var equal = 0
        for _ in 0..<20_000 {
            let texts = (0..<2).map { _ in
                (0...random.below(3)).map { _ in parts[random.below(parts.count)] }.joined()
            }
            let isAlike = Self.folded(texts[0]) == Self.folded(texts[1])
            #expect(isAlike == (texts[0] == texts[1]), "\(texts.map { Array($0.unicodeScalars) })")
            if isAlike { equal += 1 }
        }
        #expect(equal > 50)
    }
}
