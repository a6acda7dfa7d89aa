import Bytes
import CommandLine
import JSON
import Linux

/// `daybook sso test`: a sign-in that only shows what would come of it.
enum TestLogin {
    static func run(_ arguments: Arguments) throws -> ExitCode {
        // Fails before the visit to the browser if the token is no administrator's.
        _ = try HTTPClient(arguments).answer(to: HTTPRequest(target: "/v1/sso"))
        let begun = try DirectoryCall.call("sessions", "begin_sso", [:], arguments)
        let data = try DirectoryCall.data(begun)
        StandardStream.error.write(
            "Open this address in a browser, and sign in:\n\(Printable.text(begun.text("url", data)))\n"
        )
        let returned = parameters(
            of: try InputLine.read(prompt: "Address at which the browser ends: ", isHidden: false))
        guard returned["state"] == begun.text("state", data) else {
            throw CommandFailure(.refused, "this is not the address at which that sign-in ended")
        }
        guard let code = returned["code"] else {
            let reason = returned["error_description"] ?? returned["error"] ?? "it sent no code"
            throw CommandFailure(.refused, "the provider refused: \(Printable.text(reason))")
        }
        let members: JSONObject = [
            "code": code, "verifier": begun.text("verifier", data), "iss": returned["iss"],
        ]
        let request = IdempotentRequest.post("/v1/sso/test", members)
        let answer = try JSONAnswer(try HTTPClient(arguments).answer(to: request))
        let root = answer.document.root
        StandardStream.output.write(
            arguments.isSet("json") ? answer.raw(root) + "\n" : text(answer))
        if let problem = answer.optionalText("problem", root) {
            throw CommandFailure(.refused, "this sign-in would be refused: \(problem)")
        }
        return .done
    }

    private static func text(_ answer: JSONAnswer) -> String {
        let (document, root) = (answer.document, answer.document.root)
        var lines = ["claims:"]
        if let claims = answer.member("claims", root), document.kind(claims) == .object {
            var next = document.firstChild(of: claims)
            while let name = next {
                lines.append("  \(answer.raw(name)): \(answer.raw(document.value(of: name)))")
                next = document.nextName(after: name, in: claims)
            }
        }
        let roles = answer.texts("roles", root)
        lines.append("roles: " + (roles.isEmpty ? "none" : roles.joined(separator: " ")))
        let user = answer.optionalText("user", root) ?? ""
        switch answer.optionalText("outcome", root) {
        case "new_user": lines.append("user: a new one would be created")
        case "existing_user": lines.append("user: \(user)")
        case "needs_password":
            lines.append("user: \(user), but only after giving that user's Daybook password once")
        default: break
        }
        return lines.map { Printable.text($0) + "\n" }.joined() + ProviderCommand.keptRights(answer)
    }

    /// Those of an address's query.
    private static func parameters(of address: String) -> [String: String] {
        let query = address.prefix { $0 != "#" }.drop { $0 != "?" }.dropFirst()
        var found: [String: String] = [:]
        for pair in query.split(separator: "&") {
            let parts = pair.split(separator: "=", maxSplits: 1)
            guard parts.count == 2,
                let value = PercentEncoding.decode(
                    parts[1].utf8.map { $0 == UInt8(ascii: "+") ? UInt8(ascii: " ") : $0 })
            else { continue }
            found[String(parts[0])] = String(decoding: value, as: UTF8.self)
        }
        return found
    }
}
