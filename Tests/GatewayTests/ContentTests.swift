import Bytes
import Compression
import HTTPWire
import Records
import Testing

@testable import Gateway

/// How bodies are written and packed, and how answers are.
@Suite struct ContentTests {
    private static func gzip(_ bytes: [UInt8]) -> [UInt8] {
        var output: [UInt8] = []
        Deflation().pack(bytes.span, flush: .end, to: &output)
        return output
    }

    /// The connection that has the request whole.
    private static func connection(_ request: TestRequest) -> HTTPConnection {
        var connection = HTTPConnection(now: 0)
        connection.receive(request.bytes.span, now: 0)
        #expect(connection.advance(now: 0) == .head)
        connection.admitBody(limit: 1 << 24, now: 0)
        #expect(connection.advance(now: 0) == .request)
        return connection
    }

    /// The answer to a request whose body is unpacked first, as the server does.
    private static func answer(
        _ request: TestRequest, _ gateway: inout TestGateway
    ) throws -> TestAnswer {
        let connection = connection(request)
        let moment = Moment(now: gateway.now, wall: gateway.wall)
        guard
            let unpacking = gateway.core.decompression(connection, isIdentified: false, at: moment)
        else { return try TestAnswer(gateway.answer(request)) }
        var progress = BodyDecompression.Progress.unfinished
        while progress == .unfinished {
            progress = unpacking.advance(connection.bytes.span, connection.body)
        }
        var unpacked = request
        switch progress {
        case .malformed:
            return try TestAnswer(
                gateway.core.state.refuse(
                    BodyDecompression.malformed, on: unpacking.surface, requestID: "r-1"))
        case .tooLarge: unpacked.isOversized = true
        default: unpacked.body = Array(unpacking.takeBuffer()[connection.body.lowerBound...])
        }
        return try TestAnswer(gateway.answer(unpacked))
    }

    private static func packed(
        _ request: TestRequest = .create(), as coding: String = "gzip"
    ) -> TestRequest {
        var packed = request
        packed.body = gzip(request.body)
        packed.headers.append(("Content-Encoding", coding))
        return packed
    }

    @Test(arguments: ["gzip", "GZip", "x-gzip", " , gzip,", "identity, gzip"])
    func `a gzip body is read like any other`(coding: String) throws {
        var gateway = TestGateway()
        let answer = try Self.answer(Self.packed(as: coding), &gateway)
        #expect(answer.code == 200, "\(answer.text)")
        let login = try Self.answer(
            Self.packed(.post("sessions/create", ["email": "\"x@y.z\""], token: nil)), &gateway)
        #expect(login.errors == ["password missing", "application missing"], "\(login.text)")
    }

    @Test(arguments: ["", "identity", " ,"])
    func `a body that names no coding is as it is`(coding: String) throws {
        var gateway = TestGateway()
        var request = TestRequest.create()
        request.headers.append(("Content-Encoding", coding))
        #expect(try Self.answer(request, &gateway).code == 200)
    }

    @Test(arguments: ["br", "deflate", "zstd", "gzip, gzip", "gzip, br", "gzipped"])
    func `other codings are refused by their names`(coding: String) throws {
        var gateway = TestGateway()
        let request = Self.packed(as: coding)
        let answer = try Self.answer(request, &gateway)
        #expect(answer.string("status") == "invalid-content-type")
        #expect(answer.text.contains("The Content-Encoding \(coding) is not accepted"))
        let headers = gateway.answer(request).headers
        #expect(headers.contains { "\($0.0): \($0.1)" == "Accept-Encoding: gzip" })
        // A wrong type says nothing about codings (RFC 9110 section 12.5.3).
        var other = TestRequest.create()
        other.contentType = "text/html"
        #expect(gateway.answer(other).headers.isEmpty)
    }

    @Test func `a body that is no gzip, or not all of it, is refused`() throws {
        var gateway = TestGateway()
        var request = Self.packed()
        let whole = request.body
        for body in [Array(whole.dropLast()), whole + [1], Array("{}".utf8), [0x1F]] {
            request.body = body
            let answer = try Self.answer(request, &gateway)
            #expect(answer.string("status") == "invalid-encoded-params", "\(answer.text)")
            #expect(answer.text.contains("not whole gzip"))
        }
    }

