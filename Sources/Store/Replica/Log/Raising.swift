import Consensus
import Ledger
import Records
import SegmentLog

// Raises a log below `LogRules.minimum`, so that no other code has to run under older rules.
//
// 1. A new leader applies its whole log. If the rules are too old, it proposes an UPGRADE entry, and
//    serves only once that is applied. A majority suffices, because every peer that it speaks with
//    knows those rules. If the entry is lost, the next leader proposes another.
// 2. Until a node has applied the entry, it only looks after its own files, as far as the old rules
//    have them, and reports on no compaction. A step of a run that was open is then repeated.
// 3. A leader of the previous release does not raise its log. Gateways ask it to
//    (`ClusterClient.requestRaise`), but it refuses while a member is down. So its followers also
//    report more gateways than it can have, and it hands over to one of them within seconds.
//
// Rejected for step 3:
// - A gateway asks the older leader for a transfer: the log would name an administrator who did not
//   order it.
// - The newer follower starts an election: under load its log is behind, so it only deposes the leader.

extension ReplicatedLog {
    /// Whether the applied log has rules under which this release does not serve.
    var awaitsRaise: Bool { ledger.rules.version < .minimum }

    /// Whether the rules have been raised since this entry, or are about to be.
    func precedesUpgrade(_ index: LogIndex) -> Bool { awaitsRaise || index < ledger.rules.since }

    /// Whether this node should take over from a leader that does not raise the log by itself.
    var wantsLeadForRaise: Bool {
        guard awaitsRaise, let leader = consensus.leader, leader != identity.nodeID else {
            return false
        }
        return speakers.versions(of: leader)?.upperBound == LogRules.minimum.spoken.rawValue
    }

    /// Proposes the raise, unless an entry that may be the raise is still to be applied.
    mutating func proposeRaise(_ turn: inout Turn) {
        guard ledger.applied == consensus.lastPosition.index else { return }
        proposeUpgrade(to: .minimum, record: FiledRecord.automaticUpgrade, &turn)
    }

    /// Proposes an UPGRADE entry. `record` is its event, which gets the old and the new rules. Only
    /// with `tokens`, which the caller has checked, does the entry also withdraw access.
    @discardableResult
    mutating func proposeUpgrade(
        to rules: LogRules, record: [UInt8], ending tokens: [TokenID]? = nil, _ turn: inout Turn
    ) -> LogIndex {
        let versions = [ledger.rules.version, rules].map { [Setting("rules", number: $0.rawValue)] }
        var filed = FiledRecord(record)
        filed?.endedTokens = tokens ?? []
        filed?.application = ""
        filed?.changes = SettingChanges(from: versions[0], to: versions[1])
        var body = filed?.stored ?? record
        if tokens != nil { WithdrawalMark.set(in: &body) }
        RecordEncoder.decide(revision: Revision(1), salts: salts, at: 0, in: &body)
        ControlPayload.upgrade(applyRules: rules.rawValue).append(to: &body)
        return propose(.upgrade, records: 1, body: body, &turn)
    }
}
