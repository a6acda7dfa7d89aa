package import Bytes
import Crypto

/// A witness's signature that a checkpoint extends all that it signed before (C2SP
/// tlog-cosignature).
package enum Cosignature {
    /// The type byte of a witness's key.
    package static let keyType: UInt8 = 4

    /// Whether `line` of an answer is a good signature of `witness` under a note.
    package static func isGood(_ line: String, of note: String, by witness: LogKey) -> Bool {
        let parts = line.split(separator: " ", omittingEmptySubsequences: false)
        guard parts.count == 3, parts[0] == "\u{2014}", parts[1] == witness.name,
            let signature = Base64.decode(String(parts[2])), signature.count == 4 + 8 + 64,
            Array(signature[..<4]) == witness.id, let gap = note.firstRange(of: "\n\n")
        else { return false }
        let time = signature[4..<12].reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        let message = "cosignature/v1\ntime \(time)\n\(note[..<gap.lowerBound])\n"
        return Ed25519.isSignature(
            Array(signature[12...]), of: Array(message.utf8), by: witness.publicKey)
    }

    /// The request to a witness, after its old size: the hashes that prove that the checkpoint of
    /// `note` continues its own (C2SP tlog-witness).
    package static func proof(_ path: [Digest], under note: String) -> String {
        let hashes = path.map { hash in
            var bytes: [UInt8] = []
            hash.append(to: &bytes)
            return Base64.encode(bytes) + "\n"
        }
        return "\(hashes.joined())\n\(note)"
    }
}
