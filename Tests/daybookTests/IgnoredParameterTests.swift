import CommandLine
import HTTPWire
import Testing

/// A gateway of the previous release records a bulk post without the parameters that it does not know.
struct IgnoredParameterTests {
    private func validate(ignored: String) throws {
        var reader = HTTPResponseReader()
        reader.bytes += Array(
            "HTTP/1.1 200 OK\r\nDaybook-Ignored-Parameters: \(ignored)\r\nContent-Length: 0\r\n\r\n"
                .utf8)
        guard case .head(let head) = try reader.next() else { preconditionFailure("no head") }
        try HTTPRequest(
            method: "POST", target: "/v1/events?time_zone=UTC&correct=both&recovered=true",
            contentType: "application/x-ndjson", body: Array("{}\n".utf8)
        ).validateResponse(head)
    }

    @Test(arguments: ["time_zone", "correct, time_zone", "recovered"])
    func `a post fails if one of its parameters was ignored`(_ ignored: String) {
        #expect(throws: CommandFailure.self) { try validate(ignored: ignored) }
    }

    @Test func `an ignored correction, or a name that was not sent, fails nothing`() throws {
        try validate(ignored: "correct, zone")
    }
}
