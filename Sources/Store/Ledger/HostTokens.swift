package import Records

// A host's own tokens are those that it got without a credential: by a reset on its node, or by
// founding a store. The tokens that a restore has kept belong to no host of the new cluster.
//
// Own tokens have the name that a reset gives them, have no maker, and are younger than the
// cluster's founding token. That token is the first node's if `serve` founded the store, or a restore
// put it into that node's directory. The leader proposes an ordinary revocation of each before the
// host's removal. If it fails in between, the host is a member without a token.

extension TokenRow {
    /// The name of a token that was reset on this node. It is stored, and marks the host's tokens.
    package static func name(resetOn node: NodeID) -> String {
        "administrator (reset on node \(node))"
    }
}

extension Ledger {
    /// The own tokens of the host with this node, revoked ones included, in ascending order.
    package func tokens(ofHost node: NodeID) -> [TokenRow] {
        guard let genesis, let founder = directory.token(genesis.administrator.id) else {
            return []
        }
        let name: String = TokenRow.name(resetOn: node)
        let hasFounded: Bool =
            (genesis.members == [.single] || genesis.isTokenOnHost)
            && node == genesis.members.first?.id
        return directory.tokenTable.rows(in: .application("")).filter { row in
            row.id == founder.id
                ? hasFounded
                : row.maker.isEmpty && row.name == name && row.createdAt > founder.createdAt
        }
    }
}
