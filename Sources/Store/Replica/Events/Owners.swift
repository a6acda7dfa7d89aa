import BugZoo
import Bytes
import Ledger
import PeerWire
import Records

// Event ownership, and who may add a revision. Only the leader checks this.
//
// Invariants:
// - an event belongs to the writer of its first revision; where a compaction of an earlier release took
//   that away, to the writer of the oldest one that can be read, and if that was somebody else to nobody.
//   The same holds where the first revisions have expired
// - from rules 6 on, a new revision has its owner's application, whichever one its writer acts for
// - what cannot be read now is never guessed: the event is not judged
//
// The owner is checked before contents are compared, so that a refusal reveals nothing. An event
// without an owner can be revised only with `revise`. Since a revision names the owner's application,
// readers and compactions need no look-up.

/// A writer's rights over an existing event.
enum Claim {
    /// Put a revision over it. `foreignOwner`: as the record has it.
    case revise(owner: NumberedWriter, foreignOwner: UInt16?)
    /// Hear again of what it wrote itself.
    case repeats(IndexedRevision)
    case nothing
}

extension ReplicatedLog {
    /// Look-ups that cost as much as reading an entry back.
    private static var lookupsPerEntry: Int { 16 }
    /// Archived revisions with one content that are looked at for the one that the writer of an equal one
    /// wrote: each but the first was a wish to go back.
    private static var equalRevisions: Int { 16 }

    /// The rights of `record`'s writer over the event whose newest revision is `newest`; nil if a
    /// needed entry cannot be read now, or `turn.failure` is set.
    mutating func claim(
        _ record: RecordView, _ bytes: Span<UInt8>, on newest: IndexedRevision, _ turn: inout Turn
    ) throws(IndexDamage) -> Claim? {
        guard let owner = try owner(of: newest, &turn) else { return nil }
        let writer = ledger.number(record, in: bytes)
        if writer.isOnSide(of: owner) { return .revise(owner: owner, foreignOwner: nil) }
        let application = ledger.application(of: owner)
        if PlantedBug.anybodyRevises.isPlanted
            || mayRevise(record, bytes, eventOf: application?.slug)
        {
            return .revise(owner: owner, foreignOwner: application?.number ?? 0)
        }
        let repeated = try repetition(of: record, bytes, by: writer, on: newest, &turn)
        guard case .nothing? = repeated else { return repeated }
        return try refiledRepetition(of: record, bytes, owner: owner, on: newest, &turn)
    }

    /// A copy of `record` in the application of `owner`; nil if the record is stored as it is.
    ///
    /// Access and expiry follow the owner. Searches, monitors and proofs read the record's application.
    func refiled(_ record: RecordView, _ bytes: Span<UInt8>, for owner: NumberedWriter)
        -> (record: RecordView, bytes: [UInt8])?
    {
        guard let slug = ledger.application(of: owner)?.slug,
            !bytes.copy(record.application).elementsEqual(slug.utf8)
        else { return nil }
        let copy = RecordEncoder.refiled(record, in: bytes, under: Array(slug.utf8))
        return (try? RecordView(decoding: copy.span, at: 0, end: copy.count)).map { ($0, copy) }
    }

    /// Whether the author of `record` may revise events of others in the application `slug`; nil: of one
    /// that nobody knows.
    private func mayRevise(
        _ record: RecordView, _ bytes: Span<UInt8>, eventOf slug: String?
    ) -> Bool {
        guard let id = Writer.credential(bytes, record.writtenBy) else { return false }
        let application = String(decoding: bytes.copy(record.application), as: UTF8.self)
        return allows { $0.reaches(id, "revise", as: application, eventOf: slug) }
    }

    /// Whether the author of an order to erase may erase the event whose newest revision is `newest`; nil
    /// as of `claim`.
    mutating func mayErase(_ request: CommandRequest, _ newest: IndexedRevision, _ turn: inout Turn)
        throws(IndexDamage) -> Bool?
    {
        guard let owner = try owner(of: newest, &turn) else { return nil }
        return ledger.directory.reaches(
            request.command.author, "erase", as: request.application,
            eventOf: ledger.application(of: owner)?.slug)
    }

    /// Whether `record` is about an erased event of another application, which its writer could not
    /// have revised. The erasure may be only proposed.
    mutating func isForeign(
        toErased record: RecordView, _ bytes: Span<UInt8>, _ turn: inout Turn
    ) -> Bool {
        let id = bytes.copy(record.uniqueID)
        let owner =
            if let erased = ledger.erased(id) { erased.owner } else { ownerToKeep(of: id, &turn) }
        guard let owner, !bytes.copy(record.application).elementsEqual(owner.utf8) else {
            return false
        }
        return !mayRevise(record, bytes, eventOf: owner)
    }

    // MARK: - The owner

    /// `Erasure.owner` for the event with this unique_id.
    mutating func ownerToKeep(of id: [UInt8], _ turn: inout Turn) -> String? {
        try? application(ofEvent: id, &turn)
    }

