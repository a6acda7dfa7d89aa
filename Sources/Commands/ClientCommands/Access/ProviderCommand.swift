import Bytes
package import CommandLine
import JSON
import Linux
import Records

/// `daybook sso set | show | test | delete`: the provider at which people sign in.
package enum ProviderCommand {
    package static let commands: [Command] = [
        Command(
            words: ["sso", "set"], summary: "set up or change sign-in by OpenID Connect",
            details: """
                Only the given settings change. With --issuer, --client-id or --new-secret, the client
                secret is read from a prompt or standard input. Requires an administrator token.
                --map takes a role, or else a level: viewer, auditor, cluster-auditor, editor or
                administrator.
                For a provider inside your network, first start the gateways with --sink-allow HOST,
                and with --sink-ca FILE if its certificate is from a private certificate authority.
                """,
            flags: Flag.connection + settingFlags,
            examples: [
                "daybook sso set --issuer https://example.okta.com --client-id daybook "
                    + "--map it-staff=planox2/administrator",
                "daybook sso set --new-secret < secret.txt", "daybook sso set --passwords=false",
            ], isDestructive: { _ in true }, run: set),
        Command(
            words: ["sso", "show"], aliases: ["list"], summary: "show the settings of sign-in",
            flags: Flag.connection + [.json],
            examples: ["daybook sso show", "daybook sso show --json"], run: show),
        Command(
            words: ["sso", "test"], summary: "try a sign-in, and show its claims and roles",
            details: """
                Prints an address to open in a browser, then reads the address at which the browser
                ends. No user or session is created. Exits with 1 if the sign-in would be refused.
                """,
            flags: Flag.connection + [.json],
            examples: ["daybook sso test", "daybook sso test --json"], run: TestLogin.run),
        Command(
            words: ["sso", "delete"], summary: "remove the provider, and end its sessions",
            details: "Passwords work again. Users of the provider have none until you set one.",
            flags: Flag.connection + [
                AccessChanges.confirmFlag, .json,
            ],
            examples: ["daybook sso delete", "daybook sso delete --confirm"],
            isDestructive: { _ in true }, run: delete),
    ]

    private static let path: String = "/v1/sso"
    private static let settingFlags: [Flag] = [
        .value("issuer", "URL", "the provider's issuer"),
        .value("client-id", "ID", "Daybook's client id at the provider"),
        .value(
            "auth-method", "NAME", "client_secret_basic or client_secret_post (at first: auto)"),
        .repeated(
            "map", "VALUE=APP/ROLE",
            "role for a value of the claim; may be repeated, and replaces all; none removes all"),
        .value("claim", "NAME", "claim whose values are mapped (at first: groups)"),
        .repeated("scope", "SCOPE", "may be repeated (at first: openid, email, profile)"),
        .value("redirect-uri", "URL", "where people return (at first: the console's address)"),
        .value("label", "TEXT", "the provider's name on the login page"),
        .value("record", "KIND", "new users' account type: client, employee (at first) or liaison"),
        .value("session-hours", "N", "how long a sign-in lasts, up to 168 (at first: 12)"),
        .toggle("accept-unverified-addresses", "let in people whose address is not verified"),
        .toggle("carry-links", "let new accounts take over the linked users with their addresses"),
        .toggle("passwords", "=false turns passwords off, except for cluster administrators"),
        AccessChanges.confirmFlag,
        .toggle("new-secret", "replace the client secret"), .json,
    ]

    private static func set(_ arguments: Arguments) throws -> ExitCode {
        var body = try settings(arguments)
        let client = try HTTPClient(arguments)
        let stored = try JSONAnswer(try client.answer(to: HTTPRequest(target: path)))
        let root = stored.document.root
        if !stored.isTrue("configured", root) {
            guard arguments.value("issuer") != nil, arguments.value("client-id") != nil else {
                throw UsageError("sign-in is not set up yet: give --issuer and --client-id")
            }
            if arguments.value("redirect-uri") == nil {
                let gateway = try Gateways(arguments).endpoints[0].url
                let console = stored.optionalText("redirect_uri", root)
                body.add("redirect_uri", console ?? "\(gateway)/console/")
            }
        }
        if arguments.value("issuer") != nil || arguments.value("client-id") != nil
            || arguments.isSet("new-secret")
        {
            body.add("client_secret", try readSecret())
        }
        let endsPasswords =
            arguments.value("passwords") == "false" && stored.isTrue("passwords", root)
        // With the secret on standard input, a person at a terminal cannot be asked.
        let movesWatched =
            arguments.value("issuer") != nil && stored.isTrue("configured", root)
            && AccessChanges.isWatched(arguments)
        let advice =
            endsPasswords
            ? "have them link their accounts, or add --confirm"
            : movesWatched ? "add --confirm to go on" : nil
        let (changed, isShown) = try change("PUT", body.jsonBytes, refusingWith: advice, arguments)
        let words =
            text(changed) + removedMapping(from: stored, to: changed)
            + (stored.isTrue("configured", root) ? "" : KeyReminder.text) + nextStep(arguments)
            + CarriedLinkLines.newClient(from: stored, to: changed)
        write(changed, as: words, arguments)
        if !arguments.all("map").isEmpty { warnOfOwnAuditors(changed) }
        if !isShown { AccessChanges.show(changed, arguments) }
        return .done
    }

    /// Sends a change. With `advice`, a lockout needs --confirm where nobody can be asked.
    private static func change(
        _ method: String, _ body: [UInt8], refusingWith advice: String?, _ arguments: Arguments
    ) throws -> (response: JSONAnswer, isShown: Bool) {
        let client = try HTTPClient(arguments)
        return try AccessChanges.make(
            stopping: advice != nil || AccessChanges.asks(arguments), advice: advice ?? "",
            arguments
        ) { stops in
            let query = stops ? "?stop_at_lockout=true" : ""
            let request = HTTPRequest(
                method: method, target: path + query,
                contentType: body.isEmpty ? nil : "application/json", body: body,
                headers: [IdempotentRequest.key])
            return try JSONAnswer(try client.answer(to: request))
        }
    }

    private static func write(_ response: JSONAnswer, as words: String, _ arguments: Arguments) {
        StandardStream.output.write(
            arguments.isSet("json") ? response.raw(response.document.root) + "\n" : words)
    }

    /// Warns of mapped roles that only share the Auditor level's name.
    private static func warnOfOwnAuditors(_ answer: JSONAnswer) {
        let rows = answer.elements("mapping", answer.document.root).filter {
            answer.text("role", $0) == "auditor"
        }
        for slug in Set(rows.map { Printable.text(answer.text("application", $0)) }).sorted() {
            StandardStream.error.write(
                "\(slug)/auditor is a role that was created here, and may allow changes. "
                    + "For the Auditor level, map \(slug)/\(AuditorRole.slug)\n")
        }
    }

    private static func nextStep(_ arguments: Arguments) -> String {
        if ["issuer", "client-id", "redirect-uri"].contains(where: { arguments.value($0) != nil }) {
            return "next: allow the redirect address at the provider, then run `daybook sso test`\n"
        }
        return arguments.isSet("new-secret")
            ? "next: run `daybook sso test`, because only a sign-in checks the secret\n" : ""
    }

    /// The rows that a change took out of the mapping.
    private static func removedMapping(from old: JSONAnswer, to new: JSONAnswer) -> String {
        let kept = mapping(new)
        let removed = mapping(old).filter { !kept.contains($0) }
        return removed.map { "no longer mapped: \(Printable.text($0))\n" }.joined()
    }

    private static func mapping(_ answer: JSONAnswer) -> [String] {
        answer.elements("mapping", answer.document.root).map {
            "\(answer.text("value", $0))=\(answer.text("application", $0))/\(answer.text("role", $0))"
        }
    }

    private static func settings(_ arguments: Arguments) throws(UsageError) -> JSONObject {
        let (scopes, mapping) = (arguments.all("scope"), arguments.all("map"))
        var body: JSONObject = [
            "issuer": arguments.value("issuer"), "client_id": arguments.value("client-id"),
            "redirect_uri": arguments.value("redirect-uri"), "claim": arguments.value("claim"),
            "label": arguments.value("label"), "record": arguments.value("record"),
            "auth_method": arguments.value("auth-method"), "scopes": scopes.isEmpty ? nil : scopes,
            "session_hours": try arguments.number("session-hours", in: 1...168),
        ]
        for (flag, member) in [
            ("passwords", "passwords"), ("carry-links", "carry_links"),
            ("accept-unverified-addresses", "accept_unverified_addresses"),
        ] where arguments.value(flag) != nil {
            body.add(member, arguments.isSet(flag))
        }
        let rows: [JSONObject] = try mapping.filter { $0 != "none" }.map(mappingRow)
        if !mapping.isEmpty { body.add("mapping", rows) }
        return body
    }

    private static func mappingRow(_ text: String) throws(UsageError) -> JSONObject {
        // A value may have equals signs itself, as in `cn=it,dc=example`.
        let parts = text.split(separator: "=", omittingEmptySubsequences: false)
        guard parts.count > 1, let role = parts.last?.split(separator: "/"), role.count == 2 else {
            throw UsageError("--map takes VALUE=APP/ROLE, such as it=planox2/administrator")
        }
        let value: String = parts.dropLast().joined(separator: "=")
        return ["value": value, "application": String(role[0]), "role": String(role[1])]
    }

    private static func readSecret() throws -> String {
        let secret = try InputLine.read(prompt: "Client secret (not shown): ", isHidden: true)
        guard !secret.isEmpty else {
            throw UsageError(
                "the client secret is missing: type it at the prompt, or pass it on standard input")
        }
        return secret
    }

    private static func show(_ arguments: Arguments) throws -> ExitCode {
        try HTTPClient.show(HTTPRequest(target: path), arguments) { body throws(CommandFailure) in
            text(try JSONAnswer(body))
        }
    }

    private static func text(_ answer: JSONAnswer) -> String {
        let root = answer.document.root
        guard answer.isTrue("configured", root) else {
            return "sign-in is not set up: run `daybook sso set --issuer URL --client-id ID`\n"
        }
        let rows = mapping(answer).map { "map: \($0)" }
        let secret =
            answer.isTrue("secret_readable", root)
            ? "stored" : "unreadable: this gateway needs the target key, or the secret again"
        let lines = [
            "issuer: \(answer.text("issuer", root))",
            "client id: \(answer.text("client_id", root))",
            "client secret: \(secret)", "redirect address: \(answer.text("redirect_uri", root))",
            "auth method: \(answer.text("auth_method", root))",
            "label: \(answer.optionalText("label", root).flatMap { $0.isEmpty ? nil : $0 } ?? "-")",
            "scopes: \(answer.texts("scopes", root).joined(separator: " "))",
            "account type of new users: \(answer.text("record", root))",
            "session hours: \(answer.text("session_hours", root))",
            "passwords: \(answer.isTrue("passwords", root) ? "on" : "only for cluster administrators")",
            "unverified addresses: \(answer.isTrue("accept_unverified_addresses", root) ? "accepted" : "refused")",
            "claim: \(answer.text("claim", root))",
        ]
        return (lines + (rows.isEmpty ? ["map: none, so nobody can sign in"] : rows))
            .map { Printable.text($0) + "\n" }.joined() + keptRights(answer)
            + CarriedLinkLines.text(answer)
    }

    /// Lists users with rights that the provider does not control, and how to revoke them; may be
    /// empty.
    static func keptRights(_ answer: JSONAnswer) -> String {
        guard let users = answer.member("kept_rights", answer.document.root),
            let count = Int(answer.text("count", users)), count > 0
        else { return "" }
        var lines = answer.texts("first", users).map { "  \(Printable.text($0))\n" }
        if count > lines.count { lines.append("  and \(count - lines.count) more\n") }
        return "rights that stay whatever the provider's groups say:\n" + lines.joined()
            + "to take them from a linked user: daybook user update EMAIL --role none "
            + "--assigned-roles-only --cluster-administrator=false\n"
    }

    private static func delete(_ arguments: Arguments) throws -> ExitCode {
        let (response, isShown) = try change(
            "DELETE", [], refusingWith: "give them passwords first, or add --confirm", arguments)
        if !isShown { AccessChanges.show(response, arguments) }
        write(
            response,
            as: "sign-in is off, and passwords are on\n" + AccessChanges.restoreCommands(response),
            arguments)
        return .done
    }
}
