import Consensus
import PeerWire
import Records
package import SegmentLog
import Transparency

// A leader lacks committed entries only if a majority of the disks lost them, as after a rollback.
// Raft would then overwrite what may be the last copy.
//
// Invariants:
// - a node takes nothing from a leader whose log contradicts its committed entries, and acknowledges
//   nothing to it
// - it gives up its log only when that leader has a majority without it, and sets the log aside first
//
// Each repair is checked against the `CommitMark`:
// - A truncation or append: the leader's terms against committed entries, and its checksums against
//   entries of the same term.
// - A takeover: the fetched entry at that index, by term and time.
// - A damaged tail: the same for the peers' entries. The node sets its log aside and goes on.
// - A damaged chunk needs no check, because it gets only the bytes that the node's own manifest names.

/// A leader whose log contradicts this node's.
struct Divergence {
    let leader: NodeID
    let term: Term
    /// The majority's root, which a leader names only after it has committed an entry of its term.
    var agreed: TreeRoot?

    func isSame(as other: Divergence?) -> Bool { leader == other?.leader && term == other?.term }
}

extension ReplicatedLog {
    /// The newest entry that this process or an earlier one knew to be committed.
    var knownCommitted: LogIndex { max(consensus.commitIndex, committedAtStart) }

    /// Whether this log has a committed entry of another term at that index.
    fileprivate func contradicts(_ position: LogPosition) -> Bool {
        position.index <= knownCommitted && catalogue.term(at: position.index) != position.term
    }

    /// Disks that were rolled back use their terms again, so equal positions can hold different entries.
    private func contradicts(_ position: LogPosition, checksum: UInt32) -> Bool {
        guard position.index > .zero, position.index <= catalogue.lastIndex,
            let own = catalogue.header(at: position.index), own.position == position
        else { return contradicts(position) }
        return own.checksum != checksum
    }

    fileprivate func contradicts(_ entries: [Entry], after previous: LogPosition) -> Bool {
        guard let first = entries.first else { return contradicts(previous) }
        return contradicts(previous, checksum: first.header.previousChecksum)
            || entries.contains { contradicts($0.header.position, checksum: $0.header.checksum) }
    }
}

extension Replica {
    /// The mark that the driver should store; nil without peers. It waits for the term to be durable,
    /// because the leader of an earlier term may lack the entry for good reasons.
    package var commitMark: CommitMark? {
        guard !log.peers.isEmpty, log.consensus.durableTerm == log.consensus.term else {
            return nil
        }
        let index = min(log.knownCommitted, log.consensus.durablePosition.index)
        return log.catalogue.header(at: index).map { CommitMark($0) }
    }

    /// The leader that this node ignores, until a later term begins.
    var divergentLeader: NodeID? {
        guard let divergence, divergence.term >= log.consensus.term else { return nil }
        return divergence.leader
    }

    /// Whether the message is from a leader whose log contradicts this node's, and must be ignored.
    mutating func diverges(
        _ received: ConsensusFrames.Received, from peer: NodeID, _ turn: inout Turn
    ) throws(MessageDefect) -> Bool {
        let sender: Divergence
        let isContradicted: Bool
        switch received.message {
        case .appendRequest(let request) where request.term >= log.consensus.term:
            sender = Divergence(leader: peer, term: request.term)
            isContradicted = log.contradicts(received.entries, after: request.previous)
            if isContradicted { try request.validate() }
        case .installHint(let term, let base) where term >= max(log.consensus.term, base.term):
            sender = Divergence(leader: peer, term: term)
            isContradicted = log.contradicts(base)
        default: return false
        }
        if isContradicted { noteDivergence(sender, &turn) }
        guard sender.isSame(as: divergence) else { return false }
        // This message shows that the peer still led in that term when it named the root.
        if let root = divergence?.agreed, log.othersAreMajority, !archive.isSwapping {
            tree.giveUpLog(for: root, &turn)
        }
        return true
    }

    mutating func noteDivergence(_ found: Divergence, _ turn: inout Turn) {
        guard !found.isSame(as: divergence) else { return }
        divergence = found
        if !archive.isSwapping { archive.endTransfer(log) }
        turn.notices.append(.integrity(.diverged(leader: found.leader)))
        turn.hasNews = true
    }

    /// A peer that replaces its log needs an archive that ends after `position`.
    mutating func extendArchive(through position: LogPosition, _ turn: inout Turn) {
        guard log.catalogue.archive.lastPosition < position else { return }
        // Only a rollback puts a peer ahead of the leader. A new term passes it without many SEALs.
        if log.serves, log.catalogue.lastPosition < position, handOver(&turn) { return }
        log.extendArchive(&turn)
    }
}
