package import Records

// Secondary index keys of the directory's rows.

extension TokenRow: IndexedRow {
    package enum Group: Comparable, Hashable, Sendable {
        /// The first case, so the index begins with the oldest token.
        case created(Timestamp)
        case application(String)
        /// Not revoked. The cases after this one have only such tokens.
        case active
        case activeIn(application: String)
        case administersCluster
        case reachesAll
    }

    package var groups: [Group] {
        var groups: [Group] = [.created(createdAt), .application(application)]
        guard revokedAt == nil else { return groups }
        groups += [.active, .activeIn(application: application)]
        // One that expires cannot be the last administrator.
        if kind == .administrator, permissions.contains("*"), expiresAt == nil {
            groups.append(.administersCluster)
        }
        if reach == .all { groups.append(.reachesAll) }
        return groups
    }
}

extension UserRow: IndexedRow {
    package enum Group: Comparable, Hashable, Sendable {
        case email(FoldedEmail)
        /// Was given this role; the roles that come with records are not meant.
        case role(application: String, slug: String)
        /// Has this record, and the roles that come with it.
        case record(slug: String)
        /// Whether or not the user can log in.
        case administersCluster
        case mayRegister
        case legacyPassword
        case linked
        case identity(ProviderIdentity)
    }

    package var groups: [Group] {
        var groups: [Group] = [.email(FoldedEmail(email))]
        for given in givenRoles {
            groups.append(.role(application: given.application, slug: given.role))
        }
        for slug in grantingRecords.slugs { groups.append(.record(slug: slug)) }
        if standing.contains(.administersCluster) { groups.append(.administersCluster) }
        if records.isEmpty, standing.contains(.mayRegister) { groups.append(.mayRegister) }
        if password?.cost == .legacy { groups.append(.legacyPassword) }
        if let link { groups += [.linked, .identity(link.identity)] }
        return groups
    }
}

/// An address with its ASCII letters in lower case. It is compared as bytes, which strings are not.
package struct FoldedEmail: Comparable, Hashable, Sendable {
    private let bytes: [UInt8]

    init(_ email: String) { bytes = email.utf8.map { $0 >= 0x41 && $0 <= 0x5A ? $0 | 0x20 : $0 } }

    package static func < (left: FoldedEmail, right: FoldedEmail) -> Bool {
        left.bytes.lexicographicallyPrecedes(right.bytes)
    }
}

extension SessionRow: IndexedRow {
    package enum Group: Comparable, Hashable, Sendable {
        case user(UserID)
        case application(String)
    }

    package var groups: [Group] { [.user(user), .application(application)] }
}

extension SubscriptionRow: IndexedRow {
    package enum Group: Comparable, Hashable, Sendable {
        case application(String)
        /// Has a lease that was not released; it may have expired.
        case leased
    }

    package var groups: [Group] {
        readUntil == .absent ? [.application(application)] : [.application(application), .leased]
    }
}
