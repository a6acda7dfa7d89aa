package import Delivery

/// Why the provider's word does not let somebody in. The text has no secret, code or token.
package struct ProviderProblem: Error, Equatable, Sendable {
    package let text: String
    /// No usable answer came, as opposed to one that was rejected.
    package let isUnreachable: Bool
    /// The set-up is at fault, so nobody can sign in. A caller's bad code never counts as that.
    let affectsEverybody: Bool

    package init(_ text: String, isUnreachable: Bool = false, affectsEverybody: Bool = false) {
        self.text = text
        self.isUnreachable = isUnreachable
        self.affectsEverybody = affectsEverybody
    }

    /// The text for an administrator, who is to learn of both flags before restarting for one.
    var advice: String {
        guard text.contains("--sink-allow") else { return text }
        return text + " Restart each gateway, or `daybook serve`, with --sink-allow and the "
            + "provider's host, and also with --sink-ca if its certificate is from a private CA."
    }

    var refusal: Refusal { Refusal(isUnreachable ? .notReady : .invalidToken, text) }

    /// The provider's `text` as a message may have it: short, and in printable ASCII.
    static func quoted(_ text: String) -> String {
        let shown = text.utf8.prefix(200).map { (0x20...0x7E).contains($0) ? $0 : 0x3F }
        return "\"\(String(decoding: shown, as: UTF8.self))\""
    }
}

/// Sends requests to the provider of sign-in, by verified HTTPS and without following redirects.
package protocol ProviderClient {
    /// Blocks. Posts `form`, or gets without one. A body over `ProviderJSON.byteLimit` is a problem.
    func send(
        to address: ServiceAddress, headers: [String], form: [UInt8]?
    ) throws(ProviderProblem) -> (status: Int, body: [UInt8])

    /// Takes note of a problem that affects everybody, or with nil that a code was redeemed.
    func noteRedemption(failure: ProviderProblem?)
}

extension ProviderClient {
    /// The JSON object of a success. `name` is what messages call the endpoint.
    func object(
        from address: ServiceAddress, name: String, headers: [String] = [], form: [UInt8]? = nil
    ) throws(ProviderProblem) -> ProviderJSON {
        let (status, body) = try send(
            to: address, headers: headers + ["Accept: application/json"], form: form)
        guard status != 200 else { return try ProviderJSON(body, name: "answer of the \(name)") }
        // A description may quote the request, so only the error's code is shown.
        let code = (try? ProviderJSON(body, name: name))?.text("error")
        let explanation = code.flatMap { code in
            ProviderJSON.errors[code].map { " (\(code)): \($0)" }
        }
        throw ProviderProblem(
            "The provider's \(name) answered HTTP \(status)\(explanation ?? "").",
            isUnreachable: status >= 500 || status == 429,
            affectsEverybody: code.map(ProviderJSON.clientErrors.contains) ?? false)
    }
}