    @Test func `a few bytes that unpack to many are refused early, sooner without a token`() throws
    {
        var gateway = TestGateway()
        let token = "Bearer \(TestGateway.application.text)"
        func code(_ count: Int, _ authorization: String?) throws -> Int {
            var request = TestRequest.create()
            request.body += [UInt8](repeating: 0x20, count: count - request.body.count)
            if let authorization { request.headers.append(("Authorization", authorization)) }
            return try Self.answer(Self.packed(request), &gateway).code
        }
        let small = GatewayLimits.unidentifiedBodyBytes
        #expect(try code(small, nil) == 200)
        #expect(try code(small + 1, nil) == 413)
        #expect(try code(small + 1, "Bearer dbk_app_1_x") == 413)
        #expect(try code(GatewayLimits.bodyBytes, token) == 200)
        #expect(try code(GatewayLimits.bodyBytes + 1, token) == 413)
        // Decompression of the 50 MB stops at most one step past the limit.
        var request = TestRequest.create()
        request.body = [UInt8](repeating: 0x20, count: 50_000_000)
        let connection = Self.connection(Self.packed(request))
        let begun = gateway.core.decompression(
            connection, isIdentified: true, at: Moment(now: .zero, wall: gateway.wall))
        let unpacking = try #require(begun)
        while unpacking.advance(connection.bytes.span, connection.body) == .unfinished {}
        #expect(unpacking.heldBytes < 3 * GatewayLimits.bodyBytes)
    }

    @Test func `no step is long, though a body be nothing but empty members`() throws {
        var gateway = TestGateway()
        var request = Self.packed()
        let member = Self.gzip([])
        request.body = (0..<20_000).flatMap { _ in member }
        let connection = Self.connection(request)
        let begun = gateway.core.decompression(
            connection, isIdentified: true, at: Moment(now: .zero, wall: gateway.wall))
        let unpacking = try #require(begun)
        var steps = 1
        while unpacking.advance(connection.bytes.span, connection.body) == .unfinished {
            steps += 1
        }
        #expect(steps > 40)
    }

    @Test(arguments: [
        ("gzip", true), ("deflate, gzip;q=1.0, *;q=0.5", true), ("GZIP", true), ("*", true),
        ("x-gzip", true), ("gzip;q=0.001", true), ("gzip ; q=0.5, identity;q=0.4", true),
        ("", false), ("identity", false), ("gzip;q=0", false), ("gzip;q=0.0, *", false),
        ("br, deflate", false), ("*;q=0", false), ("gzip;q=0.4, identity;q=0.5", false),
        ("gzip;q=x", false),
    ])
    func `answers are packed where the client would rather have them so`(
        accepted: String, expected: Bool
    ) {
        #expect(coding(for: accepted) == (expected ? .gzip : nil))
    }

    @Test(
        arguments: [
            ("zstd", .zstd), ("deflate, gzip, br, ZSTD", .zstd), ("zstd, *", .zstd),
            ("zstd;q=0.5, gzip", .gzip),
            ("zstd;q=0, *", .gzip), ("zstd;q=0", nil), ("zstd;q=nan", nil),
            ("zstd;q=0.4, identity", nil),
        ] as [(String, ContentCoding?)])
    func `zstd goes only to clients that name it`(accepted: String, expected: ContentCoding?) {
        #expect(coding(for: accepted) == expected)
    }

    @Test(
        arguments: [
            ("gzip, deflate, br, zstd", .gzip), ("zstd, *", .gzip), ("zstd", .zstd),
            ("gzip;q=0.5, zstd", .zstd), ("identity", nil),
        ] as [(String, ContentCoding?)])
    func `a stream that waits for events keeps gzip at equal weights`(
        accepted: String, expected: ContentCoding?
    ) {
        #expect(coding(for: accepted, waitsForEvents: true) == expected)
    }

