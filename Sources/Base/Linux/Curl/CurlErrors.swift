/// The CURLcodes that get words of their own.
private enum CurlCode: Int32 {
    case unsupportedProtocol = 1
    case couldNotConnect = 7
    case timedOut = 28
    case handshake = 35
    case gotNothing = 52
    case peerVerification = 60
}

extension CurlSession {
    /// X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT to _UNABLE_TO_VERIFY_LEAF_SIGNATURE.
    private static let unknownIssuerResults: ClosedRange<Int> = 18...21

    /// Why a transfer ended with `code`.
    func error(_ code: Int32, of transfer: CurlTransfer, on route: CurlRoute) -> CurlError {
        var error: CurlError = transfer.abort ?? explain(code, transfer, route)
        error.code = code
        error.wasSent = transfer.wasSent
        return error
    }

    private func explain(_ code: Int32, _ transfer: CurlTransfer, _ route: CurlRoute) -> CurlError {
        let server: String = route.authority(route.host)
        let proxyStatus: Int = route.isProxied ? number(.connectCode) : 0
        if proxyStatus >= 300 {
            // tinyproxy answers a wrong password with 401.
            return CurlError(
                "the proxy answered HTTP \(proxyStatus) to CONNECT \(server)",
                kind: [401, 407].contains(proxyStatus) ? .proxyLogin : .other)
        }
        let peer: String = route.isProxied ? "the proxy \(route.addresses[0])" : server
        // Parts of it, such as the names in a certificate, are the server's.
        let bytes: [UInt8] = details(of: code).utf8.map { (0x20..<0x7F).contains($0) ? $0 : 0x3F }
        let text: String = String(decoding: bytes, as: UTF8.self)
            .replacing(Self.pinnedName, with: route.isProxied ? "the proxy" : route.host)
        switch CurlCode(rawValue: code) {
        case .couldNotConnect:
            let cause = Int32(clamping: number(.systemError))
            let error = SystemError(call: "connect to \(peer)", code: cause)
            return CurlError(cause == 0 ? "cannot connect to \(peer)" : "\(error)")
        case .unsupportedProtocol: return CurlError("the answer is not HTTP/1")
        case .timedOut: return transfer.timeoutError
        case .gotNothing: return CurlError("the connection was closed before an answer came")
        case .peerVerification: return certificateError(text, route)
        case .handshake, nil:
            // libcurl passes OpenSSL's reason on as text only.
            let alerts: [String] = [
                "alert certificate", "alert bad certificate", "alert unknown ca",
            ]
            if alerts.contains(where: { text.contains($0) }) {
                let reason: Substring =
                    text.firstRange(of: "alert ").map { text[$0.upperBound...] } ?? ""
                return CurlError(
                    "TLS: the server refuses this client: \(reason.prefix { $0 != "," })",
                    kind: .clientCertificate)
            }
            if text.contains("wrong version number") {
                return CurlError(
                    "TLS: \(server) does not speak TLS (wrong version number)", kind: .notTLS)
            }
            // Under TLS 1.3 the server's refusal can be lost when it closes the connection.
            let closings = ["Broken pipe", "getpeername()"]
            if route.scheme == "https", closings.contains(where: { text.contains($0) }) {
                return CurlError(
                    "\(text); perhaps the server refuses this client",
                    kind: .clientCertificate)
            }
            return CurlError(code == CurlCode.handshake.rawValue ? "TLS: \(text)" : text)
        }
    }

    private func certificateError(_ text: String, _ route: CurlRoute) -> CurlError {
        if text.contains("subject name") {
            return CurlError(
                "TLS: certificate verify failed: hostname mismatch: "
                    + text.trimmingPrefix("SSL: "), kind: .wrongCertificateName)
        }
        let reason: Substring = text.split(separator: ": ").last ?? ""
        let failure: String = "TLS: certificate verify failed: \(reason)"
        guard Self.unknownIssuerResults.contains(number(.verifyResult)) else {
            return CurlError(failure)
        }
        let trusted: String =
            route.authorityFile.map { "in \($0)" } ?? "among the system's certificate authorities"
        return CurlError("\(failure) (its issuer is not \(trusted))", kind: .untrustedCertificate)
    }
}
