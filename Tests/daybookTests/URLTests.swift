import Bytes
import Delivery
import HTTPWire
import Testing

@testable import CommandLine
@testable import daybook

/// The users of `URLParts` must accept what earlier releases accepted, with the same meaning:
/// addresses are in configuration files, saved logins and the log.
struct URLTests {
    private static let seeds: [UInt64] = [1, 2, 3]

    /// URLs of typical parts, of which half get random fragments inserted.
    private func texts(seed: UInt64) -> [String] {
        let choices: [[String]] = [
            ["http", "http", "https", "https", "HTTP", "tls", "smtp", "ftp", "", "://http"],
            ["://", "://", "://", "://", "://", ":/", ""],
            ["a", "a.example", "A_b", "10.0.0.1", "[::1]", "[fe80::1%eth0]", "::1", "[a", ""],
            ["", "", "", ":80", ":7400", ":0", ":65536", ":+1", ":", ":x"],
            ["", "", "", "", "/", "//", "/a/b", "?q=1", "/a?u=http://b"],
        ]
        let fragments: [String] = [
            ":", "/", "://", "[", "]", "?", "#", "@", "%", "\"", "\\", " ", "\r\n", "é", "\u{301}",
            "\u{600}",
        ]
        var random = RandomSource(seed: seed)
        var texts: [String] = []
        for _ in 0..<4_000 {
            var parts: [String] = choices.map { $0[random.below($0.count)] }
            while random.below(2) == 0 {
                let fragment: String = fragments[random.below(fragments.count)]
                parts.insert(fragment, at: random.below(parts.count + 1))
            }
            texts.append(parts.joined())
        }
        return texts
    }

    /// Compares a parser with its reference. Both give nil for a text that they refuse.
    private func compare(
        seed: UInt64, _ parse: (String) -> [String]?, with reference: (String) -> [String]?
    ) {
        var acceptedCount: Int = 0
        for text in texts(seed: seed) {
            let expected: [String]? = reference(text)
            #expect(parse(text) == expected, "\(text.debugDescription)")
            if expected != nil { acceptedCount += 1 }
        }
        #expect(acceptedCount > 50)
    }

    @Test(arguments: seeds) func `the parts of a URL join to its text`(seed: UInt64) {
        for text in texts(seed: seed) {
            guard let url = URLParts(text) else { continue }
            #expect("\(url.scheme)://\(url.authority)\(url.target)" == text)
        }
    }

    @Test(arguments: seeds) func `gateway URLs keep their meaning`(seed: UInt64) {
        func parse(_ text: String) -> [String]? {
            // Earlier releases refused every path.
            (try? Endpoint(text)).flatMap { $0.path.isEmpty ? [$0.url, $0.host] : nil }
        }
        compare(seed: seed, parse, with: Reference.gateway)
    }

    @Test(arguments: seeds) func `service addresses keep their meaning`(seed: UInt64) {
        func parse(_ text: String) -> [String]? {
            guard let url = try? ServiceAddress(text, [.https, .http, .tls]) else { return nil }
            return [url.scheme.rawValue, url.host, url.authority, url.named, url.target]
        }
        compare(seed: seed, parse, with: Reference.service)
    }

    @Test(arguments: seeds) func `allowed origins keep their meaning`(seed: UInt64) {
        func parse(_ text: String) -> [String]? { (try? AbuseFlags.origin(text)).map { [$0] } }
        compare(seed: seed, parse, with: Reference.origin)
    }
}

/// How earlier releases parsed each kind of URL.
private enum Reference {
    private static let lowercaseAndDigits: String = "abcdefghijklmnopqrstuvwxyz0123456789"

    static func gateway(_ text: String) -> [String]? {
        guard let separator = text.firstRange(of: "://") else { return nil }
        let scheme: String = text[..<separator.lowerBound].lowercased()
        var rest: Substring = text[separator.upperBound...]
        if rest.hasSuffix("/") { rest = rest.dropLast() }
        let allowed: String = lowercaseAndDigits + lowercaseAndDigits.uppercased() + "-._[]:%"
        guard scheme == "http" || scheme == "https", !rest.isEmpty,
            rest.utf8.allSatisfy({ allowed.utf8.contains($0) })
        else { return nil }
        let (authority, host, _) = split(String(rest), defaultPort: 7400)
        return ["\(scheme)://\(authority)", host]
    }

    static func service(_ text: String) -> [String]? {
        let ports: [(String, Int)] = [("https", 443), ("http", 80), ("tls", 6514)]
        guard let (scheme, defaultPort) = ports.first(where: { text.hasPrefix($0.0 + "://") })
        else { return nil }
        let rest: Substring = text.dropFirst(scheme.count + 3)
        let end: String.Index = rest.firstIndex { $0 == "/" || $0 == "?" } ?? rest.endIndex
        let named = String(rest[..<end])
        let (authority, host, port) = split(named, defaultPort: defaultPort)
        guard rest.utf8.allSatisfy({ (0x21...0x7E).contains($0) && !"#@\"\\".utf8.contains($0) }),
            !host.isEmpty, let port, port > 0, scheme != "tls" || end == rest.endIndex
        else { return nil }
        let target: String = (rest[end...].first == "?" ? "/" : "") + String(rest[end...])
        return [scheme, host, authority, named, target]
    }

    static func origin(_ text: String) -> [String]? {
        let parts: [Substring] = text.split(separator: "://", maxSplits: 1)
        let allowed: String = lowercaseAndDigits + ".-:[]"
        guard parts.count == 2, parts[0] == "https" || parts[0] == "http",
            parts[1].utf8.allSatisfy({ allowed.utf8.contains($0) })
        else { return nil }
        return [text]
    }

    private static func split(_ text: String, defaultPort: Int) -> (String, String, UInt16?) {
        let isBare: Bool = text.hasPrefix("[") ? text.hasSuffix("]") : !text.contains(":")
        let authority: String = isBare ? "\(text):\(defaultPort)" : text
        let colon: String.Index = authority.lastIndex(of: ":") ?? authority.endIndex
        let host: Substring = authority[..<colon].drop { $0 == "[" }.prefix { $0 != "]" }
        return (authority, String(host), UInt16(authority[colon...].dropFirst()))
    }
}
