import BugZoo
import Bytes
import Ledger
import PeerWire
import Records
import SegmentLog

// The leader validates each event against the applied state and the overlay of proposed revisions,
// and adds it to the open batch. The receipt is sent once the event is committed and applied.

extension ReplicatedLog {
    /// Decides whether to append one event. Returns nil and sets `turn.failure` if the index or a
    /// record is damaged.
    mutating func decide(_ item: Submit.Item, _ bytes: Span<UInt8>, _ turn: inout Turn)
        -> PendingSubmit.Decision?
    {
        let mayWrite = mayWrite(item.record, bytes, turn.wall)
        if isClosed(bytes, item.record.uniqueID) {
            // Report the erasure even to a revoked token, as with a duplicate: this may be a retry
            // of a post that was recorded and then erased.
            guard isForeign(toErased: item.record, bytes, &turn) else { return .erased }
            return mayWrite ? .foreign : .tokenRefused
        }
        do {
            let newest = try ledger.newest(of: item.record, in: bytes)
            var owner = NumberedWriter.unread
            var foreignOwner: UInt16?
            if let newest {
                // Check ownership before content and `expected_revision`, so that a writer who may
                // not revise the event learns only that it exists.
                switch try claim(item.record, bytes, on: newest, &turn) {
                case .revise(let whose, let foreign): (owner, foreignOwner) = (whose, foreign)
                case .repeats(let first): return duplicate(of: first, current: nil, &turn)
                case .nothing: return mayWrite ? .foreign : .tokenRefused
                case nil: return turn.failure == nil ? .unread : nil
                }
            }
            switch try verdict(on: item, bytes, after: newest, &turn) {
            case nil: return turn.failure == nil ? .unread : nil
            // Report a duplicate even to a revoked token: the gateway may be retrying an event that
            // was recorded before the revocation.
            case .duplicate(let first):
                let current = try current(upTo: newest)?.revision ?? .zero
                let reportsCurrent = current != first.revision
                return duplicate(of: first, current: reportsCurrent ? current : nil, &turn)
            case .conflict(let current): return mayWrite ? .conflict(current) : .tokenRefused
            case .append(let revision):
                guard mayWrite else { return .tokenRefused }
                let current = try current(upTo: newest)
                guard let isLate = isLate(item, bytes, after: current, &turn) else {
                    return turn.failure == nil ? .unread : nil
                }
                if batch.isEmpty, ledger.hasAlerts { recordClock(&turn) }
                let added = take(
                    item.record, bytes, revision: revision, owner: owner,
                    foreignOwner: foreignOwner, isLateStart: isLate)
                return .appended(added, current: isLate ? current?.revision : nil)
            }
        } catch {
            turn.failure = .index(error.reason)
            return nil
        }
    }

    /// The verdict by content, except that an import may correct the moments of the current revision.
    private mutating func verdict(
        on item: Submit.Item, _ bytes: Span<UInt8>, after newest: IndexedRevision?,
        _ turn: inout Turn
    ) throws(IndexDamage) -> Ledger.Verdict? {
        guard !RecoveredMark.isSet(on: item.record, in: bytes) else {
            return try verdict(onRecovered: item, bytes, after: newest, &turn)
        }
        let found = try verdict(
            on: item.record, bytes, expected: item.expected, after: newest, &turn)
        let correction = TimeCorrection(of: item.record, in: bytes)
        guard !correction.isEmpty, item.expected == nil, case .duplicate(let equal)? = found,
            let newest, let current = try current(upTo: newest), current.sequence == equal.sequence
        else { return found }
        let replaces = test(current, &turn) { stored, _ in
            correction.replaces(stored, by: item.record)
        }
        guard let replaces else { return nil }
        return replaces ? .append(newest.revision.next) : found
    }

    /// The event's current revision: the newest one that is not a late start (a start posted after
    /// its stop). The search counts against this event loop iteration's lookup budget.
    mutating func current(
        upTo newest: IndexedRevision?
    ) throws(IndexDamage) -> IndexedRevision? {
        guard let newest, newest.row.isLateStart else { return newest }
        lookupCount += 1 + Int(newest.revision.value / 64)
        return try ledger.index.current(upTo: newest)
    }

