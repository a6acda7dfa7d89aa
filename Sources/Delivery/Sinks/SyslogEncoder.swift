import Bytes
import JSON
import Records

/// Syslog messages (RFC 5424), each behind its length (RFC 6587 section 3.4.1, RFC 5425): notes hold line breaks.
///
/// The message is the row. It has no structured data: names in that need an enterprise number of IANA's.
enum SyslogEncoder {
    /// Bytes that receivers should take (RFC 5425 section 4.3.1); rsyslog cuts longer ones. Notes that do not fit are
    /// left out, and `notes_cut` says so.
    static let messageBytes = 8_192
    /// Of a host's name (RFC 5424 section 6).
    private static let hostBytes = 255

    static func messages(
        _ rows: Span<UInt8>, _ lines: [Range<Int>], _ facts: inout EventFacts
    ) -> [UInt8] {
        var output: [UInt8] = []
        for line in lines {
            facts.read(line, of: rows)
            // Facility 13, log audit, and severity 6.
            var message = Array("<110>1 \(facts.text("recorded_at", rows) ?? "-") ".utf8)
            message += host(facts.text("host_name", rows) ?? "")
            message += Array(" daybook - event - ".utf8)
            let length = message.count + line.count
            if length > messageBytes, facts.raw("notes", rows) != nil {
                message += facts.withoutNotes(rows.extracting(line)).dropLast(2)
                message += Array(",\"notes_cut\":true}".utf8)
            } else {
                message.append(rows.extracting(line))
            }
            output += Array("\(message.count) ".utf8)
            output += message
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
}
