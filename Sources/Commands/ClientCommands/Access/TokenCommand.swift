package import CommandLine
import JSON
import Linux
import Records

/// `daybook token create | list | delete`.
package enum TokenCommand {
    package static let commands: [Command] = [
        Command(
            words: ["token", "create"], summary: "create a token and show its secret once",
            flags: Flag.connection + [
                .value(
                    "application", "SLUG",
                    "application that owns the token, such as planox2 (required unless --kind admin)"
                ),
                .value("name", "NAME", "display name"),
                .repeated(
                    "permission", "P",
                    "allow only this, such as audit_events_fmp/create to record events; * is a wildcard; may be repeated"
                ),
                .value("kind", "KIND", "app (default), admin or ping"),
                .toggle(
                    "ping",
                    "make a key with which cron jobs report by calling a URL; --name is their host"),
                .reach(
                    "its scope: own (its application's events) or all (default: own, unless "
                        + "you changed the role `application`)"),
                .value(
                    "expires", "WHEN", "a time, or how long it lasts, such as 90d (default: never)"),
                .value(
                    "out", "FILE",
                    "write the secret to a new file with mode 0600 instead of printing it"), .json,
            ],
            examples: [
                "daybook token create --application planoorder --name imports --out imports.token",
                "daybook token create --application planox2 --permission audit_events_fmp/create",
                "daybook token create --application planox2 --name reports --reach all --expires 90d",
                "daybook token create --ping --application planox2 --name web1",
                "daybook token create --kind admin --name second --out second.token",
            ], run: create),
        Command(
            words: ["token", "list"], aliases: ["index"],
            summary: "list tokens, without their secrets",
            flags: Flag.connection + [.json],
            examples: ["daybook token list", "daybook token list --json"],
            run: list),
        Command(
            words: ["token", "delete"], aliases: ["revoke"], operands: "ID|NAME", operandCount: 1,
            summary: "revoke a token permanently",
            details: """
                The token stays in `daybook token list`, marked as revoked. Tokens that were made with
                it go on working, and are listed.
                """,
            flags: Flag.connection,
            examples: [
                "daybook token delete imports",
                "daybook token delete 0123456789abcdef --token-file admin-token",
            ], isDestructive: { _ in true }, run: delete),
    ]

    static func create(_ arguments: Arguments) throws -> ExitCode {
        let body = try parameters(arguments)
        let path = try newFile(arguments)
        let answer = try DirectoryCall.call("tokens", "create", body, arguments)
        let data = try DirectoryCall.data(answer)
        let id = answer.text("id", data)
        guard let secret = answer.member("token", data).map({ answer.raw($0) }) else {
            throw CommandFailure(
                .refused,
                "token \(id) was created, but the response lacks its secret: revoke it with "
                    + "`daybook token delete \(id)`"
            )
        }
        try hand(over: String(secret.dropFirst().dropLast()), id: id, path, arguments)
        if arguments.value("kind") == "admin", arguments.all("permission").isEmpty {
            StandardStream.error.write(
                "token \(id) has all permissions (`*`) and administers the cluster; use "
                    + "--permission to grant fewer\n")
        }
        if arguments.value("kind") != "admin" { warnOfUnusable(arguments.all("permission")) }
        return .done
    }

    /// Gateways accept these permissions for an application's token, but never honour them.
    private static func warnOfUnusable(_ permissions: [String]) {
        let unusable = permissions.filter { permission in
            let parts = permission.split(separator: "/").map(String.init)
            return parts.count == 2 && !Permission.isOfEvents(parts[0], parts[1])
        }
        guard !unusable.isEmpty else { return }
        Warnings.print(
            "warning: an application's token cannot use \(unusable.joined(separator: ", ")): that "
                + "needs --kind admin"
                + (unusable.contains("administration/replay")
                    ? ". To learn of erasures, `daybook replay --removals` needs only events/replay"
                    : ""))
    }

    /// The value of `--out`, checked before a token is made for it.
    static func newFile(_ arguments: Arguments) throws(CommandFailure) -> String? {
        guard let path = arguments.value("out") else { return nil }
        guard !SmallFile.exists(path) else {
            throw CommandFailure(.local, "\(path) exists already: choose a new file for --out")
        }
        return path
    }

    static func list(_ arguments: Arguments) throws -> ExitCode {
        try DirectoryCall.list(
            "tokens", arguments,
            [
                ("ID", "id"), ("KIND", "kind"), ("APPLICATION", "application"), ("NAME", "name"),
                ("CREATED", "created_at"), ("MADE BY", "made_by"), ("REVOKED", "revoked_at"),
                ("REACH", "reach"), ("PERMISSIONS", "permissions"), ("EXPIRES", "expires_at"),
                ("LAST USED", "last_used_on"), ("MAKER DELETED", "maker_deleted"),
            ])
    }

    static func delete(_ arguments: Arguments) throws -> ExitCode {
        let arguments: Arguments = try arguments.resolvingName(in: [.tokens])
        try revoke(arguments.positional[0], arguments)
        StandardStream.output.write("revoked \(arguments.positional[0])\n")
        // Revoking needs no permission to list tokens.
        try? warnOfSurvivors(of: arguments.positional[0].lowercased(), arguments)
        if (try? wasLastFullToken(arguments.positional[0], arguments)) == true {
            Warnings.print(
                "warning: that was the last administrator's token with full access and no expiry. If "
                    + "no administrator can log in, run `daybook token reset --data DIR` on a server"
            )
        }
        return .done
    }

    /// Names the working tokens that an administrator's token made, directly or through others.
    private static func warnOfSurvivors(of id: String, _ arguments: Arguments) throws {
        var isAdministrator = false
        try DirectoryCall.pages("tokens", arguments, filters: ["kind:admin"]) { answer, rows in
            if rows.contains(where: { answer.text("id", $0) == id }) { isAdministrator = true }
        }
        guard isAdministrator else { return }
        var made: [String: [String]] = [:]
        var working: [String: String] = [:]
        try DirectoryCall.pages("tokens", arguments) { answer, rows in
            for row in rows {
                made[answer.text("made_by", row), default: []].append(answer.text("id", row))
                let expiry = RFC3339.timestamp(answer.text("expires_at", row))
                if answer.member("revoked_at", row) == nil,
                    expiry.map({ Timestamp.now < $0 }) ?? true
                {
                    working[answer.text("id", row)] = answer.text("name", row)
                }
            }
        }
        var pending = [id]
        while let next = pending.popLast() {
            pending += made.removeValue(forKey: next) ?? []
            guard next != id, let name = working[next] else { continue }
            Warnings.print(
                Printable.text("made with it, and still working: token \(next) (\(name))"))
        }
        Warnings.print(
            "Users and settings that it made stay. If it has leaked, check them: "
                + "daybook replay --resource administration --written-by \(id)")
    }

    private static func wasLastFullToken(_ id: String, _ arguments: Arguments) throws -> Bool {
        var (wasFull, hasOther) = (false, false)
        try DirectoryCall.pages("tokens", arguments, filters: ["kind:admin"]) { answer, rows in
            for row in rows where answer.texts("permissions", row).contains("*") {
                guard answer.member("expires_at", row) == nil else { continue }
                if answer.text("id", row) == id { wasFull = true }
                if answer.member("revoked_at", row) == nil { hasOther = true }
            }
        }
        return wasFull && !hasOther
    }

    static func revoke(_ id: String, _ arguments: Arguments) throws {
        _ = try DirectoryCall.call("tokens", "revoke", ["id": id], arguments)
    }

    /// The body that asks for a token.
    static func parameters(_ arguments: Arguments) throws(UsageError) -> JSONObject {
        let kind = arguments.value("kind") ?? (arguments.isSet("ping") ? "ping" : "app")
        guard ["app", "admin", "ping"].contains(kind) else {
            throw UsageError("--kind must be app, admin or ping, not \"\(kind)\"")
        }
        guard kind == "ping" || !arguments.isSet("ping") else {
            throw UsageError("--ping cannot be combined with --kind \(kind)")
        }
        guard kind != "ping" || arguments.value("name") != nil else {
            throw UsageError("--name is missing: a ping key is named after the host that uses it")
        }
        let application = arguments.value("application")
        guard application != nil || kind == "admin" else {
            throw UsageError("--application is missing: it is required unless --kind is admin")
        }
        let expiry = try arguments.time("expires", looksAhead: true)
        guard expiry != "" else { throw UsageError("--expires takes a time, or such as 90d") }
        let permissions = arguments.all("permission")
        return [
            "kind": kind, "application": application, "name": arguments.value("name"),
            "expires_at": expiry, "reach": try Flag.reach(arguments),
            "permissions": permissions.isEmpty ? nil : permissions,
        ]
    }

    /// Shows the secret, or writes it where it is not seen.
    private static func hand(
        over secret: String, id: String, _ path: String?, _ arguments: Arguments
    ) throws(CommandFailure) {
        if let path {
            do throws(SystemError) {
                try SmallFile.writeDurably(path, Array((secret + "\n").utf8), mode: 0o600)
            } catch {
                throw CommandFailure(
                    .local,
                    "\(error); token \(id) was created, but its secret is lost: revoke it with "
                        + "`daybook token delete \(id)`"
                )
            }
        }
        show(secret, id: id, writtenTo: path, arguments)
    }

    static func show(_ secret: String, id: String, writtenTo path: String?, _ arguments: Arguments)
    {
        if arguments.isSet("json") {
            let object: JSONObject = ["id": id, "token": path == nil ? secret : nil]
            StandardStream.output.write(object.jsonLine)
        } else if let path {
            StandardStream.output.write("token \(id): \(path)\n")
        } else {
            StandardStream.output.write(secret + "\n")
            StandardStream.error.write("token \(id); the secret is not shown again\n")
        }
    }
}
