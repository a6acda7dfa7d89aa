import CommandLine
import Crypto
import Tar

// Invariants:
// - every name is a relative path without `.` or `..`, so no bundle chooses where its files go
// - a sealed bundle opens only under the object's key for which it was sealed

/// A host's keys and settings, as files by name. docs/reference/backups.md describes the format.
package struct KeyBundle: Equatable, Sendable {
    package static let authorityKey: String = "tls/ca.key"
    package static let authority: String = "tls/ca.pem"
    package static let targetKey: String = StoredFile.targetKeyName
    /// The folder with the files of /etc/daybook.
    package static let settingsPrefix: String = "etc/"
    /// The flags and variables of a `serve` that makes its own backups, a line each.
    package static let variables: String = "variables"
    /// Why files were left out, a line each.
    package static let omissions: String = "omissions"
    /// Bytes of all keys and settings in a bucket. A larger bundle is neither written nor read.
    static let byteLimit: Int = 16 << 20

    private static let header: [UInt8] = .init("daybook-keys-1\n".utf8)
    private static let saltBytes: Int = 16

    enum Defect: Error { case damaged, newer, otherSecret }

    package var files: [String: [UInt8]] = [:]

    /// `PlainTar` reads no name with a space or a control character.
    static func isName(_ name: String) -> Bool {
        name.utf8.count <= TarWriter.nameBytes && name.utf8.allSatisfy { $0 > 0x20 }
            && name.utf8.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
                .allSatisfy { !["", ".", ".."].contains(String(decoding: $0, as: UTF8.self)) }
    }

    /// The header, a salt, the encrypted tar of the files, and the SHA-256 of all that.
    func sealed(under secret: KeySecret, as object: String) throws(CommandFailure) -> [UInt8] {
        let writer = TarWriter(modifiedSeconds: 0)
        var tar: [UInt8] = []
        for (name, bytes) in files.sorted(by: { $0.key < $1.key }) {
            writer.append(bytes, named: name, mode: 0o600, to: &tar)
        }
        let salt = RandomBytes.make(count: Self.saltBytes)
        let encrypted = try Self.key(secret, salt).encrypt(
            tar + TarWriter.end, label: Array(object.utf8),
            nonce: RandomBytes.make(count: SecretKey.nonceByteCount))
        let body = Self.header + salt + encrypted
        guard body.count + SHA256.digestSize <= Self.byteLimit else {
            throw CommandFailure(.local, "they have more than \(Self.byteLimit >> 20) MiB")
        }
        return body + SHA256().hash(body)
    }

    /// The salt and the ciphertext. The digest tells damage from a wrong secret, and needs no secret.
    static func parts(of sealed: [UInt8]) throws(Defect) -> (salt: [UInt8], encrypted: [UInt8]) {
        let body = Array(sealed.dropLast(SHA256.digestSize))
        guard sealed.suffix(SHA256.digestSize).elementsEqual(SHA256().hash(body)) else {
            throw .damaged
        }
        guard body.starts(with: header) else { throw .newer }
        let rest = body.dropFirst(header.count)
        return (Array(rest.prefix(saltBytes)), Array(rest.dropFirst(saltBytes)))
    }

    /// Throws a `Defect` unless one of `secrets` opens the bytes.
    static func open(_ sealed: [UInt8], as object: String, with secrets: [KeySecret]) throws
        -> KeyBundle
    {
        let (salt, encrypted) = try parts(of: sealed)
        for secret in secrets {
            guard let tar = try key(secret, salt).decrypt(encrypted, label: Array(object.utf8))
            else { continue }
            guard let files = PlainTar.files(in: tar), files.keys.allSatisfy(isName) else {
                throw Defect.damaged
            }
            return KeyBundle(files: files)
        }
        throw Defect.otherSecret
    }

    /// Takes 32 MiB, and about a quarter of a second.
    private static func key(_ secret: KeySecret, _ salt: [UInt8]) throws(CommandFailure)
        -> SecretKey
    {
        let text = Array(secret.text.utf8)
        guard let hardened = Scrypt.hash(text, salt: salt, logN: 15, r: 8, p: 3, byteCount: 32)
        else { throw CommandFailure(.local, "OpenSSL refuses scrypt, or lacks the memory for it") }
        return SecretKey(for: "daybook saved keys", from: hardened)
    }
}