    /// Whether `current` stays current: `item` is a start whose stop it has, or an older recovered
    /// revision. Returns nil if the record of `current` cannot be read now.
    private mutating func isLate(
        _ item: Submit.Item, _ bytes: Span<UInt8>, after current: IndexedRevision?,
        _ turn: inout Turn
    ) -> Bool? {
        guard let current else { return false }
        if RecoveredMark.isSet(on: item.record, in: bytes) {
            return replaces(current, byRecovered: item, bytes, &turn).map(!)
        }
        guard item.record.stopTime == nil, item.expected == nil, current.mayBeStop
        else { return false }
        return test(current, &turn) { stored, _ in
            stored.stopTime != nil && stored.startedAt == item.record.startedAt
        }
    }

    /// Tests the record of `revision`. False if it was removed, and nil if it cannot be read now.
    mutating func test(
        _ revision: IndexedRevision, _ turn: inout Turn, _ condition: (RecordView, [UInt8]) -> Bool
    ) -> Bool? {
        do throws(EntryDefect) {
            if let place = revision.place, place.entry > catalogue.lastIndex {
                return try Self.test(at: place.offset, in: batch.bytes, condition)
            }
            guard let entry = entry(toCompare: revision.sequence, &turn) else { return nil }
            // Use the cached offset only for unarchived entries: compaction moves archived records.
            if let place = revision.place, catalogue.place(of: place.entry) != nil {
                return try Self.test(at: place.offset, in: entry.bytes, condition)
            }
            lookupCount += 1 + entry.header.recordCount / 256
            let offset = try offset(of: revision.sequence, in: entry)
            return try Self.test(at: offset, in: entry.bytes, condition)
        } catch {
            turn.failure = .ledger("event \(revision.sequence): \(error)")
            return nil
        }
    }

    mutating func entry(toCompare sequence: Sequence, _ turn: inout Turn) -> Entry? {
        if let lastRead,
            (lastRead.header.firstSequence..<lastRead.header.nextSequence).contains(sequence)
        {
            return lastRead
        }
        (lastRead, lastCompared) = (lastCompared, lastRead)
        defer { (lastRead, lastCompared) = (lastCompared, lastRead) }
        return entry(holding: sequence, &turn)
    }

    private static func test(
        at offset: Int, in bytes: [UInt8], _ condition: (RecordView, [UInt8]) -> Bool
    ) throws(EntryDefect) -> Bool {
        let head = try StoredHead(decoding: bytes.span, at: offset, end: bytes.count)
        guard head.resource == .auditEvent else { return false }
        return condition(try RecordView(decoding: bytes.span, at: offset, end: bytes.count), bytes)
    }

    /// Builds the decision for a post that duplicates `first`. If expiry is enabled and `first` is
    /// archived, reads its receipt now, because the record may expire before the response is sent.
    /// Returns `.unread`, so that the client retries, if a compaction that this node has yet to
    /// apply may have removed the record.
    private mutating func duplicate(
        of first: IndexedRevision, current: Revision?, _ turn: inout Turn
    )
        -> PendingSubmit.Decision?
    {
        guard let bound = ledger.expiryBound, first.place == nil else {
            return .duplicate(first, current: current)
        }
        guard let found = receipt(.duplicate, of: first, current: current, &turn) else {
            return turn.failure == nil ? .unread : nil
        }
        let mayBeGone: Bool = !hasCompacted && found.recordedAt < bound
        return found.verdict == .unjudged || mayBeGone ? .unread : .repeated(found)
    }

    /// Copies the record into the open batch, fills in the fields that the leader assigns, and adds
    /// it to the overlay of proposed revisions.
    private mutating func take(
        _ record: RecordView, _ bytes: Span<UInt8>, revision: Revision, owner: NumberedWriter,
        foreignOwner: UInt16?, isLateStart: Bool
    ) -> IndexedRevision {
        if foreignOwner != nil, case (let view, let copy)? = refiled(record, bytes, for: owner) {
            return take(
                view, copy.span, revision: revision, owner: owner, foreignOwner: foreignOwner,
                isLateStart: isLateStart)
        }
        if batch.isEmpty {
            batch.bytes.append(
                contentsOf: repeatElement(0, count: EntryHeader.encodedSize))
        }
        let offset = batch.bytes.count
        let sequence = catalogue.nextSequence.advanced(by: batch.count)
        batch.bytes.append(bytes.extracting(record.range))
        RecordEncoder.decide(
            revision: revision, foreignOwner: foreignOwner, isLateStart: isLateStart, salts: salts,
            at: offset,
            in: &batch.bytes)
        batch.count += 1
        return ledger.propose(
            record, in: bytes, recordOffset: offset, entry: catalogue.lastIndex.next,
            sequence: sequence, revision: revision, owner: owner, isForeign: foreignOwner != nil,
            isLateStart: isLateStart)
    }

