package import Records

extension CompactionOrder {
    /// The time bound of a run that begins at `time`: events recorded at or after it stay.
    package func timeBound(at time: Timestamp) -> Timestamp {
        hasPeriod
            ? time.advanced(byMicroseconds: -Int(keptMicroseconds)) : Timestamp(microseconds: .max)
    }
}

extension Ledger {
    /// The run that `order` would begin at `time`, and a step of it without inputs. It takes a copy
    /// of the state through the entries of a real run.
    package func previewRun(
        _ order: CompactionOrder, at time: Timestamp
    ) -> (run: CompactionRun, step: OpenCompaction) {
        var state: Retention = retention
        var last: LogIndex = applied
        if order.sealsFirst, state.lastSeal != last {
            last = last.next
            state.sealed(at: last, before: nextSequence)
        }
        let run: CompactionRun = state.makeRun(order, at: last.next, time: time)
        last = run.index
        if run.needsSeal {
            last = last.next
            state.sealed(at: last, before: nextSequence)
        }
        var compaction = Compaction(
            inputs: [], cut: run.cut, policy: run.policy.rawValue, policyVersion: state.version,
            timeBound: run.timeBound, generation: 1,
            expiry: ExpiryStep(applications: order.applications.map { $0.bound(at: time) }),
            shortensDigests: true)
        compaction.unread = unreadRanges(sparedBy: run)
        let step: OpenCompaction = state.makeStep(
            compaction, at: last.next, time: time, end: nextSequence, users: directory.subjects,
            rules: rules.version)
        return (run, step)
    }
}
