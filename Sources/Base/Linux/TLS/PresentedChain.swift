internal import COpenSSL

/// The certificates that a server has sent, whether or not anybody trusts them.
package struct PresentedChain: Sendable {
    package let leaf: TLSCertificate
    /// Whether the first certificate is for the name that was asked for, as browsers judge that.
    package let coversName: Bool
    /// Why browsers refuse that certificate whatever its names, dates and authority, as a phrase.
    package let flaw: String?
    /// The common name of the authority at which the chain ends.
    package let authority: String
    /// The identifier of that authority's key; empty if the chain does not have it.
    package let authorityKeyID: [UInt8]
    /// One entry for each given context: whether its authorities vouch for the chain, apart from dates.
    package let isTrusted: [Bool]

    /// The result of `X509_check_ip_asc` for a DNS name.
    private static let notAnAddress: Int32 = -2
    /// The strength of RSA with 2,048 bits, and OpenSSL's security level 2.
    private static let leastSecurityBits: Int32 = 112

    init?(_ chain: OpaquePointer, name: String, trusts: [TLSContext]) {
        defer { ERR_clear_error() }
        let count = unsafe OPENSSL_sk_num(chain)
        guard let first = unsafe OpaquePointer(OPENSSL_sk_value(chain, 0)) else { return nil }
        leaf = unsafe TLSCertificate(first, file: "")
        // Browsers ignore the common name, and match an address only with an address.
        let flags = X509_CHECK_FLAG_NEVER_CHECK_SUBJECT | X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS
        let addressMatch = unsafe X509_check_ip_asc(first, name, 0)
        coversName =
            unsafe addressMatch == Self.notAnAddress
            ? X509_check_host(first, name, 0, UInt32(flags), nil) == 1 : addressMatch == 1
        flaw = unsafe Self.flaw(of: first)
        var top = unsafe first
        // The certificates may come in any order.
        for step in 0..<count * count {
            guard let next = unsafe OpaquePointer(OPENSSL_sk_value(chain, step % count)),
                unsafe X509_check_issued(next, top) == X509_V_OK
            else { continue }
            unsafe top = next
        }
        authority = unsafe TLSCertificate(top, file: "").issuer
        let id =
            unsafe X509_self_signed(top, 0) == 1
            ? X509_get0_subject_key_id(top) : X509_get0_authority_key_id(top)
        authorityKeyID = unsafe Array(
            UnsafeBufferPointer(start: id?.pointee.data, count: Int(id?.pointee.length ?? 0)))
        isTrusted = trusts.map { trust in
            guard let check = unsafe X509_STORE_CTX_new() else { return false }
            defer { unsafe X509_STORE_CTX_free(check) }
            let store = unsafe SSL_CTX_get_cert_store(trust.pointer)
            guard unsafe X509_STORE_CTX_init(check, store, first, chain) == 1 else { return false }
            unsafe X509_STORE_CTX_set_flags(
                check, UInt(X509_V_FLAG_NO_CHECK_TIME | X509_V_FLAG_PARTIAL_CHAIN))
            return unsafe X509_verify_cert(check) == 1
        }
    }

    private static func flaw(of certificate: OpaquePointer) -> String? {
        guard unsafe X509_check_purpose(certificate, X509_PURPOSE_SSL_SERVER, 0) == 1 else {
            return "its certificate's key usage does not allow server authentication (serverAuth)"
        }
        guard let key = unsafe X509_get0_pubkey(certificate),
            unsafe [EVP_PKEY_RSA, EVP_PKEY_EC].contains(EVP_PKEY_get_base_id(key)),
            unsafe EVP_PKEY_get_security_bits(key) >= leastSecurityBits
        else { return "its certificate needs an ECDSA key, or an RSA key of at least 2,048 bits" }
        var bits: Int32 = 0
        let isWeak =
            unsafe X509_get_signature_info(certificate, nil, nil, &bits, nil) == 1
            && bits < leastSecurityBits && X509_self_signed(certificate, 0) != 1
        return isWeak ? "its certificate is signed with a weak hash, such as SHA-1" : nil
    }
}
