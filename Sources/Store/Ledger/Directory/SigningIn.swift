package import Records

// Invariants:
// - no two users have one identity, and an address leads to a user only as LinkTransfer.swift allows
// - a linked user has no password, and only sessions with an `endsAt`, except for a cluster administrator
//
// One entry makes or links the user, replaces the mapped roles and begins the session. The leader
// refuses it if the provider's settings, the user or the proven password changed meanwhile.
// - A linked user who is refused still gets the entry, without a session, so a lost group counts even
//   during a suspension.
// - A new address that another user has is not taken over.
// - Each session stores its end, so a longer setting revives none.
// - Turning passwords off ends the sessions of those whom it locks out. They are told so only after the
//   right password, because the response would otherwise reveal the administrators.
// - The record of a sign-in expires, so what it changed is in separate `users/create` and
//   `users/update` records, which stay.

/// The result that a sign-in would have.
package enum SignInOutcome: Equatable, Sendable {
    /// nil stands for a new user.
    case admitted(UserRow?)
    /// The person is admitted after giving this user's password.
    case needsPassword(UserRow)
    case refused(DirectoryObjection)
}

extension Directory {
    package func user(identity: ProviderIdentity) -> UserRow? {
        userTable.rows(in: .identity(identity), limit: 1).first
    }

    /// The change for somebody whom the provider has vouched for, with these values of its claim.
    ///
    /// The user of `session` counts only if one has to be made. An empty application stands for the first
    /// with a mapped role. `proven`: the stored password of the user with this address, which links them.
    package func signIn(
        _ person: ProviderPerson, values: [String], session: SessionRow,
        proven: PasswordHash? = nil, at now: Timestamp
    ) throws(DirectoryObjection) -> SignIn {
        let roles = provider?.roles(for: values) ?? []
        let linked = user(identity: person.identity)
        let first = roles.first?.application ?? applications.first?.slug ?? ""
        let row = SessionRow(
            id: session.id, user: (linked ?? user(email: person.email))?.id ?? session.user,
            application: session.application.isEmpty ? first : session.application,
            secretDigest: session.secretDigest, remembersMe: nil)
        var signIn = SignIn(
            person, roles: roles, session: row, providerVersion: providerVersion,
            provenSalt: linked == nil && user(row.user) != nil ? proven?.salt ?? [] : [])
        signIn.values = provider?.mappedValues(among: values)
        signIn.denial = try denial(of: signIn, at: now)
        return signIn
    }

    /// Decides as gateway and leader do at a sign-in that names no application, and changes nothing.
    package func previewSignIn(
        _ person: ProviderPerson, values: [String], at now: Timestamp
    ) -> SignInOutcome {
        // Real ids are random, so these are free.
        let session = SessionRow(
            id: TokenID(.max), user: UserID(.max), application: "", secretDigest: [],
            remembersMe: nil)
        func outcome(proven: PasswordHash?) -> SignInOutcome {
            do throws(DirectoryObjection) {
                let planned = try signIn(
                    person, values: values, session: session, proven: proven, at: now)
                try judge(planned, at: now)
                guard let denial = planned.denial else {
                    return .admitted(user(planned.session.user))
                }
                return .refused(denial == .suspended ? .keptOut : .noRole)
            } catch {
                return .refused(error)
            }
        }
        let first = outcome(proven: nil)
        guard first == .refused(.emailRegistered), let owner = user(email: person.email) else {
            return first
        }
        let second = outcome(proven: owner.password)
        return second == .admitted(owner) ? .needsPassword(owner) : second
    }

    /// A gateway decided by its own copy, so the leader decides again.
    func judge(_ signIn: SignIn, at now: Timestamp) throws(DirectoryObjection) {
        guard try denial(of: signIn, at: now) == signIn.denial else { throw .providerChanged }
        if signIn.denial == nil { try judgeRoom(for: signIn.session, at: now) }
    }

