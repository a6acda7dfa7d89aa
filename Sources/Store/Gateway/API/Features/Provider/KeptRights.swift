import Diagnosis
import Ledger
import Records

/// The rights that users keep regardless of the identity provider's claims.
enum KeptRights {
    /// Users who are named; the others are counted.
    private static let limit: Int = 100

    /// A line for each of these users who has any, and is linked or could be.
    static func list(of users: [UserRow], in directory: Directory?) -> NameList {
        let keeping = users.filter {
            ($0.link != nil || $0.password != nil) && directory?.keepsOut($0) == false
                && !rights(of: $0).isEmpty
        }
        let linkedFirst = keeping.filter { $0.link != nil } + keeping.filter { $0.link == nil }
        let lines = linkedFirst.prefix(limit).map { user in
            "\(user.email) (\(user.link == nil ? "not linked yet" : "linked")): "
                + rights(of: user).joined(separator: ", ")
        }
        return NameList(count: keeping.count, first: lines)
    }

    private static func rights(of user: UserRow) -> [String] {
        AccessSource.all(of: user).compactMap { source in
            switch source {
            case .clusterAdministrator: "cluster administrator"
            case .assigned: source.roleName
            case .group: nil
            case .record(let slug): "\(slug) in every application (by account type)"
            }
        }
    }
}
