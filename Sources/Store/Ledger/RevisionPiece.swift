import Bytes
import Records

// Invariants:
// - rows stand in log order: sequences strictly rise, entries never fall
// - 0 <= committed <= rows.count; rows beyond it are overlay
// - the newest row of each key has a slot in `newest`, under its key; the others have theirs in
//   `older`, under their content, where the newest of several equal ones stands for all
// - rows are removed from the end alone, so that emptying the slot that the last of them filled can
//   break no probe sequence: whatever was inserted after it is gone already

/// The revisions of the events from one sequence on, in memory: those of one segment of the tail.
struct RevisionPiece {
    private enum Kind { case open, stop, lateStart }

    /// A revision in 104 bytes.
    private struct Row {
        let key: RevisionKey
        let sequence: Sequence
        let digest: Digest
        let entry: LogIndex
        // A `NumberedWriter` each, and what fits between.
        let writerUser: UserID?
        let kind: Kind
        let writerApplication: UInt16
        let offset: UInt32
        let ownerUser: UserID?
        let isForeign: Bool
        let ownerApplication: UInt16
        let revision: Revision
        /// The row of the key's revision before, or `noRow`.
        let previous: UInt32
        /// The previous row with equal content. Set only once this row is no longer its key's
        /// newest.
        var equal = RowSlots.noRow

        var writer: NumberedWriter {
            NumberedWriter(application: writerApplication, user: writerUser)
        }
    }

    let first: Sequence
    private var rows: ContiguousArray<Row> = []
    private var newest = RowSlots()
    private var older = RowSlots()
    private(set) var committed = 0

    init(first: Sequence) { self.first = first }

    var count: Int { rows.count }
    var hasOverlay: Bool { committed < rows.count }
    var lastSequence: Sequence? { rows.last?.sequence }
    /// The oldest row that is not committed.
    var oldestOverlay: IndexedRevision { revision(at: committed) }

    // MARK: Looking up

    /// Shows the rows of `key`, newest first, to `visit`; false when that returned false.
    func visit(
        _ key: RevisionKey, withOverlay: Bool, _ visit: (IndexedRevision) -> Bool
    ) -> Bool {
        var place = newest[newestSlot(of: key)]
        while place != RowSlots.noRow {
            if withOverlay || place < committed {
                guard visit(revision(at: Int(place))) else { return false }
            }
            place = rows[Int(place)].previous
        }
        return true
    }

    /// The newest row of `key` with this content; by `writer`, where one is named.
    func newest(
        of key: RevisionKey, with digest: Digest, withOverlay: Bool = true,
        by writer: NumberedWriter? = nil
    ) -> IndexedRevision? {
        let last = newest[newestSlot(of: key)]
        guard last != RowSlots.noRow else { return nil }
        var place =
            rows[Int(last)].digest == digest ? last : older[olderSlot(of: key, with: digest)]
        while place != RowSlots.noRow {
            let isSeen = withOverlay || place < committed
            if isSeen, writer.map({ $0 == rows[Int(place)].writer }) ?? true {
                return revision(at: Int(place))
            }
            place =
                place == last
                ? older[olderSlot(of: key, with: digest)] : rows[Int(place)].equal
        }
        return nil
    }

    private func revision(at place: Int) -> IndexedRevision {
        let row = rows[place]
        return IndexedRevision(
            row: RevisionRow(
                key: row.key, sequence: row.sequence, revision: row.revision, digest: row.digest,
                isForeign: row.isForeign, isLateStart: row.kind == .lateStart),
            place: RecordPlace(entry: row.entry, offset: Int(row.offset)),
            writer: row.writer,
            owner: NumberedWriter(application: row.ownerApplication, user: row.ownerUser),
            mayBeStop: row.kind == .stop)
    }

    private func newestSlot(of key: RevisionKey) -> Int {
        newest.slot(of: key) { rows[$0].key == key }
    }

    private func olderSlot(of key: RevisionKey, with digest: Digest) -> Int {
        older.slot(of: key.content(digest)) { rows[$0].digest == digest && rows[$0].key == key }
    }

    // MARK: Changing

