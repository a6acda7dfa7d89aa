package import Records

// Moves a user's link to another account at the provider.
//
// Invariants:
// - a link moves only by the user's password, or on the order of a cluster administrator
// - an equal subject alone proves nothing, because each issuer assigns its own
// - one order to carry links moves each link at most once, and never an administrator's
//
// To move only once, a link moves only if its last sign-in is older than that order.

extension Directory {
    /// Whether a sign-in of another account with the user's address may take over the user's link.
    package func carriesLink(of user: UserRow, at now: Timestamp) -> Bool {
        guard let start = provider?.carriesLinksSince, let end = provider?.carriesLinksUntil,
            now < end, let link = user.link, !link.hasDoubtfulAddress, !keepsOut(user)
        else { return false }
        // The address of somebody who has been away for long may belong to another person by now.
        let earliest = start.advanced(
            byMicroseconds: -IdentityProvider.carriedAbsenceDays * 86_400_000_000)
        let isAdministrator =
            user.standing.contains(.administersCluster)
            || user.roles.contains { role($0)?.permissions.contains("*") == true }
        return earliest <= link.signedInAt && link.signedInAt < start && !isAdministrator
    }

    /// Whether `person`, who has the user's address, takes over the user's link.
    func carriesLink(of user: UserRow, to person: ProviderPerson, at now: Timestamp) -> Bool {
        guard carriesLink(of: user, at: now) else { return false }
        return switch person.verification {
        case .verified: true
        case .unverified: false
        case .unstated:
            user.link?.identity.subject.utf8.elementsEqual(person.identity.subject.utf8) == true
        }
    }

    /// Validates an administrator's order to link the user to this account.
    func validate(linking user: UserRow, to identity: ProviderIdentity, _ author: Authority)
        throws(DirectoryObjection)
    {
        guard author.administersCluster else { throw .permission }
        guard identity.isOf(provider), user.link != nil,
            self.user(identity: identity)?.id ?? user.id == user.id
        else { throw .providerChanged }
    }

    /// The sessions and groups of the previous account end.
    mutating func link(_ id: UserID, to identity: ProviderIdentity) {
        guard let old = user(id)?.link, old.identity != identity else { return }
        removeProviderSessions(of: id)
        var link = ProviderLink(identity: identity, roles: [], signedInAt: old.signedInAt)
        link.hasDoubtfulAddress = true
        userTable.update(id) { $0.link = link }
    }
}
