package import Bytes
package import Records

/// The index cannot be read: what it says is rebuilt from the log, and until then nothing is
/// judged or applied.
package struct IndexDamage: Error, Equatable, Sendable {
    package let reason: String

    package init(_ reason: String) { self.reason = reason }
}

/// The revisions of archived events, which are on disk. A seam, where a lookup may cost a system
/// call.
package protocol ArchivedRevisions: AnyObject {
    /// Shows the rows of `key` that are of events in `sequences` to `visit` until it returns false.
    func visit(
        _ key: RevisionKey, in sequences: Range<Sequence>, _ order: RevisionOrder,
        _ visit: (RevisionRow) -> Bool
    ) throws(IndexDamage)

    /// The newest row of `key` that may have this content, of the events before `end`. However many rows the
    /// key has, few are looked at.
    func newest(
        of key: RevisionKey, with digest: Digest, before end: Sequence
    ) throws(IndexDamage) -> RevisionRow?
}

/// A revision as the index found it.
package struct IndexedRevision: Equatable, Sendable {
    package let row: RevisionRow
    /// Where the record is; nil for an archived event, whose place its segment knows.
    package let place: RecordPlace?
    /// Who wrote it, and whose the event is, as far as memory tells.
    package let writer: NumberedWriter
    package let owner: NumberedWriter
    /// False if memory tells that it has no stop_time.
    package let mayBeStop: Bool

    init(
        row: RevisionRow, place: RecordPlace?, writer: NumberedWriter = .unread,
        owner: NumberedWriter = .unread, mayBeStop: Bool = true
    ) {
        self.row = row
        self.place = place
        self.writer = writer
        self.owner = owner
        self.mayBeStop = mayBeStop
    }

    package var sequence: Sequence { row.sequence }
    package var revision: Revision { row.revision }
}

/// Where a stored record is.
package struct RecordPlace: Equatable, Sendable {
    package let entry: LogIndex
    /// Offset of the stored record in its entry.
    package let offset: Int
}
