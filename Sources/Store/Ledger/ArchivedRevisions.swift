package import Bytes
package import Records

/// The revision index is unreadable. No event is validated or applied until it is rebuilt from the
/// log.
package struct IndexDamage: Error, Equatable, Sendable {
    package let reason: String

    package init(_ reason: String) { self.reason = reason }
}

/// Looks up the revisions of archived events on disk. A lookup may cost a system call.
package protocol ArchivedRevisions: AnyObject {
    /// Calls `visit` with each row of `key` within `sequences`, until it returns false.
    func visit(
        _ key: RevisionKey, in sequences: Range<Sequence>, _ order: RevisionOrder,
        _ visit: (RevisionRow) -> Bool
    ) throws(IndexDamage)

    /// The newest index row of `key` before sequence `end` whose content may match `digest`.
    /// Examines only a few rows, even if the key has many revisions.
    func newest(
        of key: RevisionKey, with digest: Digest, before end: Sequence
    ) throws(IndexDamage) -> RevisionRow?
}

/// The result of looking up an event's revision in the revision index.
package struct IndexedRevision: Equatable, Sendable {
    package let row: RevisionRow
    /// The record's location; nil for an archived event, which is located through its segment.
    package let place: RecordPlace?
    /// The revision's writer and the event's owner; `.unread` if they are not in memory.
    package let writer: NumberedWriter
    package let owner: NumberedWriter
    /// False if the revision is known to have no stop_time without reading its record.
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