    /// Why a linked user gets no session. Others are refused without an entry: nothing of theirs changes.
    private func denial(of signIn: SignIn, at now: Timestamp) throws(DirectoryObjection) -> SignIn
        .Denial?
    {
        guard let provider, signIn.person.identity.isOf(provider),
            signIn.providerVersion == providerVersion,
            Set(signIn.roles).isSubset(of: provider.mapping.map(\.role))
        else { throw .providerChanged }
        guard signIn.person.isWithinLimits else { throw .malformed }
        guard application(signIn.session.application) != nil else { throw .unknownApplication }
        let linked = user(identity: signIn.person.identity)
        if let linked {
            guard linked.id == signIn.session.user else { throw .providerChanged }
        } else {
            try judgeFirst(signIn, at: now)
        }
        let row = user(after: signIn, provider, at: .absent)
        let mayEnter =
            row.standing.contains(.administersCluster)
            || !roles(of: row, in: signIn.session.application).isEmpty
        let denial: SignIn.Denial? =
            keepsOut(row) ? .suspended : signIn.roles.isEmpty || !mayEnter ? .noRole : nil
        guard let denial, linked == nil else { return denial }
        throw denial == .suspended ? .keptOut : .noRole
    }

    /// The first sign-in of an identity makes a user, or links the one whose password was proven or whose
    /// link is carried over.
    private func judgeFirst(_ signIn: SignIn, at now: Timestamp) throws(DirectoryObjection) {
        // Somebody without a role is not to learn which addresses are registered.
        guard !signIn.roles.isEmpty else { throw .noRole }
        guard let owner = user(email: signIn.person.email) else {
            guard user(signIn.session.user) == nil, signIn.provenSalt.isEmpty else {
                throw .providerChanged
            }
            guard users.count < DirectoryLimits.users else { throw .full }
            return
        }
        let isCarried = signIn.values != nil && carriesLink(of: owner, to: signIn.person, at: now)
        guard owner.id == signIn.session.user,
            isCarried || owner.password?.salt == signIn.provenSalt
        else {
            throw .emailRegistered
        }
        if signIn.values == nil { try judgeLast(without: owner.id, keepsTokens: true) }
    }

    /// The user as the sign-in leaves them. An address that another user has is not taken over.
    private func user(after signIn: SignIn, _ provider: IdentityProvider, at time: Timestamp)
        -> UserRow
    {
        let (person, old) = (signIn.person, user(signIn.session.user))
        var row = old ?? UserRow(id: signIn.session.user, email: person.email)
        if old == nil {
            (row.records, row.standing, row.createdAt) = (provider.record, .assignedRolesOnly, time)
        }
        if user(email: person.email)?.id ?? row.id == row.id { row.email = person.email }
        if !person.firstName.isEmpty { row.firstName = person.firstName }
        if !person.lastName.isEmpty { row.lastName = person.lastName }
        if signIn.values == nil || !row.standing.contains(.administersCluster) {
            row.password = nil
        }
        row.link = ProviderLink(
            identity: person.identity, roles: signIn.roles,
            signedInAt: old?.link?.signedInAt ?? clock(at: time))
        if let values = signIn.values {
            let isDoubtful = person.verification == .unverified || row.email != person.email
            row.link?.values = values
            row.link?.hasDoubtfulAddress = isDoubtful
        }
        if row != old { row.updatedAt = time }
        if signIn.denial == nil { row.link?.signedInAt = clock(at: time) }
        return row
    }

    /// nil without a provider.
    func user(after signIn: SignIn, at time: Timestamp) -> UserRow? {
        provider.map { user(after: signIn, $0, at: time) }
    }

    mutating func apply(_ signIn: SignIn, at time: Timestamp) -> Bool {
        var session = signIn.session
        guard let provider, let row = user(after: signIn, at: time),
            user(identity: signIn.person.identity)?.id ?? row.id == row.id,
            user(email: row.email)?.id ?? row.id == row.id,
            signIn.denial != nil || canCreate(session)
        else { return false }
        if user(row.id)?.link?.identity != signIn.person.identity {
            removeSessions(in: .user(row.id))
        } else if signIn.roles.isEmpty {
            removeProviderSessions(of: row.id)
        }
        if user(row.id) == nil { userTable.insert(row) }
        userTable.update(row.id) { $0 = row }
        session.endsAt = provider.end(ofSessionFrom: clock(at: time))
        return signIn.denial != nil || create(session, at: clock(at: time))
    }
}
