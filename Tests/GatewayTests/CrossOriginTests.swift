import HTTPWire
import Testing

@testable import Gateway

@Suite struct CrossOriginTests {
    static let origins = ["https://orders.example.com", "http://10.0.0.7:8080"]

    private func head(_ method: String, _ path: String, _ headers: [String]) -> HTTPConnection {
        var connection = HTTPConnection(now: 0)
        let lines = ["\(method) \(path) HTTP/1.1", "Host: a"] + headers + ["", ""]
        connection.receive(Array(lines.joined(separator: "\r\n").utf8).span, now: 0)
        precondition(connection.advance(now: 0) == .head)
        return connection
    }

    @Test func `an origin is allowed where it is named, byte for byte`() {
        func allowed(_ origin: String, _ origins: [String] = Self.origins) -> String? {
            let connection = head("POST", "/", ["Origin: \(origin)"])
            return CrossOrigin.allowed(connection.head, connection.bytes.span, by: origins)
        }
        for origin in Self.origins { #expect(allowed(origin) == origin) }
        for origin in [
            "null", "https://orders.example.com:443", "https://orders.example.com.evil.com",
            "http://orders.example.com", "https://Orders.example.com", "*",
        ] { #expect(allowed(origin) == nil, "\(origin)") }
        #expect(allowed(Self.origins[0], []) == nil)
        let without = head("POST", "/", [])
        #expect(CrossOrigin.allowed(without.head, without.bytes.span, by: Self.origins) == nil)
    }

    @Test func `a preflight is allowed what it asks for, on any path`() throws {
        func preflight(
            _ method: String, _ path: String,
            _ headers: [String] = ["Access-Control-Request-Method: POST"]
        ) -> Response? {
            let connection = head(method, path, headers)
            return CrossOrigin.preflight(connection.head, connection.bytes.span)
        }
        let answer = try #require(preflight("OPTIONS", "/api/v1/audit_events_fmp/create"))
        #expect(answer.status == 204)
        #expect(
            answer.headers.map { "\($0.0): \($0.1)" }.first == "Access-Control-Allow-Methods: POST")
        let asked = [
            "Access-Control-Request-Method: PATCH", "Access-Control-Request-Headers: a,x-b",
        ]
        let headers = try #require(preflight("OPTIONS", "/api/v1/nothing/create", asked)).headers
        #expect(headers[0].1 == "PATCH" && headers[1].1.hasSuffix(", a, x-b"))
        #expect(preflight("OPTIONS", "/v1/events", []) == nil)
        #expect(preflight("POST", "/v1/events") == nil)
    }
}
