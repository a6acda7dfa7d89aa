import Bytes
import Records

/// Turns what people paste for ntfy and PagerDuty into the lines that `SinkSecret` reads. No error
/// quotes them.
enum PastedSecret {
    private static let pagerDutyServer: String = "https://events.pagerduty.com"
    private static let pagerDutyPath: String = "/v2/enqueue"
    private static let routingKeyBytes: Int = 32
    private static let topicBytes: ClosedRange<Int> = 1...64

    /// `lines` are trimmed, and none is empty.
    static func lines(_ lines: [String], of kind: Sink.Kind) throws(SinkSecret.Defect) -> [String] {
        if kind == .ntfy { return try ntfy(lines) }
        return kind == .pagerduty ? try pagerDuty(lines) : lines
    }

    // MARK: PagerDuty

    /// The URL, then the routing key. Any other line is refused: with a mistyped URL, the key must
    /// not go to the default one.
    private static func pagerDuty(_ lines: [String]) throws(SinkSecret.Defect) -> [String] {
        let keys: [String] = lines.filter {
            $0.utf8.count == routingKeyBytes && $0.utf8.allSatisfy(isAlphanumeric)
        }
        let others = lines.filter { !keys.contains($0) }
        guard keys.count == 1, others.count <= 1,
            let url = try? ServiceAddress(others.first ?? pagerDutyServer)
        else {
            throw SinkSecret.Defect(
                description:
                    "PagerDuty needs an integration key of \(routingKeyBytes) letters and digits; "
                    + "a second line may be the URL of its Events API")
        }
        let hasPath = url.target.utf8.count > 1
        return [
            hasPath ? url.description : "\(url.scheme)://\(url.named)\(pagerDutyPath)", keys[0],
        ]
    }

    // MARK: ntfy

    /// The topic's URL, then headers. A token or `USER:PASSWORD`, in the URL or on a line of its own,
    /// becomes a header.
    private static func ntfy(_ lines: [String]) throws(SinkSecret.Defect) -> [String] {
        let (url, user) = splitUser(from: lines.first ?? "")
        guard let address = try? ServiceAddress(url) else {
            throw SinkSecret.Defect(
                description: "ntfy needs the topic's whole URL, such as https://ntfy.sh/TOPIC")
        }
        guard endsWithTopic(address.target) else {
            throw SinkSecret.Defect(
                description:
                    "ntfy needs a URL that ends with a topic of up to \(topicBytes.upperBound) "
                    + "letters, digits, hyphens and underscores")
        }
        var headers: [String] = []
        if let user { headers.append(try authorization(user)) }
        for line in lines.dropFirst() {
            let isHeader =
                line.drop { $0 != ":" }.hasPrefix(": ")
                || NtfyEncoder.priority(in: line[...], separator: ":") != nil
            headers.append(isHeader ? line : try authorization(line))
        }
        guard headers.count(where: { $0.lowercased().hasPrefix("authorization:") }) <= 1 else {
            throw SinkSecret.Defect(description: "ntfy takes one token or password, not several")
        }
        return [url] + headers
    }

    /// `user`: what stood before the host's `@`, decoded.
    private static func splitUser(from url: String) -> (url: String, user: String?) {
        guard let start = url.firstRange(of: "://")?.upperBound,
            let end = url[start...].prefix(while: { $0 != "/" }).lastIndex(of: "@")
        else { return (url, nil) }
        let written = Array(url[start..<end].utf8)
        return (
            String(url[..<start]) + url[end...].dropFirst(),
            String(decoding: PercentEncoding.decode(written) ?? written, as: UTF8.self)
        )
    }

    private static func endsWithTopic(_ target: String) -> Bool {
        let topic = target.prefix { $0 != "?" }.utf8.reversed().prefix { $0 != UInt8(ascii: "/") }
        return topicBytes.contains(topic.count)
            && topic.allSatisfy { isAlphanumeric($0) || "-_".utf8.contains($0) }
    }

    private static func authorization(_ credential: String) throws(SinkSecret.Defect) -> String {
        if credential.hasPrefix("tk_"), !credential.contains(":") {
            return "Authorization: Bearer \(credential)"
        }
        // A second URL would pass for a user and a password.
        let password = credential.drop { $0 != ":" }.dropFirst()
        guard !password.isEmpty, !password.hasPrefix("//") else {
            throw SinkSecret.Defect(
                description:
                    "besides its URL, ntfy takes a token (tk_…), USER:PASSWORD, and headers such as "
                    + "Name: value")
        }
        return "Authorization: Basic \(Base64.encode(Array(credential.utf8)))"
    }

    private static func isAlphanumeric(_ byte: UInt8) -> Bool {
        (0x61...0x7A).contains(byte | 0x20) || (0x30...0x39).contains(byte)
    }
}
