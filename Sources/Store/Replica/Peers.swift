import Bytes
import Consensus
import Ledger
package import PeerWire
package import Records
import SegmentLog

// Who may say what to this node. Requests are heard from every node of the cluster: this log may not
// name the newest members yet, and a request does no harm. Answers count only from the disk that
// the log names, as long as it has not gone back to an earlier state. A leader that serves knows
// the members for certain, and tells those that are none.

extension Replica {
    /// What this node holds, and the newest term that it knows, for the handshake that it opens a
    /// connection with. For a leader of that term it may have cut what it acknowledged before, and its
    /// promise of the term may still be on the way to the disk.
    package var claim: Handshake.Claim {
        Handshake.Claim(term: log.consensus.term, last: log.consensus.durablePosition)
    }

    /// Why the node that says `hello` on a connection that it opened is not let in; nil when it is.
    ///
    /// What a node acknowledges comes on the connection that it opens, behind its hello. So a claim
    /// that is less than what was acknowledged in the same term cannot have been overtaken.
    package mutating func objection(to hello: Handshake) -> HandshakeRefusal? {
        guard hello.role == .node, let node = hello.node else { return nil }
        if let refusal = memberObjection(to: hello) { return refusal }
        if let known = acknowledged(by: node, hello) {
            if !log.isDistrusted(node, disk: hello.incarnation) {
                log.changes.distrusted.append(
                    .init(id: node, incarnation: hello.incarnation, acknowledged: known))
                log.consensus.distrust(node)
                log.changes.version += 1
            }
            return HandshakeRefusal(
                .wentBack,
                "the disk of node \(node) went back: it had acknowledged entry \(known), and has "
                    + "\(hello.claim?.last ?? .zero) now. Remove the node, add it and promote it")
        }
        greeted(by: hello)
        return nil
    }

    /// Whether this cluster was restored from that one, directly or not. Segments keep the id of the
    /// cluster that wrote them.
    package func descends(from cluster: Identifier) -> Bool {
        let own = log.identity.clusterID
        return log.catalogue.archive.segments.lazy.prefix { $0.clusterID != own }
            .contains { $0.clusterID == cluster }
    }

    /// Sends the node's health in this turn, for a peer that waits for its first frame.
    package mutating func hastenHealth() { log.disks.healthDeadline = .zero }

    /// A node of this cluster said which disk it has.
    package mutating func greeted(by handshake: Handshake) {
        log.speakers.note(handshake)
        guard let node = handshake.node, handshake.incarnation != .unknown,
            let row = log.memberRow(node), row.incarnation == .unknown,
            !log.changes.disks.contains(where: { $0.id == node })
        else { return }
        log.changes.disks.append((node, handshake.incarnation))
    }

    /// Why a leader that serves has nothing to do with who sent this handshake.
    package func memberObjection(to hello: Handshake) -> HandshakeRefusal? {
        guard log.serves, hello.role == .node, let node = hello.node else { return nil }
        guard let row = log.memberRow(node) else {
            return HandshakeRefusal(
                .notMember,
                "node \(node) is no member of this cluster: `daybook member add` makes it one")
        }
        let known = log.naming(row).incarnation
        guard known != .unknown, hello.incarnation != known else { return nil }
        return HandshakeRefusal(
            .otherDisk,
            "node \(node) has another disk (\(hello.incarnation)) than the cluster knows "
                + "(\(known)): it has no vote. Remove the node, add it and promote it")
    }

    /// What is known to have been on the node's disk and is not any more; nil when nothing is.
    private func acknowledged(by node: NodeID, _ hello: Handshake) -> LogPosition? {
        let isTold = { (voter: Seal.Voter) in
            voter.id == node && voter.incarnation == hello.incarnation
        }
        if let gone = log.changes.distrusted.first(where: isTold) { return gone.acknowledged }
        guard let claim = hello.claim else { return nil }
        if let sealed = log.ledger.membership.acknowledged.first(where: isTold),
            sealed.acknowledged.index > claim.last.index
        {
            return sealed.acknowledged
        }
        guard log.consensus.role == .leader, claim.term <= log.consensus.term,
            let follower = log.consensus.progress.first(where: { $0.id == node }),
            follower.matchIndex > claim.last.index
        else { return nil }
        return LogPosition(
            term: log.consensus.term(at: follower.matchIndex) ?? .zero, index: follower.matchIndex)
    }

    /// A leader does not let this node in.
    package mutating func refused(by peer: NodeID, _ refusal: HandshakeRefusal, _ turn: inout Turn)
    {
        switch refusal.code {
        case .other, .callsBack, .noAddress, .restored: return
        case .notMember, .otherDisk, .wentBack: log.consensus.retire()
        }
        guard refusalByLeader != refusal.reason else { return }
        refusalByLeader = refusal.reason
        turn.notices.append(.retired(by: peer, refusal.reason))
    }
}
