private import COpenSSL

/// Signatures with keys of Ed25519 (RFC 8032), by OpenSSL.
package enum Ed25519 {
    /// Bytes of a secret key, and of a public one.
    package static let keyByteCount = 32
    package static let signatureByteCount = 64

    /// False where OpenSSL refuses it, as in FIPS mode on some systems. Keys are made and used only
    /// where it is true.
    package static let isAvailable: Bool = {
        let secret = [UInt8](repeating: 1, count: keyByteCount)
        defer { ERR_clear_error() }
        return privateKey(secret).flatMap { signature(of: [0], with: $0) } != nil
    }()

    /// The public key that belongs to a secret one.
    package static func publicKey(of secret: [UInt8]) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: keyByteCount)
        var count = bytes.count
        let key = key(secret)
        let code = withExtendedLifetime(key) {
            unsafe EVP_PKEY_get_raw_public_key(key.pointer, &bytes, &count)
        }
        precondition(code == 1 && count == keyByteCount, "EVP_PKEY_get_raw_public_key failed")
        return bytes
    }

    package static func sign(_ message: [UInt8], with secret: [UInt8]) -> [UInt8] {
        guard let signature = signature(of: message, with: key(secret)) else {
            preconditionFailure("EVP_DigestSign failed")
        }
        return signature
    }

    private static func signature(of message: [UInt8], with key: OwnedKey) -> [UInt8]? {
        var signature = [UInt8](repeating: 0, count: signatureByteCount)
        var count = signature.count
        let context = DigestContext()
        let code = withExtendedLifetime((context, key)) {
            guard unsafe EVP_DigestSignInit(context.pointer, nil, nil, nil, key.pointer) == 1 else {
                return Int32(0)
            }
            return unsafe EVP_DigestSign(
                context.pointer, &signature, &count, message, message.count)
        }
        return code == 1 && count == signatureByteCount ? signature : nil
    }

    /// Whether whoever has the secret key of `publicKey` signed the message.
    package static func isSignature(
        _ signature: [UInt8], of message: [UInt8], by publicKey: [UInt8]
    ) -> Bool {
        guard signature.count == signatureByteCount, publicKey.count == keyByteCount,
            let key = unsafe OwnedKey(
                EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, nil, publicKey, publicKey.count))
        else { return false }
        let context = DigestContext()
        let code = withExtendedLifetime((context, key)) {
            guard unsafe EVP_DigestVerifyInit(context.pointer, nil, nil, nil, key.pointer) == 1
            else { return Int32(0) }
            return unsafe EVP_DigestVerify(
                context.pointer, signature, signature.count, message, message.count)
        }
        // A signature that does not fit leaves a line in OpenSSL's queue of errors.
        if code != 1 { ERR_clear_error() }
        return code == 1
    }

    private static func key(_ secret: [UInt8]) -> OwnedKey {
        precondition(secret.count == keyByteCount, "a secret key of \(secret.count) bytes")
        guard let key = privateKey(secret) else {
            preconditionFailure("OpenSSL has no Ed25519, or no memory")
        }
        return key
    }

    private static func privateKey(_ secret: [UInt8]) -> OwnedKey? {
        unsafe OwnedKey(EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, nil, secret, secret.count))
    }
}

/// A context of OpenSSL's for one signature.
@safe private final class DigestContext {
    let pointer: OpaquePointer

    init() {
        guard let context = unsafe EVP_MD_CTX_new() else { preconditionFailure("no memory") }
        unsafe pointer = context
    }

    deinit { unsafe EVP_MD_CTX_free(pointer) }
}
