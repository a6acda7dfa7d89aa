private import COpenSSL

/// MD5 (RFC 1321), for protocols that use it to detect accidental damage. It proves nothing.
package enum MD5 {
    /// The 16 bytes of the digest; nil where OpenSSL refuses the algorithm, as in FIPS mode.
    package static func hash(_ bytes: [UInt8]) -> [UInt8]? {
        var digest = [UInt8](repeating: 0, count: 16)
        guard unsafe EVP_Digest(bytes, bytes.count, &digest, nil, EVP_md5(), nil) == 1 else {
            ERR_clear_error()
            return nil
        }
        return digest
    }
}
