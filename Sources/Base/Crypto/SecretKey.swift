import Bytes
private import COpenSSL

/// A key for AES-256-GCM (NIST SP 800-38D), with nonces of 96 bits and tags of 128.
package struct SecretKey: Equatable, Sendable {
    package static let nonceByteCount: Int = 12
    package static let tagByteCount: Int = 16
    private static let byteCount: Int = 32
    private static let prefix: String = "daybook-target-key-1:"

    private let bytes: [UInt8]
    /// Tells keys apart, and reveals nothing of them.
    package let id: UInt64

    private init(_ bytes: [UInt8]) {
        self.bytes = bytes
        let digest = SHA256().hash(Array(Self.prefix.utf8) + bytes)
        id = digest.prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }

    package static func random() -> SecretKey { SecretKey(RandomBytes.make(count: byteCount)) }

    /// Derives a key for one purpose from another random secret.
    package init(for purpose: String, from secret: [UInt8]) {
        self.init(SHA256().hash(Array("\(purpose)\n".utf8) + secret))
    }

    /// Reads what `file` writes. White space does not count.
    package init?(file: [UInt8]) {
        let text = String(decoding: file, as: UTF8.self).filter { !$0.isWhitespace }
        guard text.hasPrefix(Self.prefix),
            let bytes = Hex.decode(String(text.dropFirst(Self.prefix.count))),
            bytes.count == Self.byteCount
        else { return nil }
        self.init(bytes)
    }

    package var file: [UInt8] { Array("\(Self.prefix)\(Hex.encode(bytes))\n".utf8) }

    /// The nonce, the ciphertext and the tag. `nonce` must be random. `label` is not stored, and
    /// `decrypt` needs the same one.
    package func encrypt(_ plain: [UInt8], label: [UInt8], nonce: [UInt8]) -> [UInt8] {
        var tag = [UInt8](repeating: 0, count: Self.tagByteCount)
        guard let text = transform(plain, label, nonce, tag: &tag, encrypts: true) else {
            preconditionFailure("AES-256-GCM failed")
        }
        return nonce + text + tag
    }

    /// nil unless `encrypt` made exactly these bytes with this key and label.
    package func decrypt(_ sealed: [UInt8], label: [UInt8]) -> [UInt8]? {
        guard sealed.count >= Self.nonceByteCount + Self.tagByteCount else { return nil }
        var tag = Array(sealed.suffix(Self.tagByteCount))
        let text = Array(sealed.dropFirst(Self.nonceByteCount).dropLast(Self.tagByteCount))
        let nonce = Array(sealed.prefix(Self.nonceByteCount))
        return transform(text, label, nonce, tag: &tag, encrypts: false)
    }

    private func transform(
        _ input: [UInt8], _ label: [UInt8], _ nonce: [UInt8], tag: inout [UInt8], encrypts: Bool
    ) -> [UInt8]? {
        precondition(nonce.count == Self.nonceByteCount, "a nonce of \(nonce.count) bytes")
        guard let context = unsafe EVP_CIPHER_CTX_new() else { return nil }
        defer { unsafe EVP_CIPHER_CTX_free(context) }
        var output = [UInt8](repeating: 0, count: input.count + Self.tagByteCount)
        var rest = [UInt8](repeating: 0, count: Self.tagByteCount)
        var written: CInt = 0
        let (direction, tagCount) = (CInt(encrypts ? 1 : 0), CInt(Self.tagByteCount))
        guard
            unsafe EVP_CipherInit_ex(context, EVP_aes_256_gcm(), nil, bytes, nonce, direction) == 1,
            unsafe EVP_CipherUpdate(context, nil, &written, label, CInt(label.count)) == 1,
            unsafe EVP_CipherUpdate(context, &output, &written, input, CInt(input.count)) == 1
        else { return nil }
        if !encrypts,
            unsafe EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, tagCount, &tag) != 1
        {
            return nil
        }
        guard unsafe EVP_CipherFinal_ex(context, &rest, &written) == 1 else { return nil }
        if encrypts, unsafe EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, tagCount, &tag) != 1
        {
            return nil
        }
        return Array(output.prefix(input.count))
    }
}
