import Bytes
import JSON
import Records

/// Syslog messages (RFC 5424), each after its length or followed by a line feed (RFC 6587 section
/// 3.4). Rows have no line breaks, so both framings carry the same message.
///
/// The message is the row. It has no structured data: names in that need an enterprise number of IANA's.
enum SyslogEncoder {
    /// Bytes of a syslog message: rsyslog splits those over 8,096 by default. A longer one loses its notes,
    /// then its longest fields, and says so in `notes_cut` and `members_cut`.
    static let messageBytes: Int = 8_000
    /// The maximum length of a host's name (RFC 5424 section 6).
    private static let hostBytes: Int = 255

    static func messages(
        _ rows: Span<UInt8>, _ lines: [Range<Int>], _ facts: inout EventFacts,
        endWithNewline: Bool
    ) -> [UInt8] {
        var output: [UInt8] = []
        for line in lines {
            facts.read(line, of: rows)
            // Facility 13, log audit, and severity 6.
            var message: [UInt8] = Array("<110>1 \(facts.text("recorded_at", rows) ?? "-") ".utf8)
            message += host(facts.text("host_name", rows) ?? "")
            message += " daybook - event - ".utf8
            let room: Int = messageBytes - message.count
            if line.count > room {
                message += shortened(rows.extracting(line), toBytes: room)
            } else {
                message.append(rows.extracting(line))
            }
            if !endWithNewline { output += "\(message.count) ".utf8 }
            output += message
            if endWithNewline { output.append(0x0A) }
        }
        return output
    }

    /// Printable ASCII without spaces, or a hyphen.
    private static func host(_ name: String) -> [UInt8] {
        let isGood =
            (1...hostBytes).contains(name.utf8.count)
            && name.utf8.allSatisfy { (0x21...0x7E).contains($0) }
        return isGood ? Array(name.utf8) : [UInt8(ascii: "-")]
    }

    private struct Member {
        /// With its quotes.
        let name: [UInt8]
        /// From the name to the end of the value.
        let text: [UInt8]
    }

    /// The row without as many members as it takes. What is no JSON object is returned as it is.
    private static func shortened(_ row: Span<UInt8>, toBytes limit: Int) -> [UInt8] {
        guard var kept = members(of: row) else { return row.copy(0..<row.count) }
        var marks: [[UInt8]] = []
        if let notes = kept.firstIndex(where: { $0.name.elementsEqual("\"notes\"".utf8) }) {
            kept.remove(at: notes)
            marks.append(Array("\"notes_cut\":true".utf8))
        }
        var cut: [[UInt8]] = []
        while true {
            var parts: [[UInt8]] = kept.map(\.text) + marks
            if !cut.isEmpty { parts.append(list("\"members_cut\":[", cut, "]")) }
            let object: [UInt8] = list("{", parts, "}")
            guard object.count > limit,
                let longest = kept.indices.max(by: { kept[$0].text.count < kept[$1].text.count })
            else { return object }
            cut.append(kept.remove(at: longest).name)
        }
    }

    private static func members(of row: Span<UInt8>) -> [Member]? {
        var document = JSONDocument()
        guard (try? document.parse(row)) != nil, document.kind(document.root) == .object else {
            return nil
        }
        var members: [Member] = []
        var next: Int? = document.firstChild(of: document.root)
        while let node = next {
            let name: Range<Int> = document[node].range
            let end: Int = document[document.value(of: node)].range.upperBound
            members.append(Member(name: row.copy(name), text: row.copy(name.lowerBound..<end)))
            next = document.nextName(after: node, in: document.root)
        }
        return members
    }

    private static func list(_ start: String, _ parts: [[UInt8]], _ end: String) -> [UInt8] {
        var output: [UInt8] = Array(start.utf8)
        output += parts.joined(separator: [UInt8(ascii: ",")])
        output += end.utf8
        return output
    }
}
