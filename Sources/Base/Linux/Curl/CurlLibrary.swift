internal import CCurl
internal import Glibc

/// The system's libcurl. It is loaded when something is to be delivered, so that everything else
/// runs without it.
package enum CurlLibrary {
    /// 7.76.0; RHEL 9 has 7.76.1.
    private static let oldestVersion: UInt32 = 0x07_4C_00
    private static let advice: String =
        "install libcurl4 (Debian, Ubuntu) or libcurl (Fedora, RHEL)"

    /// Also serializes `curl_global_init`, which is not thread-safe before 7.84.
    private static let isLoaded: Locked<Bool> = Locked(false)

    /// Why nothing can be sent by `scheme`, and what to install; nil if it can. Loads the library.
    /// After a failure it tries again, so an installation needs no restart.
    package static func problem(scheme: String) -> String? {
        let loadError: String? = isLoaded.withLock { isLoaded in
            if isLoaded { return nil }
            // With CURLOPT_NOSIGNAL, TLS of older releases raises it on a closed connection.
            signal(SIGPIPE, SIG_IGN)
            let reason: String? = unsafe daybook_curl_load().map { unsafe String(cString: $0) }
            isLoaded = reason == nil
            return reason
        }
        if let loadError { return "libcurl is missing: \(advice); \(loadError)" }
        let version: UInt32 = daybook_curl_version()
        guard version >= oldestVersion else {
            return "libcurl \(version >> 16).\(version >> 8 & 0xFF) is too old: "
                + "install 7.76 or later, and restart the gateway"
        }
        guard unsafe daybook_curl_has_protocol(scheme) != 0 else {
            return "this libcurl has no \(scheme): install libcurl in place of libcurl-minimal, "
                + "and restart the gateway"
        }
        return nil
    }
}

/// The options that Swift code sets, named as in libcurl. All exist in 7.76.
enum CurlOption: Int32, CaseIterable {
    case lowSpeedLimit = 19
    case lowSpeedTime = 20
    case sslVersion = 32
    case upload = 46
    case followLocation = 52
    case httpProxyTunnel = 61
    case sslVerifyPeer = 64
    case maxConnects = 71
    case forbidReuse = 75
    case sslVerifyHost = 81
    case httpVersion = 84
    case noSignal = 99
    case serverResponseTimeout = 112
    case useSSL = 119
    case timeoutMS = 155
    case connectTimeoutMS = 156
    case protocols = 181
    case saslIR = 218
    case suppressConnectHeaders = 265
    case url = 10_002
    case proxy = 10_004
    case httpHeader = 10_023
    case sslCert = 10_025
    case keyPasswd = 10_026
    case customRequest = 10_036
    case caInfo = 10_065
    case sslKey = 10_087
    case caPath = 10_097
    case username = 10_173
    case password = 10_174
    case proxyUsername = 10_175
    case proxyPassword = 10_176
    case noProxy = 10_177
    case mailFrom = 10_186
    case mailRcpt = 10_187
    case resolve = 10_203
    case xoauth2Bearer = 10_220
    case loginOptions = 10_224
    case connectTo = 10_243
    case requestTarget = 10_266

    /// The number that the loaded library has for `name`, such as `MAIL_FROM`.
    static func number(of name: String) -> Int32 { unsafe daybook_curl_option_number(name) }
}

/// The values that are read from libcurl after a transfer (CURLINFO).
enum CurlResultItem: Int32 {
    case verifyResult = 0x20_000D
    case connectCode = 0x20_0016
    case systemError = 0x20_0019
    case uploadedBytes = 0x60_0007
}