    /// Whether the unique_id in `range` is erased, or about to be.
    private func isClosed(_ bytes: Span<UInt8>, _ range: Range<Int>) -> Bool {
        isErasing(bytes, range) || ledger.isClosed(bytes, range)
    }

    /// Whether the token or session that wrote `record` may still write.
    private func mayWrite(_ record: RecordView, _ bytes: Span<UInt8>, _ wall: Timestamp) -> Bool {
        guard let id = Writer.credential(bytes, record.writtenBy) else { return false }
        if PlantedBug.revocationLeftToGateways.isPlanted { return true }
        guard allows({ $0.standing(of: id, at: wall) == .usable }) else { return false }
        // Recheck permissions only for sessions. A token's permissions never change, so the
        // gateway's check still holds.
        guard Writer.user(bytes, record.writtenBy) != nil else { return true }
        let slug = String(decoding: bytes.copy(record.application), as: UTF8.self)
        return allows {
            $0.authority(of: id, application: slug)?.permits("audit_events_fmp", "create") == true
        }
    }

    // MARK: Receipts

    /// Hashes the new events together. Returns nil if a needed entry cannot be read.
    mutating func receipts(_ decisions: [PendingSubmit.Decision], _ turn: inout Turn) -> [Receipt]?
    {
        var receipts: [Receipt] = []
        receipts.reserveCapacity(decisions.count)
        for decision in decisions {
            guard let receipt = receipt(decision, &turn) else { break }
            receipts.append(receipt)
        }
        var leaves = newLeaves.takeSubtrees()[...]
        for index in receipts.indices
        where receipts[index].verdict == .appended
            && receipts[index].sequence == leaves.first?.first
        {
            receipts[index].leafHash = leaves.removeFirst().hash
        }
        return receipts.count == decisions.count ? receipts : nil
    }

    /// The receipt for one event; nil if its entry cannot be read.
    private mutating func receipt(_ decision: PendingSubmit.Decision, _ turn: inout Turn)
        -> Receipt?
    {
        switch decision {
        case .tokenRefused: return Receipt(verdict: .tokenRefused, revision: .zero)
        case .erased: return Receipt(verdict: .erased, revision: .zero)
        case .foreign: return Receipt(verdict: .foreign, revision: .zero)
        case .unread: return Receipt(verdict: .unjudged, revision: .zero)
        case .conflict(let current): return Receipt(verdict: .conflict, revision: current)
        case .duplicate(let first, let current):
            return receipt(.duplicate, of: first, current: current, &turn)
        case .repeated(let found): return found
        case .appended(let added, let current):
            return receipt(.appended, of: added, current: current, &turn)
        }
    }

    private mutating func receipt(
        _ verdict: Receipt.Verdict, of revision: IndexedRevision, current: Revision?,
        _ turn: inout Turn
    ) -> Receipt? {
        let entry =
            if let place = revision.place {
                entry(at: place.entry, &turn)
            } else {
                entry(holding: revision.sequence, &turn)
            }
        guard let entry else { return nil }
        // Use the cached offset only for unarchived entries: compaction moves archived records.
        let isHeld = catalogue.place(of: entry.header.index) != nil
        do {
            var found = try receipt(
                verdict, revision.revision, of: revision.sequence, in: entry,
                at: isHeld ? revision.place?.offset : nil)
            if found.isInLog { found.currentRevision = current }
            return found
        } catch {
            turn.failure = .ledger(
                "event \(revision.sequence) in entry \(entry.header.index): \(error)")
            return nil
        }
    }
}
