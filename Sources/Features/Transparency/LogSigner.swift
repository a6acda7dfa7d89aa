import Bytes
import Crypto

/// The secret key of a log, with the log's name.
package struct LogSigner: Equatable, Sendable {
    private static let head = "PRIVATE+KEY"

    package let key: LogKey
    let secret: [UInt8]
    /// Keys that sign too, for those who do not know the new one yet.
    private(set) var former: [LogSigner] = []

    package init(name: String, secret: [UInt8]) {
        key = LogKey(name: name, publicKey: Ed25519.publicKey(of: secret))
        self.secret = secret
    }

    /// Reads a file of keys, the newest first, which all have the log's name; nil when it is something else.
    package init?(file: String) {
        let signers = file.split(separator: "\n").map { LogSigner(String($0)) }
        let known = signers.compactMap(\.self)
        guard let first = known.first, known.count == signers.count,
            known.allSatisfy({ $0.key.name == first.key.name })
        else { return nil }
        self = first
        former = Array(known.dropFirst())
    }

    /// Reads a line that `text` made, or Go's `note` package; nil when it is none.
    package init?(_ text: String) {
        let parts = text.split(separator: "+", maxSplits: 4, omittingEmptySubsequences: false)
        guard parts.count == 5, parts[0] + "+" + parts[1] == Self.head,
            let id = Hex.decode(String(parts[3])), let key = Base64.decode(String(parts[4])),
            key.count == 1 + Ed25519.keyByteCount, key[0] == LogKey.type
        else { return nil }
        self.init(name: String(parts[2]), secret: Array(key[1...]))
        guard self.key.id == id else { return nil }
    }

    /// The private key as text. Store it only in a file that nobody else can read.
    package var text: String {
        "\(Self.head)+\(key.name)+\(Hex.encode(key.id))+\(Base64.encode([LogKey.type] + secret))"
    }
}
