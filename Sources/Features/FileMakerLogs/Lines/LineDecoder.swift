import Bytes

/// Turns the lines of one log file into UTF-8.
///
/// 1. A byte order mark of UTF-16 or UTF-32 names the encoding of the whole file. UTF-16 without a
///    mark needs `--encoding`.
/// 2. Other files are UTF-8, and `--encoding` names the encoding of their lines that are not. It
///    leaves valid lines alone: ids derive from names, so the flag that one damaged line calls for
///    must not rename the runs of all others.
/// 3. A line without an encoding is invalid, and the collector stops before it if it may be about a
///    run. What is no character in a known encoding becomes U+FFFD, in every release: ids depend on it.
struct LineDecoder {
    /// The encoding in which line ends are looked for.
    let encoding: TextEncoding
    private var decoder: TextDecoder?

    /// `head`: the file's first bytes.
    init(_ file: LogFile, head: [UInt8]) throws(UndecodableLog) {
        let marked = ByteOrderMark(head.span, in: head.indices)?.encoding
        let stated = file.statedEncoding
        if marked == nil, let needed = Self.unmarkedUTF16(head) {
            guard stated == needed else {
                throw UndecodableLog(
                    problem: "\(file.name) is UTF-16 without a byte order mark",
                    advice: "use --encoding \(needed.name)")
            }
            encoding = needed
        } else {
            encoding = marked ?? .utf8
        }
        guard let source = encoding != .utf8 ? encoding : stated,
            source.unitBytes == encoding.unitBytes
        else { return }
        decoder = TextDecoder(source)
    }

    /// nil if the line is UTF-8 as it is. The text of an invalid line still shows its time.
    mutating func decode(_ bytes: [UInt8], _ range: Range<Int>) -> (text: [UInt8], isValid: Bool)? {
        let isWide = encoding != .utf8
        guard isWide || UTF8Validation.firstDefect(bytes.span, in: range) != nil else { return nil }
        var line = bytes[range]
        if !isWide {
            // The mark of UTF-8 is no text of another encoding.
            line = line.drop { $0 <= 0x20 }
            let mark = ByteOrderMark(bytes.span, in: line.startIndex..<line.endIndex)
            if let mark, mark == .utf8 { line = line.dropFirst(mark.byteCount) }
        }
        let text = decoder?.decode(whole: Array(line)) ?? Array(line)
        return (Array(String(decoding: text, as: UTF8.self).utf8), decoder != nil)
    }

    /// Zero bytes are valid UTF-8, but a log begins with ASCII, so alternating ones are UTF-16.
    private static func unmarkedUTF16(_ head: [UInt8]) -> TextEncoding? {
        switch head.prefix(4).map({ $0 == 0 }) {
        case [false, true, false, true]: .utf16LittleEndian
        case [true, false, true, false]: .utf16BigEndian
        default: nil
        }
    }
}

/// A log has text that needs `--encoding`, or another value of it. The read has changed nothing.
package struct UndecodableLog: Error, Equatable, Sendable {
    package var problem: String
    package let advice: String
}

extension UndecodableLog {
    init(line: Int, of file: LogFile) {
        problem =
            "\(file.name) is not UTF-8 in line \(line)"
            + (file.statedEncoding.map { ", and --encoding \($0.name) does not fit it" } ?? "")
        advice = "name that line's encoding, such as --encoding windows-1252"
    }
}