    /// Takes in a revision that has a place.
    mutating func append(_ revision: IndexedRevision) {
        let row = revision.row
        guard let place = revision.place, let digest = row.digest else {
            preconditionFailure("a row of the archive")
        }
        precondition(
            row.sequence >= first && (rows.last.map { $0.sequence < row.sequence } ?? true),
            "sequence \(row.sequence) again")
        precondition(rows.count < Int(RowSlots.noRow), "the index is full")
        rows.append(
            Row(
                key: row.key, sequence: row.sequence, digest: digest, entry: place.entry,
                writerUser: revision.writer.user,
                kind: row.isLateStart ? .lateStart : revision.mayBeStop ? .stop : .open,
                writerApplication: revision.writer.application, offset: UInt32(place.offset),
                ownerUser: revision.owner.user, isForeign: row.isForeign,
                ownerApplication: revision.owner.application, revision: row.revision,
                previous: newest[newestSlot(of: row.key)]))
        if newest.isFull || older.isFull { grow() } else { fillSlots(of: rows.count - 1) }
    }

    /// Makes the row at `place` the newest of its key.
    private mutating func fillSlots(of place: Int) {
        let (key, previous) = (rows[place].key, rows[place].previous)
        newest.set(newestSlot(of: key), to: UInt32(place), key)
        guard previous != RowSlots.noRow else { return }
        let digest = rows[Int(previous)].digest
        let slot = olderSlot(of: key, with: digest)
        rows[Int(previous)].equal = older[slot]
        older.set(slot, to: previous, key.content(digest))
    }

    /// Counts the oldest row of the overlay as committed.
    mutating func commit() {
        precondition(hasOverlay, "a commit of nothing")
        committed += 1
    }

    mutating func dropOverlay() {
        while hasOverlay {
            let row = rows[rows.count - 1]
            newest.set(newestSlot(of: row.key), to: row.previous, row.key)
            if row.previous != RowSlots.noRow {
                let previous = rows[Int(row.previous)]
                let slot = olderSlot(of: row.key, with: previous.digest)
                older.set(slot, to: previous.equal, row.key.content(previous.digest))
            }
            rows.removeLast()
        }
    }

    /// Doubles the slots that are full. Rows go in by their order, as they were first inserted.
    private mutating func grow() {
        newest.empty()
        older.empty()
        for place in rows.indices { fillSlots(of: place) }
    }
}

/// Which row stands for a key: an open-addressed table of places.
private struct RowSlots {
    static let noRow = UInt32.max

    /// A place with a part of the key, so that most other keys in the way of a search are passed by
    /// without a look at their rows.
    private struct Slot {
        var row = RowSlots.noRow
        var tag: UInt32 = 0
    }

    private var slots = [Slot](repeating: Slot(), count: 64)
    private var count = 0

    var isFull: Bool { count * 4 >= slots.count * 3 }

    subscript(slot: Int) -> UInt32 { slots[slot].row }

    /// The slot of the row for which `isWanted` holds and that stands under `key`, or the free one
    /// where it would go.
    func slot(of key: RevisionKey, _ isWanted: (Int) -> Bool) -> Int {
        let mask = slots.count - 1
        var slot = Int(truncatingIfNeeded: key.low) & mask
        while slots[slot].row != Self.noRow {
            if slots[slot].tag == Self.tag(of: key), isWanted(Int(slots[slot].row)) { return slot }
            slot = (slot + 1) & mask
        }
        return slot
    }

    /// Sets the row of `key` in its slot; `noRow` empties it.
    mutating func set(_ slot: Int, to row: UInt32, _ key: RevisionKey) {
        if slots[slot].row == Self.noRow { count += 1 }
        if row == Self.noRow { count -= 1 }
        slots[slot] = Slot(row: row, tag: Self.tag(of: key))
    }

    /// Empties all slots, of which there are twice as many then, when too many were filled.
    mutating func empty() {
        slots = [Slot](repeating: Slot(), count: isFull ? slots.count * 2 : slots.count)
        count = 0
    }

    private static func tag(of key: RevisionKey) -> UInt32 { UInt32(key.high >> 32) }
}
