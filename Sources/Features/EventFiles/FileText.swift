import Bytes

/// Decodes a file by its byte order mark, by `--encoding`, or else as UTF-8, and objects to text that
/// this encoding does not fit. An objection never changes how the text is read.
struct FileText {
    private static let latin1Names: Set<String> = [
        "latin1", "latin-1", "l1", "iso-8859-1", "iso8859-1",
    ]

    let encoding: TextEncoding
    let mark: ByteOrderMark?
    private var decoder: TextDecoder
    private let mayGrow: Bool
    /// The beginning of a character whose rest is still to come.
    private var cut: [UInt8] = []
    private var isInvalid: Bool = false
    /// The offset in the window of the first invalid byte, until `objectToInvalidText` takes it.
    private var invalidOffset: Int?
    /// Why the text so far must not be imported; to be put behind the file's name.
    private(set) var objection: String?

    /// `head`: the file's first bytes.
    init(head: [UInt8], _ options: EventFile.Options) throws(UnreadableFile) {
        mayGrow = options.mayGrow
        mark = ByteOrderMark(head.span, in: head.indices)
        let name = mark?.encoding.name ?? options.encoding ?? TextEncoding.utf8.name
        guard let encoding = TextEncoding(named: name), var decoder = TextDecoder(encoding) else {
            throw UnreadableFile(
                "cannot be read: unknown encoding \(name) (`iconv -l` lists the known ones)")
        }
        if mark == nil { try Self.check(head, as: name, &decoder) }
        self.encoding = encoding
        self.decoder = decoder
    }

    /// Refuses a file without a mark that would be valid in the encoding, but garbled.
    private static func check(
        _ head: [UInt8], as name: String, _ decoder: inout TextDecoder
    ) throws(UnreadableFile) {
        let text = decoder.decode(whole: head)
        guard text.count(where: { $0 == 0 }) * 100 <= text.count else {
            throw UnreadableFile(
                "is not a text file in \(name): it has zero bytes. For UTF-16 without a byte order "
                    + "mark, use --encoding utf-16le or utf-16be; otherwise save it as CSV or JSON")
        }
        guard case .valid(let cutBytes) = validity(of: head, from: 0, mayGrow: true),
            head.dropLast(cutBytes).contains(where: { $0 >= 0x80 })
        else { return }
        let accent = String(decoding: decoder.decode(whole: Array("é".utf8)), as: UTF8.self)
        // An encoding with one byte for each character reads any UTF-8, as other characters.
        guard accent.unicodeScalars.count == 2 else { return }
        throw UnreadableFile(
            "is UTF-8 already: remove --encoding \(name), which would garble its text")
    }

    /// Appends the file's next bytes to `text`. Call `objectToInvalidText` before `text` is read.
    mutating func decode(_ bytes: [UInt8], isAtEnd: Bool, to text: inout TextWindow) {
        if objection == nil, Self.latin1Names.contains(encoding.name),
            bytes.contains(where: { $0 & 0xE0 == 0x80 })
        {
            objection =
                "has control characters that are €, dashes or quotes on Windows: use --encoding windows-1252"
        }
        let start = text.bytes.count
        text.bytes += cut
        cut = []
        decoder.decode(bytes, isAtEnd: isAtEnd, to: &text.bytes)
        text.isAtEnd = isAtEnd
        guard !isInvalid else { return }
        switch Self.validity(of: text.bytes, from: start, mayGrow: mayGrow || !isAtEnd) {
        case .valid(let cutBytes):
            guard !isAtEnd else { return }
            cut = text.bytes.suffix(cutBytes)
            text.bytes.removeLast(cutBytes)
        case .invalid(let offset): (isInvalid, invalidOffset) = (true, offset)
        }
    }

    /// If `decode` has just met the first invalid byte, sets the `objection` and returns its offset.
    /// It is a step of its own, since lines can be counted only once their ends are known.
    mutating func objectToInvalidText(in text: TextWindow) -> Int? {
        guard let offset = invalidOffset.take() else { return nil }
        objection =
            "is not \(encoding.name.uppercased()) in line \(text.line(at: offset)): \(advice)"
        return offset
    }

    private var advice: String {
        if mark != nil { return "correct that line" }
        return encoding == .utf8
            ? "name the file's encoding, such as --encoding windows-1252, or correct that line"
            : "give another --encoding, or correct that line"
    }

    private enum Validity {
        /// The text is valid, but for so many bytes at its end that may begin a character.
        case valid(cutBytes: Int)
        case invalid(offset: Int)
    }

    private static func validity(of text: [UInt8], from start: Int, mayGrow: Bool) -> Validity {
        guard let offset = UTF8Validation.firstDefect(text.span, in: start..<text.count) else {
            return .valid(cutBytes: 0)
        }
        let rest = text[offset...]
        let isCut = mayGrow && rest.count < 4 && rest.allSatisfy { $0 >= 0x80 }
        return isCut ? .valid(cutBytes: rest.count) : .invalid(offset: offset)
    }
}
