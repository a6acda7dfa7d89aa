package import CommandLine
import HTTPWire
import Linux

/// `daybook health`: the health check of a container, whose image has no curl.
package enum HealthCommand {
    package static let commands: [Command] = [
        Command(
            words: ["health"], summary: "check that this host's node votes and has caught up",
            details: """
                Asks /health/member of `daybook serve`, and needs no token. Exits with 0 if the host
                is a working member, and otherwise prints the reason and exits with 3.
                """,
            flags: Flag.gateway.filter { $0.name != "token-file" },
            examples: [
                "daybook health", "daybook health --to https://db2.example.com:7400 --ca ca.pem",
            ], run: run)
    ]

    private static func run(_ arguments: Arguments) throws -> ExitCode {
        let endpoints = try Endpoint.list(orLocal: arguments.value("to"))
        guard endpoints.count == 1 else { throw UsageError("--to takes one host for this command") }
        let needsAuthority = endpoints[0].isSecure && endpoints[0].fingerprint == nil
        let client = try HTTPClient(
            endpoints, token: nil,
            security: needsAuthority ? try TLSContext.client(authority: arguments.value("ca")) : nil
        )
        let (head, body): (HTTPResponseHead, [UInt8])
        do throws(HTTPFailure) {
            head = try client.send(HTTPRequest(target: "/health/member"))
            body = try client.collectBody(limit: 65_536)
        } catch { throw error.failure }
        let status = head.status
        // An excluded host refuses every route, with a problem document.
        if status == 503, body.first == UInt8(ascii: "{") {
            throw ServiceRefusal(head, body).failure
        }
        let text = Printable.lines(String(decoding: body, as: UTF8.self))
        guard status == 200 && text == "ready\n" || status == 503 else {
            throw CommandFailure(
                .notReady, "\(endpoints[0].url) is no `daybook serve` of release 0.7.0 or later")
        }
        StandardStream.output.write(text)
        return status == 200 ? .done : .notReady
    }
}
