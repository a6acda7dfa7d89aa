import Bytes

/// Finds out how a text is encoded, by its first bytes.
enum EncodingJudgement {
    private static let marks: [(bytes: [UInt8], name: String)] = [
        ([0xEF, 0xBB, 0xBF], "utf-8"), ([0xFF, 0xFE, 0, 0], "utf-32le"),
        ([0, 0, 0xFE, 0xFF], "utf-32be"), ([0xFF, 0xFE], "utf-16le"), ([0xFE, 0xFF], "utf-16be"),
    ]

    /// Names that people use for Windows' code page 932. The C library's Shift JIS would turn `\`
    /// into `¥` and `~` into `‾`, and lacks characters such as `①`.
    private static let japaneseNames = [
        "shift_jis", "shift-jis", "shiftjis", "sjis", "x-sjis", "ms_kanji", "csshiftjis",
    ]

    static let latin1Names: Set<String> = ["latin1", "latin-1", "l1", "iso-8859-1", "iso8859-1"]

    /// The encoding's name, and bytes of the byte order mark. `asked`: what the user says, which counts
    /// where there is no mark.
    static func judge(
        _ head: [UInt8], asked: String?
    ) throws(UnreadableFile) -> (name: String, markBytes: Int) {
        if let mark = marks.first(where: { head.starts(with: $0.bytes) }) {
            return (mark.name, mark.bytes.count)
        }
        let counts = CharacterCounts(head)
        if let asked {
            let name = japaneseNames.contains(asked.lowercased()) ? "cp932" : asked.lowercased()
            if name == "utf-16" { return (counts.zeroUTF16 ?? "utf-16le", 0) }
            if counts.isForeignToSingleBytes, isSingleByte(name) {
                throw UnreadableFile(
                    "is UTF-8 already: remove --encoding \(asked), which would garble its text")
            }
            return (name, 0)
        }
        if let name = counts.zeroUTF16 { return (name, 0) }
        guard counts.zeros * 100 <= head.count else {
            throw UnreadableFile("is not a text file: save or export it as CSV or JSON")
        }
        guard counts.invalid > counts.wide else { return ("utf-8", 0) }
        throw UnreadableFile(ProbableEncoding.message(head))
    }

    static func encoding(_ name: String) throws(UnreadableFile) -> TextDecoding.Encoding {
        switch name {
        case "utf-8", "utf8": return .utf8
        case "utf-16le": return .utf16(isBigEndian: false)
        case "utf-16be": return .utf16(isBigEndian: true)
        default:
            if let conversion = Conversion(from: name) { return .other(conversion) }
            throw UnreadableFile(
                "cannot be read: unknown encoding \(name) (`iconv -l` lists the known ones)")
        }
    }

    /// Whether each byte is one character.
    private static func isSingleByte(_ name: String) -> Bool {
        Conversion.text([0xC3, 0xA9], from: name)?.unicodeScalars.count == 2
    }
}

/// Counts the kinds of bytes at the start of a text that has no byte order mark.
private struct CharacterCounts {
    /// Zero bytes at even and at odd places.
    private var evenZeros = 0
    private var oddZeros = 0
    /// Characters of UTF-8 with more than one byte, and bytes that begin none.
    private(set) var wide = 0
    private(set) var invalid = 0
    private let byteCount: Int

    init(_ head: [UInt8]) {
        byteCount = head.count
        for offset in head.indices where head[offset] == 0 {
            if offset.isMultiple(of: 2) { evenZeros += 1 } else { oddZeros += 1 }
        }
        var offset = 0
        while offset < head.count {
            let length = UTF8Validation.sequenceLength(head.span, at: offset, end: head.count)
            // The last character may go on behind the first bytes.
            if length == nil, offset + 3 < head.count { invalid += 1 }
            if let length, length > 1 { wide += 1 }
            offset += length ?? 1
        }
    }

    var zeros: Int { evenZeros + oddZeros }

    /// Names and separators are ASCII, so that every second byte is zero in much of the text.
    var zeroUTF16: String? {
        guard zeros * 5 > byteCount, byteCount > 3 else { return nil }
        if evenZeros * 10 < oddZeros { return "utf-16le" }
        if oddZeros * 10 < evenZeros { return "utf-16be" }
        return nil
    }

    /// Text with letters beyond ASCII that is UTF-8 throughout is nothing else.
    var isForeignToSingleBytes: Bool { wide > 0 && invalid == 0 }
}

