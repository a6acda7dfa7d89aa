import BugZoo
package import Bytes
package import Records

// Invariants:
// - pieces stand by sequence: a piece's rows are at or after its first sequence, and before the
//   first of the next piece
// - the overlay is the newest rows, over as many pieces as it needs
// - what is archived below the first piece is looked up there, and nothing else: rows at or after
//   it are in memory, or are not applied yet

/// Every revision of every unique_id, derived from the log and never believed over it: in memory
/// for the tail, a piece for each segment; below that in the archive's tables.
package struct RevisionIndex {
    private let seed: RevisionKey.Seed
    private let archive: (any ArchivedRevisions)?
    /// Never empty; the newest is the last.
    private var pieces: [RevisionPiece]
    private var writers = WriterNumbers()

    /// The index of a log that is applied up to `first`; the rows before it are in `archive`, and
    /// `seed` is that of its keys. Nobody outside can choose ids that collide. Without `archive` the
    /// state can be read, and no lookup that reaches behind `first` is answered.
    package init(
        seed: RevisionKey.Seed, archive: (any ArchivedRevisions)?, first: Sequence = .zero
    ) {
        self.seed = seed
        self.archive = archive
        pieces = [RevisionPiece(first: first)]
    }

    /// Rows in memory.
    package var count: Int { pieces.reduce(0) { $0 + $1.count } }
    /// Of those the ones whose entries are committed and applied.
    package var committedCount: Int { pieces.reduce(0) { $0 + $1.committed } }
    /// Rows of events before this one are in the archive.
    package var firstSequence: Sequence { pieces[0].first }

    /// The key of the unique_id in `range` of `bytes`.
    package func key(_ bytes: Span<UInt8>, _ range: Range<Int>) -> RevisionKey {
        RevisionKey(bytes, range, seed: seed)
    }

    // MARK: Looking up

    /// Shows the revisions of `key`, newest first, to `visit` until it returns false; committed
    /// ones alone unless the overlay is asked for too. `end`: of events before it alone.
    package func visit(
        _ key: RevisionKey, before end: Sequence = Sequence(.max), withOverlay: Bool,
        _ visit: (IndexedRevision) -> Bool
    ) throws(IndexDamage) {
        for piece in pieces.reversed() where piece.first < end {
            let wantsMore = piece.visit(key, withOverlay: withOverlay) { found in
                found.sequence >= end || visit(found)
            }
            guard wantsMore else { return }
        }
        try searched()?.visit(key, in: .zero..<min(firstSequence, end), .newestFirst) { row in
            visit(IndexedRevision(row: row, place: nil))
        }
    }

    /// The committed revisions of `key` that are of events in `sequences`, oldest first: the first
    /// `limit` of them.
    package func revisions(
        of key: RevisionKey, in sequences: Range<Sequence>, limit: Int
    ) throws(IndexDamage) -> [IndexedRevision] {
        var revisions: [IndexedRevision] = []
        let archived = sequences.clamped(to: .zero..<firstSequence)
        if !archived.isEmpty {
            try searched()?.visit(key, in: archived, .oldestFirst) { row in
                revisions.append(IndexedRevision(row: row, place: nil))
                return revisions.count < limit
            }
        }
        for piece in pieces where revisions.count < limit && piece.first < sequences.upperBound {
            var found: [IndexedRevision] = []
            _ = piece.visit(key, withOverlay: false) { revision in
                if sequences.contains(revision.sequence) { found.append(revision) }
                return revision.sequence > sequences.lowerBound
            }
            revisions += found.reversed().prefix(limit - revisions.count)
        }
        return revisions
    }

    /// The archive, where rows may be in it.
    private func searched() throws(IndexDamage) -> (any ArchivedRevisions)? {
        let first = firstSequence
        guard first > .zero, !PlantedBug.duplicatesInMemoryOnly.isPlanted else { return nil }
        guard let archive else { throw IndexDamage("nothing holds the rows before \(first)") }
        return archive
    }

    /// The newest revision of `key`; nil when there is none.
    package func newest(
        of key: RevisionKey, withOverlay: Bool
    ) throws(IndexDamage) -> IndexedRevision? {
        var newest: IndexedRevision?
        try visit(key, withOverlay: withOverlay) { found in
            newest = found
            return false
        }
        return newest
    }

    /// The current revision of the event whose newest one is `newest`; nil if only late starts are left.
    package func current(upTo newest: IndexedRevision) throws(IndexDamage) -> IndexedRevision? {
        guard newest.row.isLateStart else { return newest }
        var current: IndexedRevision?
        try visit(newest.row.key, before: newest.sequence, withOverlay: true) { found in
            if !found.row.isLateStart { current = found }
            return current == nil
        }
        return current
    }

    /// The newest revision of `key` that may have this content; nil when there is none. However many
    /// revisions the key has, few are looked at.
    package func newest(
        of key: RevisionKey, with digest: Digest, withOverlay: Bool
    ) throws(IndexDamage) -> IndexedRevision? {
        for piece in pieces.reversed() {
            if let found = piece.newest(of: key, with: digest, withOverlay: withOverlay) {
                return found
            }
        }
        return try archived(key, with: digest, before: firstSequence)
    }

    /// The newest revision of `key` with this content that `writer` wrote, of those in memory, the
    /// overlay included.
    package func newest(
        of key: RevisionKey, with digest: Digest, by writer: NumberedWriter
    ) -> IndexedRevision? {
        for piece in pieces.reversed() {
            if let found = piece.newest(of: key, with: digest, by: writer) { return found }
        }
        return nil
    }

    /// The newest archived revision of `key` that may have this content, of the events before `end`.
    package func archived(
        _ key: RevisionKey, with digest: Digest, before end: Sequence
    ) throws(IndexDamage) -> IndexedRevision? {
        let row = try searched()?.newest(of: key, with: digest, before: end)
        return row.map { IndexedRevision(row: $0, place: nil) }
    }

    // MARK: Changing

    /// Adds a revision to the overlay; it follows the newest of its key.
    mutating func append(_ revision: IndexedRevision) {
        pieces[pieces.count - 1].append(revision)
    }

    /// What stands for who wrote `record`, and for others, in rows.
    mutating func number(_ record: RecordView, in bytes: Span<UInt8>) -> NumberedWriter {
        writers.number(record, in: bytes)
    }

    mutating func number(_ writer: Writer) -> NumberedWriter { writers.number(writer) }

    func application(of writer: NumberedWriter) -> [UInt8]? { writers.application(of: writer) }

    /// The oldest revision of the overlay; nil when that is empty.
    package var oldestOverlay: IndexedRevision? { overlayPiece.map { pieces[$0].oldestOverlay } }

    /// Counts the oldest revision of the overlay as committed.
    package mutating func commitOldest() {
        guard let piece = overlayPiece else { preconditionFailure("a commit of nothing") }
        pieces[piece].commit()
    }

    /// The piece with the oldest row of the overlay: in front of it are only committed ones.
    private var overlayPiece: Int? {
        var found: Int?
        var place = pieces.count
        while place > 0, pieces[place - 1].hasOverlay || pieces[place - 1].count == 0 {
            place -= 1
            if pieces[place].hasOverlay { found = place }
        }
        return found
    }

    /// Removes the overlay; the events from `next` on are not applied.
    package mutating func dropOverlay(from next: Sequence) {
        while true {
            let last = pieces.count - 1
            pieces[last].dropOverlay()
            guard last > 0, pieces[last].first > next else { return }
            pieces.removeLast()
        }
    }

    // MARK: Pieces

    /// A segment ends: the events from `sequence` on go into a piece of their own. Does nothing
    /// when they do already.
    package mutating func beginPiece(at sequence: Sequence) {
        let last = pieces[pieces.count - 1]
        guard last.first < sequence, last.lastSequence.map({ $0 < sequence }) ?? true else {
            return
        }
        pieces.append(RevisionPiece(first: sequence))
    }

    /// Drops the pieces of events before `sequence`: the archive has tables of them.
    package mutating func release(through sequence: Sequence) {
        var count = 0
        while count + 1 < pieces.count, pieces[count + 1].first <= sequence {
            precondition(!pieces[count].hasOverlay, "released what is not applied")
            count += 1
        }
        pieces.removeFirst(count)
    }
}
