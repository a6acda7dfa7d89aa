internal import COpenSSL
internal import Glibc

/// TLS on one connected socket; the handshake happens inside the first reads and writes.
///
/// Sendable to be handed over with its socket: it is used by one thread at a time, as that is.
@safe final class TLSSession: @unchecked Sendable {
    private let pointer: OpaquePointer
    private let context: TLSContext
    /// The file of the trusted authorities; nil for those of the system.
    private var authority: String? { context.authority }
    /// The last write could not go on before the peer has said something.
    private(set) var writeAwaitsPeer = false
    /// Why the connection ended, when TLS ended it.
    private(set) var failure: TLSSessionFailure?
    /// Whether the peer's first byte has yet to decide between TLS and plain HTTP.
    var detectsPlainHTTP: Bool = false
    /// The peer speaks plain HTTP, so the socket does not use this session.
    private(set) var isBypassed: Bool = false

    /// `descriptor` stays open as long as this. A client names whom it expects, when the context
    /// verifies names.
    init(
        _ context: TLSContext, descriptor: Int32, accepts: Bool, expects name: String?
    ) throws(TLSFailure) {
        guard let pointer = unsafe SSL_new(context.pointer) else { throw TLSFailure("no session") }
        unsafe self.pointer = pointer
        self.context = context
        guard unsafe SSL_set_fd(pointer, descriptor) == 1 else { throw TLSFailure("no session") }
        if let name, unsafe daybook_tls_expect_name(pointer, name) != 1 {
            throw TLSFailure("the name \(name)")
        }
        if accepts {
            unsafe SSL_set_accept_state(pointer)
        } else {
            unsafe SSL_set_connect_state(pointer)
        }
    }

    deinit { unsafe SSL_free(pointer) }

    /// Whether bytes are here that the poller knows nothing of.
    var hasPending: Bool { unsafe SSL_pending(pointer) > 0 }

    /// Whether the handshake is over.
    var isReady: Bool { unsafe SSL_is_init_finished(pointer) == 1 }

    /// The common name of the peer's verified certificate, once the handshake is over.
    var peerName: String? {
        guard isReady else { return nil }
        var text = [CChar](repeating: 0, count: 256)
        let count = unsafe daybook_tls_peer_name(pointer, &text, Int32(text.count))
        guard count > 0 else { return nil }
        return String(
            decoding: text.prefix(Int(count)).map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    /// The peer's verified certificate, once the handshake is over.
    var peerCertificate: TLSCertificate? {
        guard isReady, let certificate = unsafe SSL_get0_peer_certificate(pointer) else {
            return nil
        }
        return unsafe TLSCertificate(certificate, file: "")
    }

    func presentedChain(for name: String, trusts: [TLSContext]) -> PresentedChain? {
        guard isReady, let chain = unsafe SSL_get_peer_cert_chain(pointer) else { return nil }
        return unsafe PresentedChain(chain, name: name, trusts: trusts)
    }

    /// False while the first byte is awaited. A method begins with a capital, and no TLS record does.
    func detectProtocol() -> Bool {
        guard detectsPlainHTTP else { return true }
        var first: UInt8 = 0
        let count = unsafe recv(SSL_get_fd(pointer), &first, 1, Int32(MSG_PEEK))
        if count < 0, errno == EAGAIN || errno == EINTR { return false }
        detectsPlainHTTP = false
        isBypassed = (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(first)
        return true
    }

    /// As `StreamSocket.read`; an error of TLS ends the connection.
    func read(into bytes: inout [UInt8], room: Int) -> Transfer {
        ERR_clear_error()
        var result: Int32 = 0
        bytes.append(addingCapacity: room) { output in
            unsafe output.withUnsafeMutableBufferPointer { buffer, count in
                result = unsafe SSL_read(
                    pointer, buffer.baseAddress, Int32(min(buffer.count, room)))
                count = Int(max(result, 0))
            }
        }
        return outcome(result)
    }

    /// As `StreamSocket.write`; an error of TLS ends the connection.
    func write(_ bytes: [UInt8], from offset: Int) -> Transfer {
        ERR_clear_error()
        detectsPlainHTTP = false
        writeAwaitsPeer = false
        let result = unsafe bytes.withUnsafeBytes { buffer in
            let rest = unsafe UnsafeRawBufferPointer(rebasing: buffer[offset...])
            let count = Int32(clamping: rest.count)
            return unsafe SSL_write(pointer, rest.baseAddress, count)
        }
        if result <= 0, unsafe SSL_get_error(pointer, result) == SSL_ERROR_WANT_READ {
            writeAwaitsPeer = true
            return .wouldBlock
        }
        return outcome(result)
    }

    private func outcome(_ result: Int32) -> Transfer {
        guard result <= 0 else { return .count(Int(result)) }
        switch unsafe SSL_get_error(pointer, result) {
        case SSL_ERROR_WANT_READ, SSL_ERROR_WANT_WRITE: return .wouldBlock
        case SSL_ERROR_SSL:
            failure = lastFailure()
            return .closed
        default: return .closed
        }
    }

    /// The failure of the last read or write. Clears OpenSSL's errors on this thread.
    private func lastFailure() -> TLSSessionFailure {
        let error = ERR_peek_error()
        let code = unsafe Int32(clamping: SSL_get_verify_result(pointer))
        let kind = TLSSessionFailure.Kind(
            reason: ERR_GET_LIB(error) == ERR_LIB_SSL ? ERR_GET_REASON(error) : 0,
            verification: code)
        var reason = TLSFailure.lastReason()
        if code != X509_V_OK, let text = unsafe X509_verify_cert_error_string(Int(code)) {
            reason += unsafe ": " + String(cString: text)
        }
        guard let issuer = unknownIssuer(verification: code) else {
            return TLSSessionFailure(kind: kind, description: reason)
        }
        let trusted = authority.map { "in \($0)" } ?? "among the system's certificate authorities"
        return TLSSessionFailure(
            kind: .unknownIssuer(issuer),
            description: "\(reason) (the issuer \"\(issuer)\" is not \(trusted))")
    }

    /// The last issuer of the peer's chain, if verification failed because it is not trusted.
    private func unknownIssuer(verification: Int32) -> String? {
        let codes = [
            X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY, X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT,
            X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN, X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE,
        ]
        guard codes.contains(verification),
            let chain = unsafe SSL_get_peer_cert_chain(pointer),
            let last = unsafe OPENSSL_sk_value(chain, OPENSSL_sk_num(chain) - 1)
        else { return nil }
        return unsafe TLSCertificate(OpaquePointer(last), file: "").issuer
    }

    /// Tells the peer that nothing more comes.
    func endOutput() {
        if failure == nil { unsafe SSL_shutdown(pointer) }
        ERR_clear_error()
    }
}
