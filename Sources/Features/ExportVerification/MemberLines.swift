import Bytes
import Transparency

/// The lines of an NDJSON member, one at a time.
struct MemberLines {
    private var bytes: [UInt8] = []
    private var offset: Int = 0

    init(_ bytes: [UInt8], of name: String) throws(ProofError) {
        guard !bytes.isEmpty else { throw ProofError("\(name) is empty") }
        guard bytes.last == 0x0A else { throw ProofError("the last line of \(name) is cut off") }
        self.bytes = bytes
    }

    /// The name of one of the numbered members, such as `events-00001.csv`.
    static func name(_ stem: String, _ number: Int, _ ending: String) -> String {
        let zeros = String(repeating: "0", count: max(0, 5 - "\(number)".count))
        return "\(stem)-\(zeros)\(number).\(ending)"
    }

    var isAtEnd: Bool { offset == bytes.count }

    func nextLine(startsWith text: String) -> Bool { bytes[offset...].starts(with: text.utf8) }

    /// The next line without its line feed; empty after the last one.
    mutating func next() -> [UInt8] {
        let end: Int = bytes.span.lineFeed(from: offset, end: bytes.count)
        defer { offset = min(end + 1, bytes.count) }
        return Array(bytes[offset..<end])
    }
}
