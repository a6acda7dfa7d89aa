import CommandLine
import JSON
import Records

/// Users' rights, in the words of `--access`. For terminals: programs get records and roles.
struct AccessWords {
    /// The members of a user that `text` stands for.
    static let members: Set<String> = ["records", "roles", "assigned_roles_only", "suspended"]

    /// `level` is nil for a role that is neither viewer, editor nor administrator.
    private var roles: [(application: String, slug: String, level: String?)] = []
    /// The slugs of roles that a record does not give in some application.
    private var assignedOnly: Set<String> = []

    init(_ arguments: Arguments) {
        // If the caller may not list roles, the output shows role names instead of access levels.
        try? DirectoryCall.pages("roles", arguments) { page, rows in
            for row in rows {
                if page.isTrue("assigned_only", row) { assignedOnly.insert(page.text("slug", row)) }
                roles.append(
                    (
                        page.text("application", row), page.text("slug", row),
                        page.optionalText("access", row)
                    ))
            }
        }
    }

    /// The users that `--search` finds, or all.
    func table(_ arguments: Arguments) throws -> Table {
        var table = Table(["EMAIL", "NAME", "ACCESS", "LAST USED", "ID"].map { ($0, .left) })
        try DirectoryCall.pages("users", arguments, term: arguments.value("search")) { page, rows in
            for row in rows {
                let user = Listing.Row(response: page, object: row)
                let names: [String?] = [user.name("first_name"), user.name("last_name")]
                table.append([
                    user["email"], names.compactMap(\.self).joined(separator: " "), text(user),
                    user["last_used_on"], user["id"],
                ])
            }
        }
        return table
    }

    /// Such as `viewer of planox2`.
    func text(_ user: Listing.Row) -> String {
        let (response, row): (JSONAnswer, Int) = (user.response, user.object)
        if response.isTrue("suspended", row) { return "no access" }
        let records: [String] = response.texts("records", row)
        if records.isEmpty { return "none yet, may still register" }
        if response.isTrue("cluster_administrator", row) { return "full access" }
        let granting: [String] = response.isTrue("assigned_roles_only", row) ? [] : records
        let given: [String] = response.texts("roles", row) + response.texts("mapped_roles", row)
        let parts: [String] = granting.map(text(record:)) + given.map(text(role:))
        return parts.isEmpty ? "none" : parts.joined(separator: ", ")
    }

    private func text(role name: String) -> String {
        let parts = name.split(separator: "/")
        if parts.count == 2, parts[1] == AuditorRole.slug { return "auditor of \(parts[0])" }
        if parts.count == 2, parts[1] == AuditorRole.clusterSlug { return "cluster-auditor" }
        guard let role = roles.first(where: { "\($0.application)/\($0.slug)" == name }),
            let level = role.level
        else { return "role \(name)" }
        return "\(level) of \(role.application)"
    }

    /// A record gives the role of its name wherever there is one.
    private func text(record: String) -> String {
        if assignedOnly.contains(record) { return "\(record) where account types give that role" }
        let levels: [String?] = roles.filter { $0.slug == record }.map(\.level)
        let isEverywhere: Bool = levels.count == Set(roles.map(\.application)).count
        guard isEverywhere, !levels.contains(nil), let level = levels.first ?? nil else {
            return "every role named \(record)"
        }
        return "\(level) of all applications"
    }
}
