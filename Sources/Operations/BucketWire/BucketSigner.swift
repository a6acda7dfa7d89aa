import Bytes
import Crypto
package import Records

/// A request to S3 before it is signed.
package struct BucketRequest: Sendable {
    package let method: String
    /// The object's key below the prefix; nil for a request about the bucket.
    package let key: String?
    package var query: [String: String] = [:]
    /// Headers by their names in lower case. All of them are signed.
    package var headers: [String: String] = [:]
    package var body: [UInt8] = []

    package init(_ method: String, key: String? = nil, query: [String: String] = [:]) {
        self.method = method
        self.key = key
        self.query = query
    }
}

/// Signs requests with AWS Signature Version 4. Printing it shows no credential.
package struct BucketSigner: Sendable, CustomStringConvertible {
    private static let algorithm: String = "AWS4-HMAC-SHA256"
    /// Characters of a service's text that a message quotes; the rest is left out.
    private static let quoteLimit: Int = 300

    private let keyID: String
    private let secret: String
    private let sessionToken: String?

    /// `variable` gives the value of an environment variable, and nil for an empty one.
    package init(variable: (String) -> String?) throws(BucketSettingError) {
        let names = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"]
        for name in names where variable(name)?.utf8.contains(where: { $0 < 0x20 }) == true {
            throw BucketSettingError(description: "\(name) has a line end or a control character")
        }
        guard let keyID = variable(names[0]), let secret = variable(names[1]) else {
            throw BucketSettingError(
                description: "a bucket needs credentials: set \(names[0]) and \(names[1])")
        }
        self.keyID = keyID
        self.secret = secret
        sessionToken = variable(names[2])
    }

    package var description: String { "(credentials)" }

    /// The path with its query, and the lines of the headers, as they must be sent.
    package func sign(
        _ request: BucketRequest, to address: BucketAddress, now: Timestamp
    ) -> (target: String, headers: [String]) {
        let hash = SHA256()
        let time = RFC3339.text(now).prefix(19).filter { $0 != "-" && $0 != ":" } + "Z"
        let bodyDigest = Hex.encode(hash.hash(request.body))
        var headers = request.headers
        headers["host"] = address.authority
        headers["x-amz-content-sha256"] = bodyDigest
        headers["x-amz-date"] = String(time)
        headers["x-amz-security-token"] = sessionToken
        let fields = headers.sorted { $0.key < $1.key }
        let names = fields.map(\.key).joined(separator: ";")
        let path = address.path(of: request.key)
        let query = request.query.sorted { $0.key < $1.key }
            .map { "\($0.key)=\(PercentEncoding.encode($0.value))" }.joined(separator: "&")
        let lines = fields.map { "\($0.key):\($0.value)\n" }.joined()
        let canonical = "\(request.method)\n\(path)\n\(query)\n\(lines)\n\(names)\n\(bodyDigest)"
        let scopeParts = [String(time.prefix(8)), address.region, "s3", "aws4_request"]
        let scope = scopeParts.joined(separator: "/")
        let digest = Hex.encode(hash.hash(Array(canonical.utf8)))
        // Each code is the key of the next, and the last one is the signature.
        var code = Array("AWS4\(secret)".utf8)
        for text in scopeParts + ["\(Self.algorithm)\n\(time)\n\(scope)\n\(digest)"] {
            let bytes = Array(text.utf8)
            let next = MessageCode(key: code, hash: hash).code(of: bytes.span, in: 0..<bytes.count)
            code = []
            next.append(to: &code)
        }
        let authorization =
            "authorization: \(Self.algorithm) Credential=\(keyID)/\(scope), "
            + "SignedHeaders=\(names), Signature=\(Hex.encode(code))"
        return (
            query.isEmpty ? path : "\(path)?\(query)",
            fields.map { "\($0.key): \($0.value)" } + [authorization]
        )
    }

    /// A service's `text` as a message may quote it: short, printable, and without a credential
    /// that the service has echoed.
    package func quote(_ text: String) -> String {
        let hidden = [sessionToken, secret, keyID].compactMap(\.self)
            .reduce(text) { $0.replacing($1, with: "...") }
        let bytes = hidden.utf8.prefix(Self.quoteLimit).map {
            (0x20..<0x7F).contains($0) ? $0 : 0x3F
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
