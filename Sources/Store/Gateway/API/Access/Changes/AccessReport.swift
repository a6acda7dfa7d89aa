import Ledger
import Records

/// The effect of a command on users' access, as far as its author may see it.
struct AccessReport {
    /// Users who are listed in `access_changes`. The others are counted.
    static let userLimit: Int = 1_000
    /// Permissions of the users in `access_changes`. Further users are only counted.
    private static let permissionLimit: Int = 50_000

    private(set) var comparison: AccessComparison
    /// Those who are or may be locked out come first.
    private(set) var users: [UserDifference] = []
    private(set) var count: Int = 0
    private(set) var lockedOut: Int = 0
    private(set) var mayBeLockedOut: Int = 0
    private(set) var endedSessions: Int = 0
    let author: Authority

    var locksOut: Bool { lockedOut + mayBeLockedOut > 0 }

    /// nil if the author may not make the change, or may not read the user whom it names.
    init?(of change: DirectoryChange, _ request: Request, _ state: GatewayState) {
        let (author, time) = (request.credential.authority, request.time.wall)
        guard let directory = state.directory,
            (try? directory.judge(
                .directory(change), author: author.id, application: author.application, at: time))
                != nil,
            let comparison = AccessComparison(
                change, of: directory, rules: state.logRules, at: time)
        else { return nil }
        (self.author, self.comparison) = (author, comparison)
        let scope = Self.scope(of: author, "users", "read", state)
        if let id = comparison.subject, !isVisible(id, in: scope) { return nil }
        addUsers(in: scope)
        addTokens(in: Self.scope(of: author, "tokens", "index", state))
    }

    private static func scope(
        of author: Authority, _ resource: String, _ action: String, _ state: GatewayState
    ) -> DirectoryScope {
        author.isOfCluster && !author.permits(resource, action)
            ? .applications([]) : DirectoryScope(of: author, resource, action, state)
    }

    private func isVisible(_ id: UserID, in scope: DirectoryScope) -> Bool {
        func sees(in directory: Directory) -> Bool {
            directory.user(id).map { scope.sees($0, in: directory) } ?? false
        }
        return sees(in: comparison.before) || sees(in: comparison.after)
    }

    private mutating func addUsers(in scope: DirectoryScope) {
        let rows = comparison.candidates.compactMap(comparison.logins)
        let isUrgent = { (row: UserDifference) in row.isLockedOut || row.mayBeLockedOut }
        var permissions = 0
        for var row in rows.filter(isUrgent) + rows.filter({ !isUrgent($0) }) {
            let isListed =
                users.count < Self.userLimit && permissions < Self.permissionLimit
                && isVisible(row.user.id, in: scope)
            let changesLogin =
                row.login != row.oldLogin
                && (row.login.isOpen || row.oldLogin.isOpen || comparison.subject != nil)
            let isAffected = changesLogin || row.endedSessions > 0
            if isListed || !isAffected {
                comparison.addRights(
                    to: &row, in: isListed ? scope : .cluster, onlyFirst: !isListed)
            }
            guard isAffected || !row.applications.isEmpty || !row.keeps.isEmpty else { continue }
            count += 1
            lockedOut += row.isLockedOut ? 1 : 0
            mayBeLockedOut += row.mayBeLockedOut ? 1 : 0
            endedSessions += row.endedSessions
            guard isListed else { continue }
            users.append(row)
            for part in row.applications {
                permissions += part.after.permissions.count + part.loses.count
            }
        }
    }

    /// Adds the tokens that were made by those who lose access: those that end, and those that go on.
    private mutating func addTokens(in scope: DirectoryScope) {
        let offsets = Dictionary(
            uniqueKeysWithValues: users.indices.filter { users[$0].losesAccess }.map {
                (users[$0].user.id, $0)
            })
        guard !offsets.isEmpty else { return }
        let (directory, time) = (comparison.before, comparison.time)
        for token in directory.tokenTable.rows(in: .active) where scope.sees(token.application) {
            guard let maker = directory.maker(behind: token.id), let offset = offsets[maker],
                directory.standing(of: token.id, at: time) == .usable
            else { continue }
            if comparison.after.standing(of: token.id, at: time) == .usable {
                users[offset].tokens.append(token)
            } else {
                users[offset].endedTokens.append(token)
            }
        }
    }
}
