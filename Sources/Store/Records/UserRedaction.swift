// Removes a deleted user's personal data from directory commands: e-mail address, names,
// telephone, company, password and identity. The id stays, and what the user might do.
//
// No list of deleted users is needed: COMPACT fixes the existing ones, and commands about anybody else
// lose these fields. Administrative events name users only by id. The commands are found by reading the
// archive, because deletions are too rare for an index.

extension UserRow {
    fileprivate var redacted: UserRow {
        var row = UserRow(id: id, email: "")
        row.records = records
        row.roles = roles
        row.remembersMe = remembersMe
        row.createdAt = createdAt
        row.updatedAt = updatedAt
        row.standing = standing
        return row
    }
}

extension UserChange {
    fileprivate var redacted: UserChange {
        var change = UserChange(id: id)
        change.records = records
        change.roles = roles
        change.remembersMe = remembersMe
        change.administersCluster = administersCluster
        change.hasAssignedRolesOnly = hasAssignedRolesOnly
        return change
    }
}

extension IdentityProvider {
    fileprivate var redacted: IdentityProvider {
        var copy = self
        copy.secret = secret.redacted
        return copy
    }
}

extension DirectoryChange {
    var redacted: DirectoryChange {
        switch self {
        case .createUser(let row): .createUser(row.redacted)
        case .updateUser(let change): .updateUser(change.redacted)
        case .registerClient(let change): .registerClient(change.redacted)
        case .createSession(let row, _): .createSession(row)
        case .useSubscriptions: .useSubscriptions([])
        case .leases: .leases([])
        case .target(let change): .target(change.redacted)
        case .setProvider(let provider, let version):
            .setProvider(provider?.redacted, replacing: version)
        case .signIn(let signIn): .signIn(signIn.redacted)
        case .setMailServer(let server): .setMailServer(server?.redacted)
        default: self
        }
    }

    /// The user of whom it holds something that `redacted` does not, or the `subject` of its secret.
    var describedUser: UserID? {
        switch self {
        case .createUser(let row): row == row.redacted ? nil : row.id
        case .updateUser(let change), .registerClient(let change):
            change == change.redacted ? nil : change.id
        case .createSession(let row, let rehashed): rehashed == nil ? nil : row.user
        case .target(let change): change.row?.secret.subject
        case .setProvider(let provider, _): provider?.secret.subject
        case .signIn(let signIn): signIn == signIn.redacted ? nil : signIn.session.user
        case .setMailServer(let server): server?.login?.password.subject
        default: nil
        }
    }
}
