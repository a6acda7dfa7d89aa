import Consensus
import Ledger
import PeerWire
import Records
import SegmentLog

// Members as the log says them. The newest MEMBERSHIP entry counts, committed or not.

/// Membership state that is ahead of the applied log.
struct MemberChanges {
    struct Unapplied {
        let index: LogIndex
        let rows: [Membership.Row]
    }

    /// Entries of the log that are not applied, in its order.
    var unapplied: [Unapplied] = []
    /// Rises whenever the members, or what is committed of them, are other ones.
    var version: UInt64 = 0
    /// The disks that peers said they have, where the log does not name any.
    var disks: [(id: NodeID, incarnation: Identifier)] = []
    /// Disks that went back to an earlier state, with what they had acknowledged.
    var distrusted: [Seal.Voter] = []

    /// Entries from `index` on were cut off.
    mutating func forget(from index: LogIndex) {
        guard let last = unapplied.last, last.index >= index else { return }
        unapplied.removeAll { $0.index >= index }
        version += 1
    }
}

extension ReplicatedLog {
    /// The members of the newest entry in the log, committed or not.
    var memberRows: [Membership.Row] { changes.unapplied.last?.rows ?? ledger.membership.rows }

    /// The member, as the newest entry says, or the newest that is applied.
    func memberRow(_ id: NodeID) -> Membership.Row? {
        memberRows.first { $0.id == id } ?? ledger.membership.row(id)
    }

    /// The other members, for who asks them for something.
    var peers: [NodeID] { memberRows.map(\.id).filter { $0 != identity.nodeID } }

    /// Voters, this node included where it is one.
    var voters: [NodeID] { consensus.configuration.voters }

    /// Whether the other voters can commit without this node.
    var othersAreMajority: Bool {
        voters.count(where: { $0 != identity.nodeID }) > voters.count / 2
    }

    /// An entry is appended. Returns the members that it sets, if it does.
    mutating func noteMembers(_ entry: Entry) -> Membership? {
        guard entry.header.kind == .membership else { return nil }
        guard let membership = try? entry.membership() else {
            preconditionFailure("the members of entry \(entry.header.index) were not read before")
        }
        changes.unapplied.append(.init(index: entry.header.index, rows: membership.members))
        changes.version += 1
        return membership
    }

    /// Entries were applied.
    mutating func settleMembers() {
        guard let first = changes.unapplied.first, first.index <= ledger.applied else { return }
        changes.unapplied.removeAll { $0.index <= ledger.applied }
        changes.version += 1
        let rows = memberRows
        changes.distrusted.removeAll { gone in
            !rows.contains { $0.id == gone.id && $0.incarnation == gone.incarnation }
        }
        changes.disks.removeAll { disk in
            !rows.contains { $0.id == disk.id && $0.incarnation == .unknown }
        }
    }

    // MARK: Disks

    /// The row with its disk, where that is known.
    func naming(_ row: Membership.Row) -> Membership.Row {
        guard row.incarnation == .unknown else { return row }
        let own = row.id == identity.nodeID ? identity.incarnation : nil
        let known = own ?? changes.disks.first { $0.id == row.id }?.incarnation
        return Membership.Row(
            id: row.id, role: row.role, incarnation: known ?? .unknown, address: row.address)
    }

    /// Whether this disk joined, and no entry that it holds names it: until then it has no vote. What
    /// the genesis, and the log up to there, say of its number is about a disk that is gone; two such
    /// disks, or one of a cluster that one node founded, would be a majority of those founders.
    var isUnnamed: Bool {
        guard identity.isJoining else { return false }
        guard let row = memberRows.first(where: { $0.id == identity.nodeID }) else { return true }
        guard row.incarnation == .unknown else { return row.incarnation != identity.incarnation }
        return row.role == .voter
    }

    func isDistrusted(_ node: NodeID, disk: Identifier) -> Bool {
        changes.distrusted.contains { $0.id == node && $0.incarnation == disk }
    }

    /// Whether answers of the peer count: it has the disk that the log names, and has not gone back.
    func isTrusted(_ peer: NodeID, disk: Identifier) -> Bool {
        guard disk != .unknown else { return true }
        let known = memberRow(peer)?.incarnation ?? .unknown
        return (known == .unknown || known == disk) && !isDistrusted(peer, disk: disk)
    }

    /// The voters to list in a SEAL, each with its durable log position as this leader knows it.
    var sealedVoters: [Seal.Voter] {
        memberRows.filter { $0.role == .voter }.compactMap { row in
            var durable = consensus.durablePosition
            if row.id != identity.nodeID {
                let progress = consensus.progress.first { $0.id == row.id }
                guard let match = progress?.matchIndex, match > .zero,
                    let term = consensus.term(at: match)
                else { return nil }
                durable = LogPosition(term: term, index: match)
            }
            return Seal.Voter(
                id: row.id, incarnation: naming(row).incarnation, acknowledged: durable)
        }
    }
}