/// Names the encoding that Western or Japanese text most likely has, and candidates for other text.
private enum ProbableEncoding {
    /// Chinese, Korean and Cyrillic. The bytes of one are often well-formed in the others.
    private static let otherScripts: [String] = ["gbk", "big5", "cp949", "windows-1251"]
    /// Where each has ä ö ü ß é, which are worth more, and à è ê ç ñ ó á.
    private static let letters: [(name: String, common: [UInt8], others: [UInt8])] = [
        (
            "windows-1252", [0xE4, 0xF6, 0xFC, 0xDF, 0xE9],
            [0xE0, 0xE8, 0xEA, 0xE7, 0xF1, 0xF3, 0xE1]
        ),
        (
            "macintosh", [0x8A, 0x9A, 0x9F, 0xA7, 0x8E],
            [0x88, 0x8F, 0x90, 0x8D, 0x96, 0x97, 0x87]
        ),
        ("cp850", [0x84, 0x94, 0x81, 0xE1, 0x82], [0x85, 0x8A, 0x88, 0x87, 0xA4, 0xA2, 0xA0]),
    ]

    static func message(_ head: [UInt8]) -> String {
        var counts = [Int](repeating: 0, count: 256)
        for byte in head { counts[Int(byte)] += 1 }
        var best = (name: "windows-1252", score: 0)
        for (name, common, others) in letters {
            let score =
                common.reduce(0) { $0 + 3 * counts[Int($1)] }
                + others.reduce(0) { $0 + counts[Int($1)] }
            if score > best.score { best = (name, score) }
        }
        if isJapanese(head) {
            best.name = "cp932"
        } else if case let choices = choices(head), !choices.isEmpty {
            return "is not UTF-8. Use the flag whose sample is right: "
                + choices.joined(separator: ", ") + ". If none is, `iconv -l` lists other encodings"
        }
        let sample = sample(head, best.name).map { " (sample: “\($0)”)" } ?? ""
        return "is not UTF-8 but probably \(best.name)\(sample): use --encoding \(best.name)"
    }

    /// Flags with their samples; none for Western text, in which accents seldom follow each other.
    private static func choices(_ head: [UInt8]) -> [String] {
        let runs: [Int] = head.split { $0 < 0x80 }.map(\.count)
        guard 2 * runs.filter({ $0 > 2 }).reduce(0, +) > runs.reduce(0, +) else { return [] }
        return otherScripts.compactMap { name in
            guard Conversion.text(head, from: name)?.unicodeScalars.contains("\u{FFFD}") == false
            else { return nil }
            return sample(head, name).map { "--encoding \(name) (“\($0)”)" }
        }
    }

    /// Whether the text is well-formed in code page 932, and mostly has runs of kana and kanji.
    /// Western accents often read as kanji too, but those stand alone or within ASCII words.
    private static func isJapanese(_ head: [UInt8]) -> Bool {
        guard let text = Conversion.text(head, from: "cp932"),
            !text.unicodeScalars.contains("\u{FFFD}")
        else { return false }
        func isKana(_ scalar: Unicode.Scalar) -> Bool { (0x3041...0x30FF).contains(scalar.value) }
        // Symbols such as ①, kana, kanji, and letters of full width.
        func isWide(_ scalar: Unicode.Scalar) -> Bool {
            (0x2460...0x9FFF).contains(scalar.value) || (0xFF01...0xFF5E).contains(scalar.value)
        }
        var (japanese, others) = (0, 0)
        for word in text.unicodeScalars.split(whereSeparator: {
            $0.isASCII && !$0.properties.isAlphabetic
        }) {
            let count = word.count(where: isWide)
            let isPure = !word.contains(where: \.isASCII)
            let found = count > 1 && (isPure || word.contains(where: isKana)) ? count : 0
            japanese += found
            others += word.count { !$0.isASCII } - found
        }
        return japanese > others
    }

    /// The first word with such a letter, as it would be read.
    private static func sample(_ head: [UInt8], _ name: String) -> String? {
        guard let place = UTF8Validation.firstDefect(head.span, in: 0..<head.count) else {
            return nil
        }
        func isOfWord(_ byte: UInt8) -> Bool { byte >= 0x80 || (byte | 0x20) &- 0x61 < 26 }
        var (start, end) = (place, place + 1)
        while start > 0, place - start < 20, isOfWord(head[start - 1]) { start -= 1 }
        while end < head.count, end - place < 20, isOfWord(head[end]) { end += 1 }
        return Conversion.text(Array(head[start..<end]), from: name)
    }
}
