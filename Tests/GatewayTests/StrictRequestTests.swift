import Bytes
import HTTPWire
import Records
import Testing

@testable import Gateway

struct StrictRequestTests {
    private func handling(_ request: TestRequest) -> RequestHandling {
        var gateway = TestGateway()
        _ = gateway.admit(request)
        return gateway.core.handling
    }

    private func errors(_ request: TestRequest) throws -> [String] {
        var gateway = TestGateway()
        return try TestAnswer(gateway.answer(request)).errors
    }

    @Test func `no route lists a parameter twice, which the quick test relies on`() {
        for route in Router.standard.routes {
            let names: [ParameterName] = route.parameters.map(\.name)
            #expect(Set(names).count == names.count, "\(route.label)")
        }
    }

    private func strict(_ request: TestRequest) -> TestRequest {
        var request: TestRequest = request
        request.headers.append(("Prefer", "handling=strict"))
        return request
    }

    @Test func `a parameter of another route is unknown, and null is missing`() throws {
        let request: TestRequest = .create(["email": "\"a\"", "stoptime": "1", "gone": "null"])
        #expect(handling(request).ignoredParameters == "email, stoptime")
        #expect(try errors(strict(request)) == ["email unrecognized", "stoptime unrecognized"])
        let escaped: TestRequest = .create(["gone": "null", "stop\\u005ftime": "\"2026-11-25\""])
        #expect(try errors(strict(escaped)) == [])
    }

    @Test func `members of groups are named with their group`() throws {
        func unknown(_ members: KeyValuePairs<String, String>) throws -> [String] {
            try errors(.post("tokens/index", members)).filter { $0.hasSuffix("unrecognized") }
                .map { String($0.prefix { $0 != " " }) }
        }
        #expect(try unknown(["page": #"{"size":1,"number":2,"_":3}"#]) == [])
        #expect(try unknown(["page": #"{"size":1,"number":2}"#, "x": "1"]) == ["x"])
        #expect(try unknown(["page": #"{"sise":1,"seconds":2}"#]) == ["page.sise", "page.seconds"])
        #expect(try unknown(["page": "5", "": "1"]) == ["page", ""])
    }

    @Test func `a native route refuses what stands in the wrong place`() throws {
        var request: TestRequest = .get("/v1/events/u?unique_id=u&history=true")
        request.body = Array(#"{"revision":1}"#.utf8)
        #expect(try errors(request) == ["revision unrecognized", "unique_id unrecognized"])
    }

    @Test func `only a lenient route ignores a malformed body that it never reads`() {
        var gateway = TestGateway()
        var requests: [TestRequest] = [.get("/v1/self"), .get("/health/host")]
        for index in requests.indices { requests[index].body = Array("dry_run=true".utf8) }
        #expect(requests.map { gateway.answer($0).status } == [400, 200])
    }

    @Test func `one edit is what the general distance says`() {
        var random = RandomSource(seed: 1)
        func word() -> [UInt8] {
            (0..<random.next() % 6).map { _ in UInt8(97 + random.next() % 3) }
        }
        func letters(_ word: [UInt8]) -> [Character] { word.map { Character(Unicode.Scalar($0)) } }
        for _ in 0..<2_000 {
            let (left, right) = (word(), word())
            let distance = Spelling.distance(letters(left), letters(right))
            #expect(KeptMembers.isWithinOneEdit(left, right) == (distance <= 1), "\(left) \(right)")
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
        #expect(try errors(strict(.create(["x": "1"], token: nil))) == ["token missing"])
        let token: String = TestGateway.application.text
        let header: String = handling(.get("/health/live?\(token)")).ignoredParameters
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
        var response = BulkResponse()
        for line in lines { response.add([0x0A], line, isMemoryShort: false) }
        let answer: Response = response.answer(headers: [], retryAfterSeconds: 1)
        #expect(answer.status == status && answer.body.count == lines.count)
    }

    @Test func `after a line that did not fit no line is listed, and all still count`() {
        var response = BulkResponse()
        let line: [UInt8] = Array(repeating: 0x20, count: BulkResponse.bodyBytesWhenShort)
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
