import Bytes
import HTTPWire
import Testing

@testable import Gateway

struct StrictRequestTests {
    private static let prefer: (String, String) = ("Prefer", "handling=strict")

    private func handling(_ request: TestRequest) -> RequestHandling {
        var gateway = TestGateway()
        _ = gateway.admit(request)
        return gateway.core.handling
    }

    private func errors(_ request: TestRequest) throws -> [String] {
        var gateway = TestGateway()
        var request: TestRequest = request
        request.headers.append(Self.prefer)
        return try TestAnswer(gateway.answer(request)).errors
    }

    @Test func `no route lists a parameter twice, which the quick test relies on`() {
        for route in Router.standard.routes {
            let names: [ParameterName] = route.parameters.map(\.name)
            #expect(Set(names).count == names.count, "\(route.label)")
        }
    }

    @Test func `a parameter of another route is unknown, and null is missing`() throws {
        let request: TestRequest = .create(["email": "\"a\"", "stoptime": "1", "gone": "null"])
        #expect(handling(request).ignoredParameters == "email, stoptime")
        #expect(try errors(request) == ["email unrecognized", "stoptime unrecognized"])
        #expect(try errors(.create(["gone": "null", "stop\\u005ftime": "\"2026-11-25\""])) == [])
    }

    @Test func `members of groups are named with their group`() {
        func ignored(_ members: KeyValuePairs<String, String>) -> String {
            handling(.post("tokens/index", members)).ignoredParameters
        }
        #expect(ignored(["page": #"{"size":1,"number":2}"#]) == "")
        #expect(ignored(["page": #"{"size":1,"number":2}"#, "x": "1"]) == "x")
        #expect(ignored(["page": #"{"sise":1,"seconds":2}"#]) == "page.sise, page.seconds")
        #expect(ignored(["page": "5", "": "1"]) == "page, \"\"")
    }

    @Test func `a native route ignores what stands in the wrong place`() {
        var request: TestRequest = .get("/v1/events/u?unique_id=u&history=true")
        request.body = Array(#"{"revision":1}"#.utf8)
        #expect(handling(request).ignoredParameters == "revision, unique_id")
    }

    @Test func `a body that the route never reads is malformed only in a strict request`() {
        for (query, status) in [("", 200), ("?strict=true", 400)] {
            var gateway = TestGateway()
            var request: TestRequest = .get("/v1/self" + query)
            request.body = Array("{".utf8)
            #expect(gateway.answer(request).status == status)
        }
    }

    @Test func `a request inherits nothing from the one before`() {
        var gateway = TestGateway()
        var first: TestRequest = .create(["x": "1"])
        first.target += "?strict=true&y=1"
        for next in [TestRequest.create(), .get("/v1/self"), .get("/none")] {
            #expect(gateway.answer(first).status == 400)
            #expect(gateway.answer(next).status != 400)
            #expect(gateway.core.handling == RequestHandling())
        }
    }

    @Test func `the token is checked first, and never repeated`() throws {
        #expect(try errors(.create(["x": "1"], token: nil)) == ["token missing"])
        let token: String = TestGateway.application.text
        let header: String = handling(.get("/v1/self?\(token)")).ignoredParameters
        #expect(header.hasPrefix("dbk_app_") && header.contains("redacted"))
    }

    @Test(arguments: [
        ("handling=strict", true), ("wait=5 , Handling = \"Strict\"; a=b", true),
        ("handling=lenient, handling=strict", false), ("a=\"b, handling=strict\"", false),
        ("a=\"\\\"\", handling=strict", true), ("a; handling=strict", false), ("handling", false),
        ("handling=stricter", false), ("handling=\"", false), (",,=;", false),
    ])
    func `the preference is read as RFC 7240 says`(_ header: String, _ isStrict: Bool) {
        var request: TestRequest = .create()
        request.headers = [("Prefer", "respond-async"), ("Prefer", header)]
        #expect(handling(request).isStrict == isStrict)
    }

    @Test(arguments: 0..<4 as Range<UInt64>)
    func `the preference is found among random others, and noise does no harm`(_ seed: UInt64) {
        var random = RandomSource(seed: seed)
        var gateway = TestGateway()
        let pieces: [String] = [",", ";", "=", " ", "\\\\", "\\\"", "handling", "strict"]
        func text(_ pieces: [String]) -> String {
            (0..<random.next() % 8).map { _ in pieces[Int(random.next() % UInt64(pieces.count))] }
                .joined()
        }
        for _ in 0..<200 {
            let isStrict: Bool = random.next() % 2 == 0
            let own: String = isStrict ? "handling=strict" : "handling=lenient"
            let noise: String = text(pieces + ["\"", "\\"])
            var request: TestRequest = .get("/health/live")
            request.headers = [("Prefer", "a=\"\(text(pieces))\", \(own), \(noise)")]
            _ = gateway.admit(request)
            #expect(gateway.core.handling.isStrict == isStrict, "\(request.headers)")
        }
    }

    @Test(
        arguments: [
            ([], 200), ([.actionSuccessful, .mandrillEmailFailed], 200),
            ([.actionSuccessful, .invalidParam], 422),
            ([.permissionDenied, .payloadTooLarge], 422),
            ([.invalidParam, .invalidToken], 401),
            ([.invalidToken, .notReady, .invalidParam], 503),
            ([.applicationCrash], 503), ([.rateLimitExceeded], 503),
        ] as [([Status], Int)])
    func `a bulk post's status is that of its worst line`(_ lines: [Status], _ status: Int) {
        var response = StrictBulkResponse()
        for line in lines { response.add([0x0A], line, isMemoryShort: false) }
        let answer: Response = response.answer(headers: [], retryAfterSeconds: 1)
        #expect(answer.status == status && answer.body.count == lines.count)
    }

    @Test func `after a line that did not fit no line is listed, and all still count`() {
        var response = StrictBulkResponse()
        let line: [UInt8] = Array(repeating: 0x20, count: StrictBulkResponse.bodyBytesWhenShort)
        response.add(line, .actionSuccessful, isMemoryShort: true)
        response.add([0x0A], .actionSuccessful, isMemoryShort: true)
        response.add([0x0A], .notReady, isMemoryShort: false)
        let answer: Response = response.answer(headers: [], retryAfterSeconds: 7)
        #expect(answer.status == 503 && answer.body == line)
        #expect(
            answer.headers.map(\.1) == [
                "total=3, listed=1, refused=0, retry=1, first-failed=3", "7",
            ])
    }
}
