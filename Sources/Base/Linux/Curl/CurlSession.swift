// Invariants:
// - A socket is opened only to one of the route's addresses, however libcurl reads the URL.
// - Proxy variables of the environment have no effect, and no redirect is followed.
// - A kept connection is used again only for an equal route.
// - An option that the library refuses fails the transfer.

internal import CCurl

/// One libcurl handle with at most one kept connection. Transfers block, so it belongs to a thread
/// that may wait.
@safe package final class CurlSession {
    /// The host name that libcurl connects to; `CURLOPT_RESOLVE` maps it to the route's addresses.
    static let pinnedName: String = "daybook-route.invalid"

    private var handle: OpaquePointer?
    private var lastRoute: CurlRoute?

    package init() { unsafe handle = nil }

    deinit { close() }

    /// Closes the kept connection, if there is one.
    package func close() {
        if let open = unsafe handle { unsafe daybook_curl_close(open) }
        unsafe handle = nil
        lastRoute = nil
    }

    /// Begins a transfer with the options that all have. `path` is part of the URL.
    func prepare(_ route: CurlRoute, path: String, _ timeouts: CurlTimeouts) throws(CurlError) {
        if route != lastRoute {
            close()
            if let problem = CurlLibrary.problem(scheme: route.scheme) { throw CurlError(problem) }
            unsafe handle = daybook_curl_open()
            guard unsafe handle != nil else { throw CurlError("libcurl has no memory") }
            lastRoute = route
        }
        unsafe daybook_curl_reset(handle)
        // libcurl checks the certificate against the URL's host.
        let authority: String = route.authority(route.certificateName ?? route.host)
        try set(.url, "\(route.scheme)://\(authority)\(path)")
        // CURLPROTO_HTTP, _HTTPS, _SMTP and _SMTPS.
        try set(.protocols, 1 | 1 << 1 | 1 << 16 | 1 << 17)
        try set(.followLocation, 0)
        try set(.noSignal, 1)
        try set(.maxConnects, 1)
        let total: UInt64 = timeouts.sendNanoseconds + timeouts.responseNanoseconds
        try set(.connectTimeoutMS, max(1, Int(timeouts.sendNanoseconds / 1_000_000)))
        try set(.timeoutMS, max(1, Int(total / 1_000_000)))
        try setAddresses(route)
        try setTLS(route)
    }

    private func setAddresses(_ route: CurlRoute) throws(CurlError) {
        guard let port = route.addresses.first?.curlForm.port else {
            throw CurlError("\(route.host) has no address")
        }
        let pinned: String = "\(Self.pinnedName):\(port)"
        let addresses: String = route.addresses.map(\.curlForm.address).joined(separator: ",")
        try append(.resolve, "\(pinned):\(addresses)")
        try append(.connectTo, "::" + (route.isProxied ? route.authority(route.host) : pinned))
        // Empty texts turn the variables of the environment off.
        try set(.proxy, route.isProxied ? "http://\(pinned)" : "")
        try set(.noProxy, "")
        guard route.isProxied else { return }
        try set(.httpProxyTunnel, 1)
        try set(.suppressConnectHeaders, 1)
        if let credentials = route.proxyCredentials {
            try set(.proxyUsername, credentials.user)
            try set(.proxyPassword, credentials.password)
        }
    }

    private func setTLS(_ route: CurlRoute) throws(CurlError) {
        // CURL_SSLVERSION_TLSv1_2, which means that or later.
        try set(.sslVersion, 6)
        try set(.sslVerifyPeer, 1)
        try set(.sslVerifyHost, 2)
        if let file = route.authorityFile {
            try set(.caInfo, file)
            // Otherwise the system's directory is searched too. Builds without one refuse this.
            _ = unsafe daybook_curl_set_text(handle, CurlOption.caPath.rawValue, nil)
        } else {
            // OpenSSL's variables, which the command line obeys too.
            if let file = Environment.value("SSL_CERT_FILE"), SmallFile.exists(file) {
                try set(.caInfo, file)
            }
            if let directory = Environment.value("SSL_CERT_DIR"), !directory.isEmpty {
                try set(.caPath, directory)
            }
        }
        if let identity = route.identity {
            try set(.sslCert, identity.certificate)
            try set(.sslKey, identity.key)
            // Never ask for a passphrase.
            try set(.keyPasswd, "")
        }
    }

    func set(_ option: CurlOption, _ value: Int) throws(CurlError) {
        try check(unsafe daybook_curl_set_number(handle, option.rawValue, value), option)
    }

    func set(_ option: CurlOption, _ value: String) throws(CurlError) {
        try validate(value, option)
        try check(unsafe daybook_curl_set_text(handle, option.rawValue, value), option)
    }

    func append(_ option: CurlOption, _ item: String) throws(CurlError) {
        try validate(item, option)
        try check(unsafe daybook_curl_append(handle, option.rawValue, item), option)
    }

    /// libcurl would cut a text at a zero byte, and send line ends as they are.
    private func validate(_ text: String, _ option: CurlOption) throws(CurlError) {
        guard text.utf8.contains(where: { $0 == 0 || $0 == 0x0A || $0 == 0x0D }) else { return }
        throw CurlError("a line end or zero byte in the value of \(option)")
    }

    private func check(_ code: Int32, _ option: CurlOption) throws(CurlError) {
        guard code != 0 else { return }
        throw CurlError("libcurl refuses the option \(option): \(Self.text(of: code))")
    }

    /// Runs the prepared transfer, and returns its CURLcode. `body`, if any, is posted.
    func perform(
        _ transfer: CurlTransfer, body: [UInt8]?, shouldSend: ([String]) -> Bool
    ) -> Int32 {
        withoutActuallyEscaping(shouldSend) { (shouldSend: @escaping ([String]) -> Bool) -> Int32 in
            transfer.shouldSend = shouldSend
            defer { transfer.shouldSend = nil }
            guard let body else { return unsafe run(transfer, body: nil, count: 0) }
            // An empty array may have no address.
            let storage: [UInt8] = body.isEmpty ? [0] : body
            return unsafe storage.withUnsafeBytes { bytes in
                unsafe run(transfer, body: bytes.baseAddress, count: body.count)
            }
        }
    }

    private func run(_ transfer: CurlTransfer, body: UnsafeRawPointer?, count: Int) -> Int32 {
        unsafe daybook_curl_perform(
            handle, body, count,
            { context, event, bytes, count in
                guard let context = unsafe context else { return -1 }
                let transfer = unsafe Unmanaged<CurlTransfer>.fromOpaque(context)
                    .takeUnretainedValue()
                let size: Int = unsafe bytes == nil ? 0 : count
                let buffer = unsafe UnsafeMutableRawBufferPointer(start: bytes, count: size)
                return unsafe transfer.handle(Int(event), buffer, count: count)
            }, Unmanaged.passUnretained(transfer).toOpaque())
    }

    func number(_ item: CurlResultItem) -> Int {
        Int(unsafe daybook_curl_number(handle, item.rawValue))
    }

    /// libcurl's words for the last transfer's error.
    func details(of code: Int32) -> String {
        let details = unsafe String(cString: daybook_curl_error_details(handle))
        return details.isEmpty ? Self.text(of: code) : details
    }

    private static func text(of code: Int32) -> String {
        unsafe String(cString: daybook_curl_error_text(code))
    }
}
