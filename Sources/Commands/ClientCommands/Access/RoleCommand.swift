package import CommandLine
import JSON
import Linux

/// `daybook role create | list | update | delete`.
package enum RoleCommand {
    package static let commands: [Command] = [
        Command(
            words: ["role", "create"], operands: "APP/ROLE", operandCount: 1,
            summary: "create a role in an application", flags: Flag.connection + roleFlags,
            examples: [
                "daybook role create planox2/auditor --permission audit_events_fmp/index "
                    + "--permission audit_events_fmp/history",
                "daybook role create planoorder/importer --name Importer "
                    + "--permission audit_events_fmp/create --reach all",
            ], run: { try change("create", $0) }),
        Command(
            words: ["role", "list"], aliases: ["index"],
            summary: "list roles and their permissions",
            flags: Flag.connection + [.json],
            examples: ["daybook role list", "daybook role list --json"], run: list),
        Command(
            words: ["role", "update"], operands: "APP/ROLE", operandCount: 1,
            summary: "update a role",
            details: "The change applies at once to everyone who has the role.",
            flags: Flag.connection + roleFlags,
            examples: [
                "daybook role update planox2/client --permission audit_events_fmp/create",
                "daybook role update planox2/auditor --name Auditors --reach all",
            ], isDestructive: { _ in true }, run: { try change("update", $0) }),
        Command(
            words: ["role", "delete"], operands: "APP/ROLE", operandCount: 1,
            summary: "delete a role that is not assigned to any user",
            flags: Flag.connection + [AccessChanges.confirmFlag, .json],
            examples: [
                "daybook role delete planoauth/liaison",
                "daybook role delete planoauth/liaison --token-file admin-token",
            ], isDestructive: { _ in true }, run: { try change("delete", $0) }),
    ]

    private static let roleFlags: [Flag] = [
        .value("name", "NAME", "display name"),
        .repeated("permission", "P", "RESOURCE/ACTION, RESOURCE/* or *; may be repeated"),
        .reach(
            "its scope: own (its application's events) or all (default for a new role: own)"),
        .json,
    ]

    static func list(_ arguments: Arguments) throws -> ExitCode {
        try DirectoryCall.list(
            "roles", arguments,
            [
                ("APPLICATION", "application"), ("ROLE", "slug"), ("NAME", "name"),
                ("REACH", "reach"), ("PERMISSIONS", "permissions"),
            ])
    }

    private static func change(_ action: String, _ arguments: Arguments) throws -> ExitCode {
        let arguments: Arguments =
            action == "create"
            ? arguments : try arguments.resolvingName(in: [.roles], unlessItHas: "/")
        let name = arguments.positional[0]
        let parts = name.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 2 else {
            throw UsageError(
                "expected APPLICATION/ROLE, such as planox2/employee, not \"\(name)\"")
        }
        let permissions = arguments.all("permission")
        let body: JSONObject = [
            "application": String(parts[0]), "slug": String(parts[1]),
            "name": arguments.value("name"), "reach": try Flag.reach(arguments),
            "permissions": permissions.isEmpty ? nil : permissions,
        ]
        return try AccessChanges.change(
            "roles", action, body, mayAsk: action == "delete", arguments)
    }
}
