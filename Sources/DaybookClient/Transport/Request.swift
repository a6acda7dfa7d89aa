/// An HTTP request. It is a POST if it has a body.
struct Request: Sendable {
    /// The encoded path and query.
    let target: String
    var headers: [String: String] = [:]
    var body: [UInt8]?
    /// The request fails after this long without a byte in either direction.
    var silenceLimit: Duration = .seconds(15)
    /// Whether the response may stay open for long, so that no other request should wait for it.
    var isLongLived: Bool = false

    /// Parameters that are nil are left out.
    init(
        _ path: [String], query: KeyValuePairs<String, String?> = [:], json: JSONValue? = nil
    ) {
        let parameters = query.compactMap { name, value in
            value.map { "\(name)=\(Self.encode($0))" }
        }
        target =
            path.map { "/" + Self.encode($0) }.joined()
            + (parameters.isEmpty ? "" : "?" + parameters.joined(separator: "&"))
        body = json?.bytes
        if json != nil { headers["Content-Type"] = "application/json" }
    }

    /// Shortens the silence limit to the timeout, because a post that can be spooled need not wait long.
    mutating func hurry(for timeout: Duration) {
        silenceLimit = min(silenceLimit, max(timeout, .seconds(2)))
    }

    /// Dots are encoded too, so that nobody resolves the name `..` as a path.
    private static func encode(_ text: String) -> String {
        text.utf8.map { byte in
            let character = Character(Unicode.Scalar(byte))
            let isPlain = character.isLetter || character.isNumber || "-_".contains(character)
            return byte < 0x80 && isPlain
                ? String(character)
                : "%" + String(byte, radix: 16, uppercase: true).zeroPadded(to: 2)
        }.joined()
    }
}
