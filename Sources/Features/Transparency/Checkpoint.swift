package import Bytes
import Crypto

/// The root of a tree at one size.
package struct TreeRoot: Equatable, Sendable {
    package static let encodedSize = 8 + Digest.byteCount

    /// Leaves.
    package let size: UInt64
    package let hash: Digest

    package init(size: UInt64, hash: Digest) {
        self.size = size
        self.hash = hash
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        size = try cursor.integer(bytes)
        hash = try Digest(&cursor, bytes)
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: size)
        hash.append(to: &bytes)
    }
}

/// A log's signed tree size and root (C2SP tlog-checkpoint).
package struct Checkpoint: Equatable, Sendable {
    /// Bytes of the longest note that is read, cosignatures of witnesses included.
    package static let longestNote = 64 * 1_024
    private static let dash = "\u{2014} "

    /// Which log it is of.
    package let origin: String
    package let root: TreeRoot

    package init(origin: String, root: TreeRoot) {
        self.origin = origin
        self.root = root
    }

    private var text: String {
        var hash: [UInt8] = []
        root.hash.append(to: &hash)
        return "\(origin)\n\(root.size)\n\(Base64.encode(hash))\n"
    }

    /// The note that the holder of the log's key publishes: the same bytes, whoever signs.
    package func signed(by signer: LogSigner) -> String {
        let lines = ([signer] + signer.former).map { signer in
            let signature = Ed25519.sign(Array(text.utf8), with: signer.secret)
            return "\(Self.dash)\(signer.key.name) \(Base64.encode(signer.key.id + signature))\n"
        }
        return "\(text)\n\(lines.joined())"
    }

    /// Why a note is not to be believed.
    package enum Defect: Error, Equatable, Sendable {
        case malformed
        /// Nobody signed it with the key that is trusted.
        case unsigned
        /// Somebody did who has not the key.
        case forged
        /// OpenSSL has no Ed25519 here, so nothing is known about the signature.
        case unverifiable
    }

    /// Reads a note, which must have a good signature by `key`.
    package init(note: String, signedBy key: LogKey) throws(Defect) {
        let lines = note.split(separator: "\n", omittingEmptySubsequences: false)
        guard note.utf8.count <= Self.longestNote, lines.last == "",
            let gap = lines.dropLast().lastIndex(of: ""), gap >= 3,
            let size = UInt64(lines[1]), "\(size)" == lines[1], !lines[0].isEmpty,
            let hash = Base64.decode(String(lines[2])), hash.count == Digest.byteCount
        else { throw .malformed }
        let text = lines[..<gap].joined(separator: "\n") + "\n"
        var isSigned = false
        for line in lines[(gap + 1)...].dropLast() {
            let parts = line.split(separator: " ", omittingEmptySubsequences: false)
            guard parts.count == 3, parts[0] + " " == Self.dash,
                let signature = Base64.decode(String(parts[2])), signature.count > 4
            else { throw .malformed }
            guard parts[1] == key.name, Array(signature[..<4]) == key.id else { continue }
            guard Ed25519.isAvailable else { throw .unverifiable }
            guard
                Ed25519.isSignature(
                    Array(signature[4...]), of: Array(text.utf8), by: key.publicKey)
            else { throw .forged }
            isSigned = true
        }
        guard isSigned else { throw .unsigned }
        self.init(
            origin: String(lines[0]), root: TreeRoot(size: size, hash: Digest(hash)))
    }
}
