/// An HTTP request, by default a POST.
package struct CurlPost: Sendable {
    /// Path and query, sent byte for byte.
    package var target: String
    /// `Name: value`. Only `Content-Length` is added, and `Host` if it is missing.
    package var headers: [String]
    package var body: [UInt8]
    /// Bytes of the response's body that are kept. The rest is not read.
    package var responseLimit: Int
    /// Only a POST or a PUT may have a `body`.
    package var method: String = "POST"
    /// The transfer fails when it moves less than 1 KB a second for so long; 0 for no such limit.
    package var stallSeconds: Int = 0

    package init(target: String, headers: [String], body: [UInt8], responseLimit: Int) {
        self.target = target
        self.headers = headers
        self.body = body
        self.responseLimit = responseLimit
    }
}

/// A response whose head is complete.
package struct CurlResponse: Sendable {
    package enum BodyEnd: Equatable, Sendable {
        case complete
        /// `body` is the first part of a longer one.
        case overLimit
        /// The connection failed after the head, or closed without TLS's close_notify.
        case broken
    }

    package var status: Int
    /// Names are in lower case.
    package var headers: [(name: String, value: String)] = []
    package var body: [UInt8] = []
    package var bodyEnd: BodyEnd = .complete

    /// The first complete head in `lines` that is not interim (1xx); nil if there is none.
    init?(lines: [String]) {
        var rest: ArraySlice<String> = lines[...]
        while let end = rest.firstIndex(of: "") {
            let head: ArraySlice<String> = rest[..<end]
            rest = rest[(end + 1)...]
            let words: [Substring] = head.first?.split(separator: " ", maxSplits: 2) ?? []
            guard words.count >= 2, words[0].hasPrefix("HTTP/"), let status = Int(words[1]),
                (100...999).contains(status)
            else { return nil }
            guard status >= 200 else { continue }
            self.status = status
            headers = head.dropFirst().compactMap(Self.field)
            return
        }
        return nil
    }

    /// Name and value of a header line.
    static func field(_ line: String) -> (name: String, value: String)? {
        guard let colon = line.utf8.firstIndex(of: UInt8(ascii: ":")) else { return nil }
        var value: Substring.UTF8View = line.utf8[colon...].dropFirst()
        while value.first == 0x20 || value.first == 0x09 { value = value.dropFirst() }
        while value.last == 0x20 || value.last == 0x09 { value = value.dropLast() }
        let name = String(decoding: line.utf8[..<colon], as: UTF8.self)
        return (name.lowercased(), String(decoding: value, as: UTF8.self))
    }
}

extension CurlSession {
    /// Posts by HTTP/1.1, on the kept connection if there is one. If that turns out to be closed,
    /// the request is repeated on a new one.
    ///
    /// `shouldSend` is asked once the connection stands, right before each sending. A complete head
    /// is a response, whatever happens after it.
    package func post(
        _ request: CurlPost, on route: CurlRoute, timeouts: CurlTimeouts, shouldSend: () -> Bool
    ) throws(CurlError) -> CurlResponse {
        // The target stays out of the URL, which libcurl normalizes and may quote in errors.
        try prepare(route, path: "/", timeouts)
        try set(.requestTarget, request.target.isEmpty ? "/" : request.target)
        // CURL_HTTP_VERSION_1_1.
        try set(.httpVersion, 2)
        try set(.customRequest, request.method)
        try set(.lowSpeedLimit, request.stallSeconds > 0 ? 1_000 : 0)
        try set(.lowSpeedTime, request.stallSeconds)
        try setHeaders(request.headers, host: route.authority(route.host))
        let transfer = CurlTransfer(timeouts)
        transfer.postedBytes = request.body.count
        transfer.bodyLimit = request.responseLimit
        let hasBody: Bool = ["POST", "PUT"].contains(request.method)
        let code: Int32 = perform(transfer, body: hasBody ? request.body : nil) { _ in
            shouldSend()
        }
        let isWhole: Bool = number(.uploadedBytes) >= request.body.count
        guard var response = CurlResponse(lines: transfer.lines) else {
            if isWhole, !request.body.isEmpty { transfer.markSent() }
            guard code == 0 else { throw error(code, of: transfer, on: route) }
            var error = CurlError("the connection was closed before an answer came")
            error.wasSent = transfer.wasSent
            throw error
        }
        guard isWhole || response.status >= 300 else {
            close()
            throw CurlError("HTTP \(response.status) came before the request was sent whole")
        }
        response.body = transfer.body
        response.bodyEnd = transfer.isBodyOverLimit ? .overLimit : code == 0 ? .complete : .broken
        return response
    }

    private func setHeaders(_ lines: [String], host: String) throws(CurlError) {
        var names: Set<String> = []
        for line in lines {
            guard let field = CurlResponse.field(line) else {
                throw CurlError("a header has no colon")
            }
            names.insert(field.name)
            // For libcurl `Name:` removes a header, and `Name;` is an empty one.
            try append(.httpHeader, field.value.isEmpty ? "\(field.name);" : line)
        }
        if !names.contains("host") { try append(.httpHeader, "Host: \(host)") }
        for name in ["accept", "content-type", "expect"] where !names.contains(name) {
            try append(.httpHeader, "\(name):")
        }
    }
}
