import Testing

@testable import Linux

struct CurlTests {
    private static let timeouts: CurlTimeouts = .init(
        sendNanoseconds: 60_000_000_000, responseNanoseconds: 60_000_000_000)

    @Test func `each option has the number that the library gives its name`() throws {
        try #require(CurlLibrary.problem(scheme: "https") == nil)
        let names: [CurlOption: String] = [
            .sslVerifyPeer: "SSL_VERIFYPEER", .sslVerifyHost: "SSL_VERIFYHOST",
            .forbidReuse: "FORBID_REUSE", .httpVersion: "HTTP_VERSION", .useSSL: "USE_SSL",
            .serverResponseTimeout: "SERVER_RESPONSE_TIMEOUT", .timeoutMS: "TIMEOUT_MS",
            .connectTimeoutMS: "CONNECTTIMEOUT_MS", .saslIR: "SASL_IR", .mailFrom: "MAIL_FROM",
            .suppressConnectHeaders: "SUPPRESS_CONNECT_HEADERS", .mailRcpt: "MAIL_RCPT",
            .xoauth2Bearer: "XOAUTH2_BEARER", .loginOptions: "LOGIN_OPTIONS",
            .connectTo: "CONNECT_TO", .requestTarget: "REQUEST_TARGET",
            .lowSpeedLimit: "LOW_SPEED_LIMIT", .lowSpeedTime: "LOW_SPEED_TIME",
        ]
        for option in CurlOption.allCases {
            let name: String = names[option] ?? "\(option)".uppercased()
            #expect(CurlOption.number(of: name) == option.rawValue, "\(name)")
        }
    }

    @Test func `a protocol that the library lacks is named`() {
        #expect(CurlLibrary.problem(scheme: "pigeon")?.contains("has no pigeon") == true)
    }

    @Test func `addresses are written as libcurl reads them`() throws {
        #expect(try SocketAddress("127.0.0.9:443").curlForm == ("127.0.0.9", 443))
        #expect(try SocketAddress("[::1]:65535").curlForm == ("[0:0:0:0:0:0:0:1]", 65_535))
    }

    @Test(arguments: ["A: b\r\nC: d", "A: b\u{0}", "no colon"])
    func `a header that would change the request is refused before any connection`(
        header: String
    ) throws {
        let route = CurlRoute(
            scheme: "http", host: "127.0.0.1", port: 0,
            addresses: [try SocketAddress("127.0.0.1:0")])
        let post = CurlPost(target: "/", headers: [header], body: [], responseLimit: 0)
        let error: CurlError? = #expect(throws: CurlError.self) {
            try CurlSession().post(post, on: route, timeouts: Self.timeouts) { true }
        }
        #expect(error?.code == 0)
    }

    @Test func `it connects to the route's address whatever the URL says, and then asks`() throws {
        let listener = try ListeningSocket(SocketAddress("127.0.0.1:0"))
        let address = try SocketAddress("127.0.0.1:\(listener.localPort())")
        // Nothing listens at this host.
        let route = CurlRoute(
            scheme: "http", host: "127.0.0.9", port: try listener.localPort(), addresses: [address])
        let post = CurlPost(target: "/", headers: [], body: [1], responseLimit: 0)
        let error: CurlError? = #expect(throws: CurlError.self) {
            try CurlSession().post(post, on: route, timeouts: Self.timeouts) { false }
        }
        #expect(error?.kind == .withdrawn && error?.wasSent == false)
        _ = consume listener
    }

    @Test func `the first complete head that is not interim is the response`() throws {
        let response: CurlResponse = try #require(
            CurlResponse(lines: [
                "HTTP/1.1 100 Continue", "", "HTTP/1.1 429", "Retry-After:\t 7 ", "Empty:", "",
                "Trailer: x", "",
            ]))
        #expect(response.status == 429)
        #expect(response.headers.map { "\($0.name)=\($0.value)" } == ["retry-after=7", "empty="])
    }

    @Test(arguments: UInt64(1)...20)
    func `no sequence of lines is a response without a final status line and its end`(seed: UInt64)
    {
        let parts: [String] = [
            "", "", "HTTP/1.1 200 OK", "HTTP/1.1 100", "HTTP/1.1 -5", "HTTP/", ":", "a:\u{301}",
            " ",
            "HTTP/1.1 99999999999999999999",
        ]
        var state: UInt64 = seed
        func next(_ bound: Int) -> Int {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return Int(state >> 33) % bound
        }
        for _ in 0..<500 {
            let lines: [String] = (0..<next(7)).map { _ in parts[next(parts.count)] }
            let heads: [ArraySlice<String>] = lines.split(
                separator: "", omittingEmptySubsequences: false
            ).dropLast()
            let final: ArraySlice<String>? = heads.first { $0.first != "HTTP/1.1 100" }
            let expected: Int? = final?.first == "HTTP/1.1 200 OK" ? 200 : nil
            #expect(CurlResponse(lines: lines)?.status == expected, "\(lines)")
        }
    }
}
