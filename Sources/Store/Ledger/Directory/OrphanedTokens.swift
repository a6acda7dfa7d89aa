package import Records

// An administrator's token ends with the right of the user behind it. From `LogRules.v9` on.
//
// - The user behind a token made it, or made the first token of the chain that leads to it.
// - Revoking a token ends no other, so a token can make its own replacement. The chain still leads
//   through it to the user.
// - A token that has ended is revoked, and stays so when the right returns.
// - Applications' tokens and ping keys never administer, and so they stay.
//
// A command with the mark of LostAccess.swift revokes these tokens, and so do the upgrade and a
// restore. The ledger derives the revocations, and gateways get them as ordinary changes.

extension Directory {
    /// The active administrators' tokens whose user holds their permissions nowhere, or has lost one of
    /// them in some application since `before`. In ascending order.
    package func orphanedTokens(since before: Directory? = nil) -> [TokenID] {
        var makers: [TokenID: UserID?] = [:]
        return tokenTable.rows(in: .activeIn(application: "")).filter { row in
            guard row.kind == .administrator, let user = maker(behind: row.id, known: &makers)
            else { return false }
            let held: Set<String> = applications(where: user, holds: row)
            let lost: Set<String>? = before?.applications(where: user, holds: row).subtracting(held)
            return self.user(user) == nil || held.isEmpty && !applications.isEmpty
                || lost?.contains { application($0) != nil } == true
        }.map(\.id)
    }

    /// The tokens that `change` ends, which has made this directory out of `before`.
    func tokens(endedBy change: DirectoryCommand.Change, since before: Directory) -> [TokenID] {
        change.mayTakeRights ? orphanedTokens(since: before) : []
    }

    /// The tokens that would end with `change` under these rules.
    package func tokens(
        endingWith change: DirectoryCommand.Change, rules: LogRules, at time: Timestamp
    ) -> [TokenID] {
        guard rules.endsTokensWithMakers, change.mayTakeRights,
            tokenTable.rows(in: .activeIn(application: "")).contains(where: {
                maker(behind: $0.id) != nil
            })
        else { return [] }
        var copy: Directory = self
        guard copy.apply(change, at: time, endingLostAccess: true) else { return [] }
        return copy.orphanedTokens(since: self)
    }

    /// The access that ends when an upgrade or a restore goes on with the rules `new`.
    func withdrawals(from old: LogRules, to new: LogRules) -> [DirectoryCommand.Change] {
        let tokens: [TokenID] = new.endsTokensWithMakers ? orphanedTokens() : []
        let narrows: Bool = new.limitsClients && !old.limitsClients
        return tokens.map { .revokeToken($0) } + (narrows ? clientNarrowings : [])
    }

    /// The slugs of the applications in which the user has all that the token may do.
    private func applications(where id: UserID, holds row: TokenRow) -> Set<String> {
        guard let user = user(id) else { return [] }
        return Set(
            applications.map(\.slug).filter { slug in
                let rights: Authority = authority(of: user, with: TokenID(0), application: slug)
                return rights.administersCluster
                    || row.permissions.allSatisfy { $0 != "*" && rights.mayGrant($0, row.reach) }
            })
    }

    /// The user behind the token, also one who is deleted. `known` keeps the result for each token
    /// on the way, because a chain of replacements can be long.
    func maker(behind id: TokenID, known: inout [TokenID: UserID?]) -> UserID? {
        var (chain, next): ([TokenID], TokenRow?) = ([], token(id))
        var found: UserID?
        // A maker is older than what it makes, so the limit only guards against a damaged table.
        while let row = next, found == nil, chain.count < tokens.count {
            if let result = known[row.id] {
                found = result
                break
            }
            chain.append(row.id)
            let maker = Array(row.maker.utf8)
            found = Writer.user(maker.span, 0..<maker.count)
            next = Writer.credential(maker.span, 0..<maker.count).flatMap(token)
        }
        for link in chain { known.updateValue(found, forKey: link) }
        return found
    }
}

extension DirectoryCommand.Change {
    /// Whether a user can have fewer permissions after it.
    var mayTakeRights: Bool {
        switch self {
        case .directory(.updateUser), .directory(.deleteUser), .directory(.updateRole),
            .directory(.deleteRole), .directory(.deleteApplication), .directory(.setProvider),
            .directory(.signIn):
            true
        default: false
        }
    }
}
