import BugZoo
import Consensus
import Ledger
import Maintenance
import Records
import SegmentLog

extension Replica {
    /// Traps when a promise at the head of a part is broken. For tests and simulation, after every
    /// input that did not end in a failure.
    package func checkInvariants() {
        log.checkInvariants()
        archive.checkInvariants(log)
        guard log.leadership == nil else { return }
        precondition(
            openSubmits.isEmpty && submits.isEmpty && sessionUses.isEmpty
                && administration.requests.isEmpty && administration.estimate == nil,
            "leads no more, and somebody waits")
    }
}

extension ReplicatedLog {
    fileprivate func checkInvariants() {
        consensus.checkInvariants()
        checkEnds()
        checkLeading()
        precondition(signals.isEmpty, "nobody heard of \(signals)")
    }

    /// Catalogue, cache, ledger and core speak of the same log.
    private func checkEnds() {
        let last = catalogue.lastPosition
        precondition(
            consensus.log.last == last, "the core ends at \(consensus.log.last), not \(last)")
        let base = catalogue.replicationBase
        precondition(
            consensus.log.base.index == base,
            "the core begins at \(consensus.log.base), not \(base)")
        if let newest = cache[last.index] {
            precondition(newest.header == catalogue.lastHeader, "the cache has another \(last)")
        }
        precondition(
            ledger.applied <= consensus.commitIndex,
            "applied \(ledger.applied), committed \(consensus.commitIndex)")
        precondition(
            catalogue.archive.lastIndex <= consensus.commitIndex,
            "archived through \(catalogue.archive.lastIndex), committed \(consensus.commitIndex)")
        let changes = changes.unapplied.map(\.index)
        precondition(
            changes == changes.sorted() && changes.last ?? .zero <= last.index,
            "members change at \(changes) in a log through \(last)")
    }

    /// Only a leader has proposed entries in its overlay.
    private func checkLeading() {
        precondition(
            !serves || leadership != nil && consensus.transferTarget == nil,
            "serves as \(consensus.role) of term \(consensus.term)")
        precondition(batch.isEmpty || serves, "\(batch.count) events wait for nobody")
        if let leadership {
            precondition(
                consensus.role == .leader && consensus.term == leadership,
                "leads term \(leadership) as \(consensus.role) of \(consensus.term)")
        } else if !PlantedBug.overlayOutlivesLeadership.isPlanted {
            precondition(
                ledger.index.oldestOverlay == nil && openCommand == nil,
                "leads no more, and has an overlay")
        }
    }
}

extension Archiver {
    fileprivate func checkInvariants(_ log: ReplicatedLog) {
        precondition(transfer == nil || outputs == nil, "two archives are taken over at once")
        precondition(!isFetching || !isSettled, "segments come that nobody waits for")
        for segment in repairs {
            precondition(log.damaged.contains(segment.firstIndex), "\(segment.file) is whole")
        }
        let seals = log.sealed.map { $0.state.seal }
        precondition(
            seals == seals.sorted()
                && seals.first.map { $0 > log.catalogue.archive.lastIndex } ?? true,
            "to be archived: \(seals), archived through \(log.catalogue.archive.lastIndex)")
        let parts = compacting.parts.map(\.open.index)
        precondition(parts == parts.sorted(), "compactions \(parts) are out of order")
    }
}
