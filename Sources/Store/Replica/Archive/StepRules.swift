import Compaction
import Ledger
import Records

extension CompactionRules {
    /// The rules of a step, or of its preview; nil for a policy that this version does not know.
    init?(_ step: OpenCompaction, _ ledger: Ledger) {
        let retention = ledger.retention
        let earlier: ArraySlice<Erased> = retention.erasures.rows(before: step.erasureBound)
        if step.compaction.dropsDamaged {
            self.init(
                compaction: step.index, generation: step.compaction.generation,
                policy: .dropDamaged, cut: step.compaction.cut,
                timeBound: step.compaction.timeBound)
            return
        }
        let pending = step.compaction.sparesErasures ? retention.erased(by: step) : []
        let pendingMarks = Set(pending.map(\.mark))
        let removed = earlier.filter { !pendingMarks.contains($0.mark) }
        // Events that earlier rounds removed are stubs already, so a round costs only its own
        // erasures.
        let erased: [Erased] =
            step.compaction.erasureBound == nil ? removed : retention.erased(by: step)
        self.init(
            step.compaction, at: step.index, held: HeldIDs(step.held),
            erased: ErasedEvents(erased.map { .init(mark: $0.mark, sequences: $0.sequences) }),
            knownUsers: step.users.map { Set($0) }, keepsWriters: step.keepsWriters,
            settled: step.settled)
        cases = step.cases
        // Short digests came with the same rules, and still show them after a later upgrade.
        keepsStops =
            step.compaction.shortensDigests
            || ledger.rules.version >= .v6 && ledger.rules.since <= step.index
        spared = Set(pending.flatMap(\.sequences))
        quotesErasedBefore = removed.last { RecordErasure.isMark($0.mark) }?.index ?? .zero
    }
}

extension ReplicatedLog {
    /// The readers whose spared or lost revisions this node counts while it makes the outputs of `step`.
    func readerScopes(of step: OpenCompaction) -> [ReaderScope] {
        guard step.compaction.isStepOfRun, ledger.considersReaders(in: step) else { return [] }
        let directory = ledger.directory
        let behind = directory.subscriptions.filter {
            $0.firstUnread(in: .zero..<step.compaction.cut) != nil
        }
        guard step.compaction.policy != CompactionPolicy.latest.rawValue else {
            return behind.map { ReaderScope(waitingFor: $0) }
        }
        let scopes = ReaderScope.losses(of: behind) { settings.readerFilter($0, directory) }
        // Only a count that has tested a reader's conditions may say that it lost something.
        return scopes.filter { $0.filter != nil }
    }
}
