package import Bytes
package import Crypto

/// A secret in the directory. Only gateways have its key, and it opens only under its own label.
///
/// Compactions treat its nonce as a user's id, so the rounds that remove deleted users also remove
/// old ciphertexts.
package struct EncryptedSecret: Equatable, Sendable {
    /// Bytes of the longest secret.
    package static let textBytes: Int = 16 * 1_024

    package let keyID: UInt64
    /// The output of `SecretKey.encrypt`; empty once a compaction has removed it.
    private var bytes: [UInt8]

    /// `random`: at least `SecretKey.nonceByteCount` random bytes.
    package init(_ text: String, label: String, key: SecretKey, random: [UInt8]) {
        keyID = key.id
        let nonce = Array(random.prefix(SecretKey.nonceByteCount))
        bytes = key.encrypt(Array(text.utf8), label: Array(label.utf8), nonce: nonce)
    }

    /// nil with another key or label, or if the bytes were altered.
    package func text(label: String, key: SecretKey) -> String? {
        key.decrypt(bytes, label: Array(label.utf8)).map { String(decoding: $0, as: UTF8.self) }
    }

    /// The start of the nonce. Compactions treat the secret as the data of a user with this id: they
    /// remove it once the directory no longer has it. nil if it is removed.
    package var subject: UserID? {
        bytes.count < 8 ? nil : UserID(bytes.span.littleEndian(at: 0))
    }

    var redacted: EncryptedSecret {
        var copy = self
        copy.bytes = []
        return copy
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        keyID = try cursor.integer(bytes)
        let place = try cursor.counted(bytes)
        guard place.count <= SecretKey.nonceByteCount + Self.textBytes + SecretKey.tagByteCount
        else { throw ByteDefect(offset: place.lowerBound) }
        self.bytes = bytes.copy(place)
    }

    package func append(to output: inout [UInt8]) {
        output.append(littleEndian: keyID)
        output.append(counted: bytes)
    }
}
