import CommandLine
import JSON

/// The application that `--access` is for when `--application` is left out.
enum ObviousApplication {
    /// Built in beside planox2, and seldom used.
    private static let spares: Set<String> = ["planoauth", "planoorder"]
    /// Applications that the error names.
    private static let namedCount: Int = 20

    /// The only one in which the user has roles, or else the only one apart from the spares.
    static func find(_ arguments: Arguments, isNewUser: Bool) throws -> String {
        var slugs: [String] = isNewUser ? [] : try applicationsOfUser(arguments)
        if slugs.isEmpty {
            try DirectoryCall.pages("applications", arguments) { page, rows in
                slugs += rows.map { page.text("slug", $0) }
            }
            let used: [String] = slugs.filter { !spares.contains($0) }
            // A cluster auditor reads all applications from any of them.
            let isAnyRight = arguments.value("access") == "cluster-auditor"
            if let first = used.first, used.count == 1 || isAnyRight {
                return used.contains("planox2") ? "planox2" : first
            }
        }
        guard slugs.count == 1 else {
            throw UsageError(
                "--application is missing: say which application the access is for, such as "
                    + slugs.prefix(namedCount).joined(separator: ", "))
        }
        return slugs[0]
    }

    private static func applicationsOfUser(_ arguments: Arguments) throws -> [String] {
        let user: Listing.Row = try Listing.find(in: [.users], arguments).row
        let roles: [String] = user.response.texts("roles", user.object)
        return Set(roles.map { String($0.prefix { $0 != "/" }) }).sorted()
    }
}
