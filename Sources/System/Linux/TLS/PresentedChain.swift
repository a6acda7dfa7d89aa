internal import COpenSSL

/// The certificates that a server has sent, whether or not anybody trusts them.
package struct PresentedChain: Sendable {
    package let leaf: TLSCertificate
    /// Whether the first certificate is for the name that was asked for.
    package let coversName: Bool
    /// The common name of the authority at which the chain ends.
    package let authority: String
    /// The identifier of that authority's key; empty if the chain does not have it.
    package let authorityKeyID: [UInt8]
    /// One entry for each given context: whether its authorities vouch for the chain, apart from dates.
    package let isTrusted: [Bool]

    init?(_ chain: OpaquePointer, name: String, trusts: [TLSContext]) {
        defer { ERR_clear_error() }
        let count = unsafe OPENSSL_sk_num(chain)
        guard let first = unsafe OpaquePointer(OPENSSL_sk_value(chain, 0)) else { return nil }
        leaf = unsafe TLSCertificate(first, file: "")
        coversName =
            unsafe X509_check_ip_asc(first, name, 0) == 1
            || X509_check_host(first, name, 0, 0, nil) == 1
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
}
