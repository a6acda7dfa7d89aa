import HTTPWire
import Testing

@testable import Gateway

/// The files of the web console as they are served.
@Suite struct ConsoleTests {
    private static func gateway() -> TestGateway {
        var gateway = TestGateway(hasDirectory: false)
        gateway.core.console = Console(
            files: [
                ("index.html", Array("<script src=\"BUILD/main.js\">".utf8)),
                ("main.js", Array("1".utf8)),
            ], settings: ["application": "planox2"])
        return gateway
    }

    private static func get(_ path: String, _ gateway: inout TestGateway) -> Response? {
        guard case .respond(let answer) = gateway.admit(.get(path, bearer: "")).admission else {
            return nil
        }
        return answer
    }

    @Test func `the page names its modules by what they hold, and they are kept for good`() throws {
        var gateway = Self.gateway()
        let page = try #require(Self.get("/console/", &gateway))
        let text = String(decoding: page.body, as: UTF8.self)
        let module = try #require(text.split(separator: "\"").dropFirst().first)
        #expect(page.status == 200 && module.hasSuffix("/main.js") && !text.contains("BUILD"))
        let script = try #require(Self.get("/console/\(module)", &gateway))
        #expect(script.status == 200 && script.body == Array("1".utf8))
        #expect(script.headers.contains { $0.1.contains("immutable") })
        #expect(page.headers.contains { $0.1.contains("require-trusted-types-for") })
        // The path belongs to another release.
        #expect(Self.get("/console/000000000000/main.js", &gateway)?.status == 404)
        #expect(Self.get("/console", &gateway)?.status == 308)
        #expect(
            Self.get("/console/settings.json", &gateway)?.body
                == Array(#"{"application":"planox2"}"#.utf8))
    }
}
