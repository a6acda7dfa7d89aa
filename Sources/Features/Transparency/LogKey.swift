import Bytes
import Crypto

/// The public key by which others recognise a log's checkpoints (C2SP signed-note).
package struct LogKey: Equatable, Sendable, CustomStringConvertible {
    /// The type of Ed25519 signatures of a whole note.
    package static let type: UInt8 = 1

    /// Has neither space nor plus.
    package let name: String
    package let publicKey: [UInt8]
    private let type: UInt8

    package init(name: String, publicKey: [UInt8], type: UInt8 = LogKey.type) {
        self.name = name
        self.publicKey = publicKey
        self.type = type
    }

    /// Reads a line that `description` made, or another log; nil when it is none of this type.
    package init?(_ text: String, type: UInt8 = LogKey.type) {
        // Base64 has a plus, too.
        let parts = text.split(separator: "+", maxSplits: 2, omittingEmptySubsequences: false)
        guard parts.count == 3, !parts[0].isEmpty, !parts[0].contains(where: \.isWhitespace),
            let id = Hex.decode(String(parts[1])), let key = Base64.decode(String(parts[2])),
            key.count == 1 + Ed25519.keyByteCount, key[0] == type
        else { return nil }
        self.init(name: String(parts[0]), publicKey: Array(key[1...]), type: type)
        guard id == self.id else { return nil }
    }

    /// Four bytes that stand in front of its signatures.
    package var id: [UInt8] {
        let hashed = Array(name.utf8) + [0x0A, type] + publicKey
        return Array(SHA256().hash(hashed).prefix(4))
    }

    /// The public key in the text form that verifiers take.
    package var description: String {
        "\(name)+\(Hex.encode(id))+\(Base64.encode([type] + publicKey))"
    }
}
