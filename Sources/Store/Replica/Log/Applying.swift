import Consensus
import Ledger
import Maintenance
import Records
import SegmentLog

extension ReplicatedLog {
    /// Applies the next committed entry and returns its kind; nil if there is none, it cannot be read or
    /// applied, or this event loop iteration's work budget is spent.
    mutating func applyNext(_ turn: inout Turn) -> EntryKind? {
        guard ledger.applied < consensus.commitIndex, turn.failure == nil else { return nil }
        guard hasLookups, bytesReadInTurn < settings.readBytesPerTurn else {
            turn.wantsTurn = true
            return nil
        }
        guard let entry = entry(at: ledger.applied.next, &turn) else { return nil }
        let knewOwners = entry.header.kind != .upgrade || ledger.directory.knowsOwners
        do {
            try ledger.apply(entry)
        } catch .index(let damage) {
            turn.failure = .index(damage.reason)
        } catch .rules(let index, let version) {
            turn.failure = .newer("the log has rules \(version) from entry \(index) on")
        } catch {
            turn.failure = .ledger("\(error)")
        }
        guard turn.failure == nil else { return nil }
        lookupCount += entry.header.recordCount
        if let openCommand, openCommand.index <= ledger.applied { self.openCommand = nil }
        switch entry.header.kind {
        case .upgrade:
            turn.notices.append(.rulesRaised(ledger.rules))
            if !knewOwners, ledger.directory.knowsOwners { turn.notices.append(.ownersIntroduced) }
            catalogue.namesVoters = ledger.rules.version >= .v2
            turn.hasNews = true
        // Decoding cannot fail: the ledger has just read these records.
        case .compactDone: removals.insert((try? RecordedRemoval.all(in: entry)) ?? [])
        case .seal: endSegment(at: entry.header.index, &turn)
        case .compactAbandoned where ledger.retention.compactedThrough == entry.header.index:
            undoneCompactions = UndoneCompactions(entry)
            turn.notices.append(.compactionsUndone(after: undoneCompactions?.kept ?? .zero))
        default: break
        }
        return entry.header.kind
    }

    /// Snapshots the state after an applied SEAL, and queues the segment for archiving.
    private mutating func endSegment(at seal: LogIndex, _ turn: inout Turn) {
        let bytes = StateTable.encode(ledger, clusterID: identity.clusterID)
        let state = StateTableFile(seal: seal, bytes: bytes)
        let digest = StateTableFile.digest(of: bytes, hash)
        ledger.wroteStateTable(digest)
        if let place = catalogue.archive.place(holding: seal) {
            // The segment is already archived: the log is being reapplied from an older snapshot
            // because this segment's snapshot was damaged. Verify the rebuilt snapshot and store
            // it.
            guard catalogue.archive.segments[place].stateTable == digest else {
                turn.failure = .ledger("the state at \(seal) is not what it was")
                return
            }
            turn.maintenance.append(.storeState(state))
            ledger.releaseIndex(through: catalogue.archive.segments[place].nextSequence)
            return
        }
        guard let (segment, runs) = catalogue.sealed(at: seal) else {
            preconditionFailure("no segment ends at \(seal)")
        }
        sealed.append(
            SealedSegment(
                header: segment.header, byteCount: segment.end, runs: runs, state: state,
                indexFormat: StateTable.indexFormat(state)))
    }
}
