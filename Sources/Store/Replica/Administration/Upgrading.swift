import Consensus
import Ledger
import PeerWire
import Records
import SegmentLog

// Releases side by side. What others speak is known from their handshakes, and frames are written for
// it. The log gets this release's own rules only when an administrator finishes the upgrade, which is
// refused while anybody may not know them.

extension Administration {
    /// Raises the rules, with `record` as the event of that, once nobody keeps the log from it.
    mutating func raiseRules(
        _ record: [UInt8], by author: TokenID, _ stage: inout Request.Stage, olderClients: UInt32,
        _ log: inout ReplicatedLog, _ turn: inout Turn
    ) -> ClusterReply.Outcome? {
        if let rulesEntry, rulesEntry > log.ledger.applied {
            stage = .proposed(rulesEntry, answer: nil)
            return nil
        }
        if log.ledger.rules.version == .newest { return .rules(log.ledger.rules, wasSo: true) }
        let obstacles = obstacles(log, olderClients: olderClients, now: turn.now)
        guard obstacles.isEmpty else {
            // A member may be heard in a moment that is not now.
            if wait(&stage, log, now: turn.now) { return nil }
            return .refused(.olderRelease, detail: obstacles.joined(separator: " "))
        }
        // A command under way may change which tokens end.
        guard log.openCommand == nil else {
            stage = .arrived
            return nil
        }
        let ending: [TokenID] = log.ledger.directory.orphanedTokens()
        guard !ending.contains(author), !log.ledger.directory.isLastWayIn(tokens: ending) else {
            return .refused(
                .notAllowed,
                detail: "Finishing would end \(ending.contains(author) ? "this" : "the last") "
                    + "administrator's token, because the user who made it has lost that right. "
                    + "Get another with `daybook token reset --data DIR` on a server, and use that."
            )
        }
        let index = log.proposeUpgrade(to: .newest, record: record, ending: ending, &turn)
        rulesEntry = index
        // Further commands wait, so that they are judged by the new rules.
        var after: Directory = log.ledger.directory
        for id in ending { _ = after.apply(.revokeToken(id), at: turn.wall) }
        log.openCommand = (index, .look(at: []), after)
        compactions.wait(for: index)
        stage = .proposed(index, answer: nil)
        return nil
    }

    private func obstacles(
        _ log: ReplicatedLog, olderClients: UInt32, now: Instant
    ) -> [String] {
        let members = log.memberRows.map { row in
            if row.id == log.identity.nodeID {
                return (row.id, PeerVersion.spoken as ClosedRange?)
            }
            let isHeard = log.consensus.isReachable(row.id, now: now)
            return (row.id, isHeard ? log.speakers.versions(of: row.id) : nil)
        }
        return UpgradeObstacles.describe(members, olderGateways: olderClients)
    }
}
