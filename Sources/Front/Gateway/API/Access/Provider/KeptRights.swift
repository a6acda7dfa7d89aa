import JSON
import Ledger
import Records

/// The rights that users keep regardless of the identity provider's claims.
enum KeptRights {
    /// Users who are named; the others are counted.
    private static let limit: Int = 100

    /// Adds `kept_rights`: a line for each of these users who has any, and is linked or could be.
    static func addMember(
        of users: [UserRow], in directory: Directory?, _ object: inout JSONObjectWriter,
        to output: inout [UInt8]
    ) {
        let keeping = users.filter {
            ($0.link != nil || $0.password != nil) && directory?.keepsOut($0) == false
                && !rights(of: $0).isEmpty
        }
        let linkedFirst = keeping.filter { $0.link != nil } + keeping.filter { $0.link == nil }
        let lines = linkedFirst.prefix(limit).map { user in
            "\(user.email) (\(user.link == nil ? "not linked yet" : "linked")): "
                + rights(of: user).joined(separator: ", ")
        }
        AccessStatus.append("kept_rights", count: keeping.count, lines, &object, to: &output)
    }

    private static func rights(of user: UserRow) -> [String] {
        AccessSource.all(of: user).compactMap { source in
            switch source {
            case .clusterAdministrator: "cluster administrator"
            case .assigned: source.roleName
            case .group: nil
            case .record(let slug): "\(slug) in every application (by record)"
            }
        }
    }
}
