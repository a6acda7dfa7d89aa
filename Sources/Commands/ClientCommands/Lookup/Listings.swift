import CommandLine
import JSON

// The nouns that have no `show` of their own.

extension Listing {
    static let all: [Listing] = [
        tokens, users, roles, applications, notifications, incidents, holds, targets, sinks,
        subscriptions, members, compactions,
    ]

    static let tokens: Listing = .init(
        noun: "token", operand: ("ID|NAME", "imports"), pages: directory("tokens"),
        id: { $0["id"] }, names: { [$0.name("name")] }, hasEnded: { $0.name("revoked_at") != nil })

    static let users: Listing = .init(
        noun: "user", operand: ("ID|EMAIL|NAME", "ada@example.com"), pages: directory("users"),
        id: { $0["id"] },
        names: { row in
            let parts: [String] = [row.name("first_name"), row.name("last_name")].compactMap(\.self)
            return [row.name("email"), parts.isEmpty ? nil : parts.joined(separator: " ")]
        }, reading: ("users", "id"))

    static let roles: Listing = .init(
        noun: "role", operand: ("APP/ROLE", "planox2/employee"), pages: directory("roles"),
        id: { "\($0["application"])/\($0["slug"])" }, names: { [$0.name("slug"), $0.name("name")] })

    private static let applications: Listing = .init(
        noun: "application", operand: ("SLUG", "planox2"), pages: directory("applications"),
        id: { $0["slug"] }, names: { [$0["id"], $0.name("name")] },
        reading: ("applications", "slug"))

    private static let notifications: Listing = .init(
        noun: "notification", operand: ("ID", "7"), pages: directory("notifications"),
        id: { $0["id"] })

    private static let incidents: Listing = .init(
        noun: "incident", operand: ("ID|SCRIPT|MONITOR", "Backup"),
        pages: { try IncidentCommand.pages("&state=all", HTTPClient($0), $1) }, id: { $0["id"] },
        names: { row in
            let run: Int? = row.response.member("run", row.object)
            return [
                row.name("monitor"), run.flatMap { row.response.optionalText("script_name", $0) },
            ]
        }, hasEnded: { $0.name("closed_at") != nil })

    private static let holds: Listing = .init(
        noun: "hold", operand: ("UNIQUE_ID|CASE", "nightly-import-17"),
        pages: { arguments, visit in
            try HoldCommand.pages(HTTPClient(arguments), visit)
            try array("case_holds", at: "/v1/case-holds")(arguments, visit)
        }, id: { $0.name("unique_id") ?? "case:\($0["name"])" }, names: { [$0.name("name")] })

    private static let targets: Listing = .init(
        noun: "target", operand: ("NAME", "ops"), pages: array("details", at: "/v1/targets"),
        id: { $0["name"] }, names: { ["\($0["kind"]):\($0["name"])"] })

    private static let sinks: Listing = .init(
        noun: "sink", operand: ("NAME", "siem"), pages: array("sinks", at: "/v1/sinks"),
        id: { $0["name"] })

    static let subscriptions: Listing = .init(
        noun: "subscription", operand: ("NAME", "warehouse"),
        pages: { arguments, visit in
            let list = try SubscriptionCommand.visibleList(HTTPClient(arguments)).list
            try visit(list, list.elements("subscriptions", list.document.root))
        },
        id: { "\($0["application"])/\($0["name"])" }, names: { [$0.name("name")] })

    private static let compactions: Listing = .init(
        noun: "compaction", operand: ("STARTED", "2026-03-01T02:00:00Z"),
        pages: CompactionCommand.pages,
        id: { $0["sequence"] }, names: { [SinkCommand.seconds($0["started_at"])] })

    private static let members: Listing = .init(
        noun: "member", operand: ("NODE", "1"), pages: array("members", at: "/v1/cluster/members"),
        id: { $0["id"] }, names: { [$0.name("address")] })

    private static func directory(
        _ resource: String
    ) -> @Sendable (Arguments, Visitor) throws -> Void {
        { try DirectoryCall.pages(resource, $0, $1) }
    }

    /// A list that comes in one response.
    private static func array(
        _ member: StaticString, at target: String
    ) -> @Sendable (Arguments, Visitor) throws -> Void {
        { arguments, visit in
            let response = try JSONAnswer(
                try HTTPClient(arguments).answer(to: HTTPRequest(target: target)))
            try visit(response, response.elements(member, response.document.root))
        }
    }
}
