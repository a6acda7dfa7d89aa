import Bytes
import Diagnosis
import HTTPWire
import JSON
import Linux

// Flags and connection setup shared by the commands that talk to a gateway.

extension Flag {
    /// The flags of every command that talks to a gateway.
    package static let connection =
        gateway + [
            .value(
                "as", "NAME",
                "use the address and token that `daybook login NAME` saved")
        ]
    package static let gateway: [Flag] = [
        .value(
            "to", "URL,…",
            "Daybook's address, or several to try in turn (default: the server on this host)"),
        .value("token-file", "FILE", "file with the token (default: the token in DAYBOOK_TOKEN)"),
        .value("ca", "FILE", "CA certificate for an https:// address (default: the system's CAs)"),
    ]
    package static let json = Flag.toggle("json", "print JSON")
    package static let wait = Flag.value(
        "wait", "SECONDS",
        "give up after this long without progress (default: \(Patience.standardSeconds))")
}

/// The secret that a gateway knows its client by. Never a flag: those are seen by everybody.
package enum TokenSource {
    static let limit = 4_096

    /// `login`: a saved one to suggest if there is no token.
    package static func read(_ arguments: Arguments, login: @autoclosure () -> String? = nil) throws
        -> String
    {
        let text: String
        let origin: String
        if let path = arguments.value("token-file") {
            if path.hasSuffix(ServerToken.fileName), let error = SystemUser.readError(of: path),
                error.isAbsent
            {
                throw CommandFailure(
                    .local,
                    "\(error). If the token is lost, run `daybook token reset --data DIR` on the server"
                )
            }
            text = try TextFile.read(path, limit: limit)
            origin = path
        } else if let variable = Environment.value("DAYBOOK_TOKEN"), !variable.isEmpty {
            text = variable
            origin = "DAYBOOK_TOKEN"
        } else {
            let local = Installation.local
            if local.isContainer, local.hasHostList, !SmallFile.exists(ServerToken.path) {
                throw UsageError(
                    "no token: a host gets its own once it has joined. `daybook health` says what it waits for"
                )
            }
            let saved: String =
                login().map { "add --as \(ShellWord.quoted($0)) to use that saved login, " } ?? ""
            throw UsageError(
                "no token: \(saved)give --token-file FILE, or set DAYBOOK_TOKEN. The administrator's token "
                    + "is the file admin-token: in the data directory of `daybook serve`, or where `daybook setup` "
                    + "or `daybook init cluster` wrote it"
            )
        }
        let token = text.split(whereSeparator: \.isWhitespace)
        guard token.count == 1, token[0].utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else {
            throw UsageError("\(origin) does not contain a token: expected one word of ASCII text")
        }
        return String(token[0])
    }
}

extension HTTPClient {
    /// Bytes of a response that is not streamed.
    package static let answerLimit = 64 * 1_024 * 1_024

    /// The client of a command's gateways.
    package convenience init(_ arguments: Arguments, records: Bool = false) throws {
        let gateways = try Gateways(arguments, records: records)
        try self.init(
            gateways.endpoints, token: gateways.token, security: try gateways.security())
        givenFlags = Set(arguments.origins.keys)
        try arguments.notice.printOnce(for: self, gateways)
    }

    /// One exchange; any status but 2xx is a failure. Gateways that cannot serve are passed over while
    /// there are others; one alone gets no second attempt.
    package func answer(
        to request: HTTPRequest, idleNanoseconds: UInt64 = idleNanoseconds, limit: Int = answerLimit
    ) throws(CommandFailure) -> [UInt8] {
        var attempts = 1
        while true {
            do throws(CommandFailure) {
                return try answerOnce(to: request, idleNanoseconds, limit: limit)
            } catch {
                guard isWorthAnother, attempts < addressCount else { throw error }
                attempts += 1
                drop()
            }
        }
    }

    private func answerOnce(to request: HTTPRequest, _ idleNanoseconds: UInt64, limit: Int)
        throws(CommandFailure) -> [UInt8]
    {
        var head = HTTPResponseHead()
        var body: [UInt8] = []
        do throws(HTTPFailure) {
            head = try send(request, idleNanoseconds: idleNanoseconds)
            body = try collectBody(limit: limit)
        } catch {
            throw error.failure
        }
        guard (200..<300).contains(head.status) else {
            throw ServiceRefusal(head, body, givenFlags: givenFlags).failure
        }
        try request.validateResponse(head)
        return body
    }

    /// Sends the request of a command, and prints the answer as it is or as `describe` puts it for
    /// people.
    package static func show(
        _ request: HTTPRequest, _ arguments: Arguments,
        _ describe: ([UInt8]) throws(CommandFailure) -> String
    ) throws -> ExitCode {
        try show(response: HTTPClient(arguments).answer(to: request), arguments, describe)
    }

    package static func show(
        response answer: [UInt8], _ arguments: Arguments,
        _ describe: ([UInt8]) throws(CommandFailure) -> String
    ) throws -> ExitCode {
        StandardStream.output.write(
            arguments.isSet("json")
                ? answer + (answer.last == 0x0A ? [] : [0x0A])
                : Array(try describe(answer).utf8))
        return .done
    }
}
