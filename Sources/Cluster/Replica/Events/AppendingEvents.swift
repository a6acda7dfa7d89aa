import BugZoo
import Bytes
import Ledger
import PeerWire
import Records
import SegmentLog

// One event: judged against applied state and the overlay, put into the open batch, and told of once it is
// committed and applied.

extension ReplicatedLog {
    /// Decides about one event; nil with a failure set when the index cannot be read.
    mutating func decide(_ item: Submit.Item, _ bytes: Span<UInt8>, _ turn: inout Turn)
        -> PendingSubmit.Decision?
    {
        let mayWrite = mayWrite(item.record.writtenBy, bytes, turn.wall)
        if isClosed(bytes, item.record.uniqueID) {
            // Whatever the token, as with a duplicate: it may have been recorded and erased since.
            guard isForeign(toErased: item.record, bytes, &turn) else { return .erased }
            return mayWrite ? .foreign : .tokenRefused
        }
        do {
            let newest = try ledger.newest(of: item.record, in: bytes)
            var owner = NumberedWriter.unread
            var foreignOwner: UInt16?
            if let newest {
                // Before equality and `expected_revision`: who may not revise the event learns that
                // it is there, and nothing else.
                switch try claim(item.record, bytes, on: newest, &turn) {
                case .revise(let whose, let foreign): (owner, foreignOwner) = (whose, foreign)
                case .repeats(let first): return duplicate(of: first, &turn)
                case .nothing: return mayWrite ? .foreign : .tokenRefused
                case nil: return turn.failure == nil ? .unread : nil
                }
            }
            switch try ledger.judge(
                item.record, in: bytes, expected: item.expected, after: newest)
            {
            // Whatever the token: what is recorded is recorded, and a gateway may be asking again for
            // an event whose token was revoked since.
            case .duplicate(let first): return duplicate(of: first, &turn)
            case .conflict(let current): return mayWrite ? .conflict(current) : .tokenRefused
            case .append(let revision):
                guard mayWrite else { return .tokenRefused }
                return .appended(
                    take(
                        item.record, bytes, revision: revision, owner: owner,
                        foreignOwner: foreignOwner))
            }
        } catch {
            turn.failure = .index(error.reason)
            return nil
        }
    }

    /// Where events expire, the receipt of an archived one is read at once: its record may be gone when
    /// the answer is due. A leader that lacks a finished compaction does not know whether an old event
    /// is still recorded, and has the post repeated.
    private mutating func duplicate(of first: IndexedRevision, _ turn: inout Turn)
        -> PendingSubmit.Decision?
    {
        guard let bound = ledger.expiryBound, first.place == nil else { return .duplicate(first) }
        guard let found = receipt(.duplicate, of: first, &turn) else {
            return turn.failure == nil ? .unread : nil
        }
        let mayBeGone: Bool = !hasCompacted && found.recordedAt < bound
        return found.verdict == .unjudged || mayBeGone ? .unread : .repeated(found)
    }

    /// Copies the record into the open batch, fills in what the leader decides, and takes it into
    /// the overlay.
    private mutating func take(
        _ record: RecordView, _ bytes: Span<UInt8>, revision: Revision, owner: NumberedWriter,
        foreignOwner: UInt16?
    ) -> IndexedRevision {
        if batch.isEmpty {
            batch.bytes.append(
                contentsOf: repeatElement(0, count: EntryHeader.encodedSize))
        }
        let offset = batch.bytes.count
        let sequence = catalogue.nextSequence.advanced(by: batch.count)
        batch.bytes.append(bytes.extracting(record.range))
        RecordEncoder.decide(
            revision: revision, foreignOwner: foreignOwner, salts: salts, at: offset,
            in: &batch.bytes)
        batch.count += 1
        return ledger.propose(
            record, in: bytes, recordOffset: offset, entry: catalogue.lastIndex.next,
            sequence: sequence, revision: revision, owner: owner, isForeign: foreignOwner != nil)
    }

    /// Whether the unique_id in `range` is erased, or about to be.
    private func isClosed(_ bytes: Span<UInt8>, _ range: Range<Int>) -> Bool {
        isErasing(bytes, range) || ledger.isClosed(bytes, range)
    }

    /// Whether the token or session that is named in `range` may still write.
    private func mayWrite(_ range: Range<Int>, _ bytes: Span<UInt8>, _ wall: Timestamp) -> Bool {
        guard let id = Writer.credential(bytes, range) else { return false }
        if PlantedBug.revocationLeftToGateways.isPlanted { return true }
        let isPending =
            isRevoking(id, of: ledger.directory.session(id)?.user)
            && !PlantedBug.pendingRevocationIgnored.isPlanted
        return ledger.directory.standing(of: id, at: wall) == .usable && !isPending
    }

    // MARK: Receipts

    /// What to tell of one event; nil with a failure set when its entry cannot be read.
    mutating func receipt(_ decision: PendingSubmit.Decision, _ turn: inout Turn)
        -> Receipt?
    {
        switch decision {
        case .tokenRefused: return Receipt(verdict: .tokenRefused, revision: .zero)
        case .erased: return Receipt(verdict: .erased, revision: .zero)
        case .foreign: return Receipt(verdict: .foreign, revision: .zero)
        case .unread: return Receipt(verdict: .unjudged, revision: .zero)
        case .conflict(let current): return Receipt(verdict: .conflict, revision: current)
        case .duplicate(let first): return receipt(.duplicate, of: first, &turn)
        case .repeated(let found): return found
        case .appended(let added): return receipt(.appended, of: added, &turn)
        }
    }

    private mutating func receipt(
        _ verdict: Receipt.Verdict, of revision: IndexedRevision, _ turn: inout Turn
    ) -> Receipt? {
        let entry =
            if let place = revision.place {
                entry(at: place.entry, &turn)
            } else {
                entry(holding: revision.sequence, &turn)
            }
        guard let entry else { return nil }
        // Behind a compaction the record has moved.
        let isHeld = catalogue.place(of: entry.header.index) != nil
        do {
            return try receipt(
                verdict, revision.revision, of: revision.sequence, in: entry,
                at: isHeld ? revision.place?.offset : nil)
        } catch {
            turn.failure = .ledger(
                "event \(revision.sequence) in entry \(entry.header.index): \(error)")
            return nil
        }
    }
}
