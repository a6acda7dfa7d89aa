import Bytes
import JSON
import Linux

/// What linked users need to log in without the provider.
enum Unlinking {
    /// The mapped roles that a new password takes away; nil unless the user is known to be linked.
    static func rolesAtStake(_ arguments: Arguments) -> [String]? {
        guard arguments.value("password-file") != nil else { return nil }
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.member("id", arguments.positional[0], to: &body)
        object.close(to: &body)
        guard let answer = try? DirectoryCall.call("users", "read", body, arguments),
            let user = try? DirectoryCall.data(answer), answer.isTrue("linked", user)
        else { return nil }
        return answer.texts("mapped_roles", user)
    }

    /// What the password did to `user`, who had the `mapped` roles, and what the user still needs.
    static func report(
        _ answer: JSONAnswer, _ user: Int, mapped: [String], _ arguments: Arguments
    ) -> String {
        var lines = ["the password unlinked \(answer.text("email", user)) from the provider"]
        if let command = roleCommand(answer, user, mapped: mapped) {
            lines.append("the mapped roles are gone; to assign them: \(command)")
        }
        if !answer.isTrue("cluster_administrator", user),
            let body = try? HTTPClient(arguments).answer(to: HTTPRequest(target: "/v1/sso/login")),
            let login = try? JSONAnswer(body), !login.isTrue("passwords", login.document.root)
        {
            lines.append(
                "passwords are off, so this one is refused until: daybook sso set --passwords")
        }
        return lines.map { Printable.text($0) + "\n" }.joined()
    }

    /// The linked users, each with the command that lets them in; empty if there are none.
    static func linkedUsers(_ arguments: Arguments) throws -> String {
        var lines: [String] = []
        try DirectoryCall.pages("users", arguments) { answer, users in
            for user in users where answer.isTrue("linked", user) {
                if answer.isTrue("suspended", user) { continue }
                let command =
                    roleCommand(answer, user, mapped: answer.texts("mapped_roles", user))
                    ?? "daybook user update \(answer.text("id", user))"
                lines.append("\(answer.text("email", user)): \(command) --password-file FILE")
            }
        }
        guard !lines.isEmpty else { return "" }
        return "these users cannot log in, and show as linked, until they get a password; "
            + "--role keeps the roles that the provider gave:\n"
            + lines.map { "  \(Printable.text($0))\n" }.joined()
    }

    /// Adds `mapped` to the assigned roles, all of which --role replaces; nil if none is missing.
    private static func roleCommand(_ answer: JSONAnswer, _ user: Int, mapped: [String]) -> String?
    {
        let assigned = answer.texts("roles", user)
        let missing = mapped.filter { !assigned.contains($0) }
        guard !missing.isEmpty else { return nil }
        return "daybook user update \(answer.text("id", user))"
            + (assigned + missing).map { " --role \($0)" }.joined()
    }
}
