package import Records

// A host's own tokens are those that it got without a credential: by a reset on its node, or by
// founding a store. The tokens that a restore has kept belong to no host of the new cluster.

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