    /// The owner of the event whose newest revision is `newest`; nil in the same cases as `claim`.
    mutating func owner(of newest: IndexedRevision, _ turn: inout Turn) throws(IndexDamage)
        -> NumberedWriter?
    {
        guard newest.owner == .unread else { return newest.owner }
        let first: IndexedRevision = try firstRevision(of: newest)
        guard let writer = writer(of: first, &turn) else { return nil }
        if writer != .unread { return first.row.isForeign ? .nobody : writer }
        return try oldestReadable(behind: first, upTo: newest, &turn)
    }

    /// The oldest revision that is left of the event. A node that lacks a finished expiry may have
    /// older rows, of an event that had the same unique_id.
    private func firstRevision(of newest: IndexedRevision) throws(IndexDamage) -> IndexedRevision {
        guard newest.revision != Revision(1) else { return newest }
        guard ledger.mayLackRows, !hasCompacted else {
            return try oldest(of: newest.row.key, in: .zero..<newest.sequence) ?? newest
        }
        var first: IndexedRevision = newest
        try ledger.index.visit(newest.row.key, before: newest.sequence, withOverlay: true) {
            guard $0.revision < first.revision else { return false }
            first = $0
            return true
        }
        return first
    }

    /// The writer of the oldest revision behind `first` that a compaction has left one to: those without are
    /// all in front of the others.
    private mutating func oldestReadable(
        behind first: IndexedRevision, upTo newest: IndexedRevision, _ turn: inout Turn
    ) throws(IndexDamage) -> NumberedWriter? {
        var low = first.sequence.value + 1
        var high = newest.sequence.value + 1
        var found = NumberedWriter.nobody
        while low < high {
            let middle = low + (high - low) / 2
            lookupCount += 1
            guard let row = try oldest(of: newest.row.key, in: Sequence(middle)..<Sequence(high))
            else {
                high = middle
                continue
            }
            guard let writer = writer(of: row, &turn) else { return nil }
            if writer == .unread {
                low = row.sequence.value + 1
            } else {
                found = row.row.isForeign ? .nobody : writer
                high = middle
            }
        }
        return found
    }

    private func oldest(
        of key: RevisionKey, in sequences: Range<Sequence>
    ) throws(IndexDamage) -> IndexedRevision? {
        try ledger.index.revisions(of: key, in: sequences, limit: 1).first
    }

    /// The revision's writer; `unread` if a compaction removed it, nil in the same cases as
    /// `claim`.
    private mutating func writer(of revision: IndexedRevision, _ turn: inout Turn)
        -> NumberedWriter?
    {
        if revision.writer != .unread { return revision.writer }
        lookupCount += Self.lookupsPerEntry
        guard let entry = entry(holding: revision.sequence, &turn) else { return nil }
        do {
            return try storedWriter(of: revision.sequence, in: entry).map { ledger.number($0) }
                ?? .unread
        } catch {
            turn.failure = .ledger(
                "event \(revision.sequence) in entry \(entry.header.index): \(error)")
            return nil
        }
    }

    // MARK: - One's own posts

    /// Finds a repeated post that was filed under the owner's application. The index knows a person
    /// there too. It does not know tokens, but they lose a permission only by ceasing to exist.
    private mutating func refiledRepetition(
        of record: RecordView, _ bytes: Span<UInt8>, owner: NumberedWriter,
        on newest: IndexedRevision, _ turn: inout Turn
    ) throws(IndexDamage) -> Claim? {
        guard let id = Writer.credential(bytes, record.writtenBy),
            ledger.directory.token(id) == nil,
            case (let view, let copy)? = refiled(record, bytes, for: owner)
        else { return .nothing }
        let writer = ledger.number(view, in: copy.span)
        let found = try repetition(of: record, bytes, by: writer, on: newest, &turn)
        if case .repeats(let revision)? = found, !revision.row.isForeign { return .nothing }
        return found
    }

    /// The newest revision with the content of `record` that its writer wrote: that one was told of it
    /// already, and may be asking because the answer was lost.
    private mutating func repetition(
        of record: RecordView, _ bytes: Span<UInt8>, by writer: NumberedWriter,
        on newest: IndexedRevision, _ turn: inout Turn
    ) throws(IndexDamage) -> Claim? {
        let (key, digest) = (newest.row.key, Digest(bytes, at: record.digest.lowerBound))
        if let own = ledger.index.newest(of: key, with: digest, by: writer) {
            return .repeats(own)
        }
        var end = ledger.index.firstSequence
        for _ in 0..<Self.equalRevisions {
            lookupCount += 1
            let candidate = try ledger.index.archived(key, with: digest, before: end)
            switch try confirm(candidate, has: digest, &turn) {
            case .absent: return .nothing
            case .unread: return nil
            case .found(let equal):
                guard let author = self.writer(of: equal, &turn) else { return nil }
                if author == writer { return .repeats(equal) }
                end = equal.sequence
            }
        }
        return .nothing
    }
}
