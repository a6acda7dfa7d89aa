import Consensus
import PeerWire
import Records

// Leadership on its way to another member: this node takes nothing new until it follows, or until
// an election timeout has passed and it serves on.

extension Administration {
    mutating func handOver(
        to node: NodeID, _ stage: inout Request.Stage, _ log: inout ReplicatedLog,
        _ turn: inout Turn
    ) -> ClusterReply.Outcome? {
        if node == log.consensus.id, log.serves { return .leads(node, log.consensus.term) }
        if log.serves, log.voters.contains(node),
            let refusal = log.placement.refusal(ofTransferTo: node, now: turn.now)
        {
            return refusal
        }
        do throws(TransferRefusal) {
            try log.handOver(to: node, &turn)
            stage = .handsOver
            return nil
        } catch {
            return Self.reply(error)
        }
    }

    /// The target did not take over in time. `startServing` lets this node go on.
    mutating func notHandedOver(to node: NodeID, _ log: ReplicatedLog, _ turn: inout Turn) {
        turn.notices.append(.transferAbandoned(to: node))
        var detail = "Node \(node) did not take over within an election timeout"
        if let follower = log.consensus.progress.first(where: { $0.id == node }) {
            let lag = log.consensus.lastPosition.index.value - follower.matchIndex.value
            detail += lag == 0 ? ", though it has the whole log" : ": it lacks \(lag) entries"
        }
        answer(.refused(.abandoned, detail: detail + ". Repeat the command."), &turn) {
            if case .handsOver = $0 { true } else { false }
        }
    }

    private static func reply(_ refusal: TransferRefusal) -> ClusterReply.Outcome {
        switch refusal {
        case .notLeading: .none
        case .notVoter(let node):
            .refused(.unknownMember, detail: "Node \(node) is not a member with a vote.")
        case .underWay(let node):
            .refused(.underWay, detail: "Leadership is being handed to node \(node) already.")
        case .unreachable(let node):
            .refused(.unreachable, detail: "Node \(node) does not answer the leader.")
        case .lagging(let node, let entryCount, let byteCount):
            .refused(
                .lagging,
                detail: "Node \(node) lacks \(entryCount) entries"
                    + (byteCount.map { " of \($0) bytes" } ?? "") + ", too many to send in time.")
        }
    }
}

extension Replica {
    /// Hands leadership to the fittest voter that can take over, for a node that is about to stop.
    /// False when it does not lead or nobody can: then there is nothing to wait for.
    package mutating func handOver(_ turn: inout Turn) -> Bool {
        if log.consensus.transferTarget != nil { return true }
        // Close the batch first: its entry may put a candidate too far behind.
        log.closeBatch(&turn)
        let candidates: [HandoverPolicy.Candidate] = log.handoverCandidates(turn)
        let rank: (NodeID) -> Int = { id in candidates.first { $0.id == id }?.rank ?? -1 }
        guard let target = log.consensus.transferCandidate(now: turn.now, rank: rank) else {
            return false
        }
        do throws(TransferRefusal) {
            try log.handOver(to: target, &turn)
        } catch {
            preconditionFailure("a candidate for the transfer is refused: \(error)")
        }
        heed(&turn)
        return true
    }

    /// Whether another node leads, as this one knows; then it may stop without anybody noticing.
    package var hasHandedOver: Bool {
        log.consensus.role != .leader && log.consensus.leader != nil
    }
}
