internal import COpenSSL
internal import Glibc

/// Why TLS cannot be set up; the text says which file, and what OpenSSL says of it.
package struct TLSFailure: Error, Equatable, Sendable, CustomStringConvertible {
    package let description: String

    init(_ what: String) {
        let reason = TLSFailure.lastReason()
        description = reason.isEmpty ? what : "\(what): \(reason)"
    }

    /// The oldest error that OpenSSL noted on this thread, in its words; forgets all of them.
    static func lastReason() -> String {
        let code = ERR_get_error()
        ERR_clear_error()
        guard code != 0, let text = unsafe ERR_reason_error_string(code) else { return "" }
        return unsafe String(cString: text)
    }
}

/// Files in PEM that one end of TLS works with.
package struct TLSFiles: Equatable, Sendable {
    /// The certificate, and those between it and the authority.
    package let certificate: String
    package let key: String
    /// Certificates of authorities whose peers are let in.
    package let authority: String?

    package init(certificate: String, key: String, authority: String? = nil) {
        self.certificate = certificate
        self.key = key
        self.authority = authority
    }
}

/// The certificates and trust settings for one kind of connection (TLS 1.2 and 1.3, by OpenSSL).
///
/// Sendable although OpenSSL's type is not annotated: it is not changed once it is made, and its count
/// of references is atomic.
@safe package final class TLSContext: @unchecked Sendable {
    let pointer: OpaquePointer
    /// Its own certificate, and the authority inside a cluster; set before the context is handed
    /// out.
    package private(set) var certificates: [TLSCertificate] = []
    /// The file of the authorities that it trusts; nil for those of the system.
    private(set) var authority: String?
    /// The fingerprint of the only key that it accepts, if it trusts no authorities.
    private var pinned: [UInt8] = []

    private init() throws(TLSFailure) {
        // A write to a connection that is gone is an error of that write (TLS writes by write(2)).
        signal(SIGPIPE, SIG_IGN)
        guard let pointer = unsafe daybook_tls_context() else { throw TLSFailure("no TLS") }
        unsafe self.pointer = pointer
    }

    deinit { unsafe SSL_CTX_free(pointer) }

    /// HTTPS for clients who show no certificate; speaks HTTP/1.1 and 1.0.
    package static func web(_ files: TLSFiles) throws(TLSFailure) -> TLSContext {
        let context = try TLSContext()
        try context.present(files)
        unsafe daybook_tls_speak_http(context.pointer)
        return context
    }

    /// A context for connections inside a cluster: both ends present a certificate of
    /// `files.authority`.
    package static func mutual(_ files: TLSFiles) throws(TLSFailure) -> TLSContext {
        guard let authority = files.authority else { throw TLSFailure("no CA file is named") }
        let context = try TLSContext()
        try context.present(files)
        try context.trust(authority)
        // While an authority is replaced, its file has the old and the new one.
        if let last = try TLSCertificate.all(in: authority).max(by: { $0.end < $1.end }) {
            context.certificates.append(last)
        }
        unsafe daybook_tls_require_peer(context.pointer)
        return context
    }

    /// A context for HTTPS clients: the server must be certified by `authority`, or else by one
    /// that the system knows; with `besideSystem`, by either. `identity` is presented to servers
    /// that ask for a certificate.
    package static func client(
        authority: String?, besideSystem: Bool = false, identity: TLSIdentity? = nil
    ) throws(TLSFailure) -> TLSContext {
        let context = try TLSContext()
        if let identity {
            try context.present(TLSFiles(certificate: identity.certificate, key: identity.key))
        }
        if let authority { try context.trust(authority) }
        if authority == nil || besideSystem,
            unsafe SSL_CTX_set_default_verify_paths(context.pointer) != 1
        {
            throw TLSFailure("the system's certificate authorities cannot be read")
        }
        unsafe daybook_tls_require_peer(context.pointer)
        return context
    }

    /// A client that accepts any certificate, in order to inspect it. It must send no secret.
    package static func inspecting() throws(TLSFailure) -> TLSContext { try TLSContext() }

    /// A client that accepts only a certificate whose key has this fingerprint, whatever its names and dates.
    package static func client(pinning fingerprint: [UInt8]) throws(TLSFailure) -> TLSContext {
        let context = try TLSContext()
        context.pinned = fingerprint
        // Sessions keep their context alive.
        unsafe SSL_CTX_set_cert_verify_callback(
            context.pointer,
            { store, owner in
                guard let owner = unsafe owner else { return 0 }
                let pinned = unsafe Unmanaged<TLSContext>.fromOpaque(owner).takeUnretainedValue()
                    .pinned
                let shown = unsafe TLSContext.fingerprint(of: X509_STORE_CTX_get0_cert(store))
                if !shown.isEmpty, shown == pinned { return 1 }
                unsafe X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REJECTED)
                return 0
            }, Unmanaged.passUnretained(context).toOpaque())
        unsafe daybook_tls_require_peer(context.pointer)
        return context
    }

    /// SHA-256 of the public key that it presents, which a renewal can keep; empty without one.
    package var fingerprint: [UInt8] {
        unsafe Self.fingerprint(of: SSL_CTX_get0_certificate(pointer))
    }

    private static func fingerprint(of certificate: OpaquePointer?) -> [UInt8] {
        guard let certificate = unsafe certificate else { return [] }
        var digest = [UInt8](repeating: 0, count: Int(SHA256_DIGEST_LENGTH))
        let result = unsafe X509_pubkey_digest(certificate, EVP_sha256(), &digest, nil)
        return result == 1 ? digest : []
    }

    private func present(_ files: TLSFiles) throws(TLSFailure) {
        ERR_clear_error()
        // Without a terminal, nobody can answer OpenSSL's prompt for a passphrase.
        if !StandardStream.input.isTerminal {
            unsafe SSL_CTX_set_default_passwd_cb(pointer) { _, _, _, _ in -1 }
        }
        guard unsafe SSL_CTX_use_certificate_chain_file(pointer, files.certificate) == 1 else {
            throw TLSFailure(loading: .certificate, files.certificate)
        }
        guard unsafe SSL_CTX_use_PrivateKey_file(pointer, files.key, SSL_FILETYPE_PEM) == 1 else {
            throw TLSFailure(loading: .key, files.key)
        }
        guard unsafe SSL_CTX_check_private_key(pointer) == 1 else {
            throw TLSFailure("key \(files.key) does not belong to \(files.certificate)")
        }
        if let own = unsafe SSL_CTX_get0_certificate(pointer) {
            unsafe certificates.append(TLSCertificate(own, file: files.certificate))
        }
    }

    private func trust(_ authority: String) throws(TLSFailure) {
        guard unsafe SSL_CTX_load_verify_locations(pointer, authority, nil) == 1 else {
            throw TLSFailure(loading: .authority, authority)
        }
        // An issuing authority is trusted without its root, as libcurl does.
        unsafe X509_VERIFY_PARAM_set_flags(
            SSL_CTX_get0_param(pointer), UInt(X509_V_FLAG_PARTIAL_CHAIN))
        self.authority = authority
    }
}