    private func coding(for accepted: String, waitsForEvents: Bool = false) -> ContentCoding? {
        var request = TestRequest.get("/v1/cluster")
        request.headers.append(("Accept-Encoding", accepted))
        let connection = Self.connection(request)
        return ContentCoding.preferred(
            connection.head, connection.bytes.span, waitsForEvents: waitsForEvents)
    }

    @Test func `an answer with a token in it is never packed`() throws {
        var gateway = TestGateway()
        let manager = TestGateway.manager.text
        let list = gateway.answer(.post("users/index", token: manager))
        #expect(list.isCompressible)
        let session = gateway.answer(
            .post("users/index", ["session_view": "\"summary\""], token: manager))
        #expect(String(decoding: session.body, as: UTF8.self).contains(manager))
        #expect(!session.isCompressible)
        #expect(!gateway.answer(.post("sessions/read", token: manager)).isCompressible)
        #expect(!gateway.answer(.post("tokens/create", ["kind": "\"admin\""])).isCompressible)
    }

    // MARK: Text

    @Test func `one byte order mark in front of a body is passed over, UTF-16 is named`() throws {
        var gateway = TestGateway()
        let mark: [UInt8] = [0xEF, 0xBB, 0xBF]
        var request = TestRequest.create()
        let body = request.body
        request.body = mark + body
        #expect(gateway.answer(request).status == 200)
        request.body = mark + mark + body
        #expect(gateway.answer(request).status == 400)
        for mark in [[0xFF, 0xFE], [0xFE, 0xFF]] as [[UInt8]] {
            request.body = mark + body
            let answer = try TestAnswer(gateway.answer(request))
            #expect(answer.text.contains("The body is UTF-16 text"), "\(answer.text)")
        }
    }

    @Test func `base64 may have a mark in front, line breaks anywhere, and a mark inside`() throws {
        var gateway = TestGateway()
        // The lines are wrapped as FileMaker's Base64Encode and `base64` wrap them.
        let lines = [
            "eyJlbWFpbCI6ImFkYUBleGFtcGxlLmNvbSIsInBhc3N3b3JkIjoiYSBsb25nIHBhc3N3b3JkIiwi",
            "YXBwbGljYXRpb24iOiJwbGFub3gyIiwic2Vzc2lvbl92aWV3Ijoic3VtbWFyeSIsInZpZXciOiJz",
            "dW1tYXJ5In0=",
        ]
        for lineBreak in ["\n", "\r\n", "\r", ""] {
            var request = TestRequest.post("sessions/create", token: nil)
            request.body = Array(("\u{FEFF}" + lines.joined(separator: lineBreak) + lineBreak).utf8)
            let answer = try TestAnswer(gateway.answer(request))
            #expect(answer.string("status") == "email-not-found", "\(answer.text)")
        }
        var marked = TestRequest.post("sessions/create", token: nil)
        marked.body = Array(Base64.encode(Array("\u{FEFF}{\"email\":\"a@b.c\"}".utf8)).utf8)
        #expect(try TestAnswer(gateway.answer(marked)).errors.first == "password missing")
    }

    @Test func `a 401 has a challenge on both surfaces`() {
        var gateway = TestGateway()
        for request in [
            TestRequest.post("users/index", token: TestGateway.expired.text),
            .get("/v1/cluster", bearer: "dbk_app_1_x"),
        ] {
            let answer = gateway.answer(request)
            #expect(answer.status == 401)
            #expect(answer.headers.contains { "\($0.0)" == "WWW-Authenticate" })
        }
    }

    @Test func `the date is that of the specification`() {
        var date = HTTPDate()
        for (second, text) in [
            (784_111_777, "Sun, 06 Nov 1994 08:49:37 GMT"), (0, "Thu, 01 Jan 1970 00:00:00 GMT"),
            (951_827_696, "Tue, 29 Feb 2000 12:34:56 GMT"),
        ] {
            date.advance(to: Timestamp(microseconds: Int64(second) * 1_000_000 + 999_999))
            #expect(date.text == text)
        }
    }
}
