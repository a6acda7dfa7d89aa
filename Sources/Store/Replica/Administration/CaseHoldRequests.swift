import Consensus
import Ledger
import Maintenance
import PeerWire
import Records
import SegmentLog

// The leader's handling of requests about case holds.

extension ReplicatedLog {
    /// Why the hold is not proposed. The same name with another scope would be reported as held,
    /// and hold nothing new.
    func refusal(ofAdding hold: CaseHold, by author: ObjectReach) -> CommandReply.Outcome? {
        guard author.covers(.hold(application: hold.scope.owner)) else {
            return .objected(.beyondAuthor)
        }
        let cases: CaseHolds = ledger.retention.cases
        if let known = cases[hold.name] {
            return known.scope == hold.scope ? nil : .objected(.exists)
        }
        if let application = hold.scope.application {
            let slug = String(decoding: application.slug, as: UTF8.self)
            guard ledger.directory.application(slug)?.number == application.number else {
                return .objected(.unknownApplication)
            }
        }
        let own = cases.rows.count { $0.hold.scope.owner == hold.scope.owner }
        return SharedRoom.admits(used: cases.rows.count, of: CaseHold.limit, own: own) ? nil : .full
    }

    func refusal(ofReleasingCase name: [UInt8], by author: ObjectReach) -> CommandReply.Outcome? {
        guard let hold = ledger.retention.cases[name] else { return .unknownID }
        return author.covers(.hold(application: hold.scope.owner)) ? nil : .objected(.beyondAuthor)
    }
}

extension Administration {
    /// Has the maintainer count one page of what a hold covers. One page after the other.
    mutating func beginCount(
        ofCase name: [UInt8], from: Sequence, for reader: ObjectReach, _ stage: inout Request.Stage,
        _ log: ReplicatedLog,
        _ turn: inout Turn
    ) -> ClusterReply.Outcome? {
        let retention: Retention = log.ledger.retention
        guard let hold = retention.cases[name] else { return .coverage(nil) }
        guard reader.covers(.hold(application: hold.scope.owner)) else {
            return .refused(
                .notAllowed, detail: "Your scope is only your own application's holds.")
        }
        guard !isCounting, log.lastReadableIndex >= retention.cases.changedAt,
            let last = log.catalogue.header(at: log.lastReadableIndex)
        else { return nil }
        let page = CoverageCount(
            hold.scope, in: min(from, last.nextSequence)..<last.nextSequence,
            erased: retention.erasures.hidden, tail: log.tailSegments(through: last.index))
        turn.maintenance.append(.compaction(.countCovered(page)))
        isCounting = true
        stage = .counts
        return nil
    }

    /// The request may be gone by now.
    mutating func counted(_ result: CoverageCount.Result, _ turn: inout Turn) {
        let outcome: ClusterReply.Outcome =
            switch result {
            case .counted(let count, let next): .coverage(CoveragePage(events: count, next: next))
            case .unreadable(let failure):
                .refused(.damaged, detail: "A segment cannot be read: \(failure)")
            }
        isCounting = false
        answer(outcome, &turn) { if case .counts = $0 { true } else { false } }
        turn.wantsTurn = true
    }
}
