import Bytes
package import Records

/// Revisions without a stop_time that have superseded others. A late start that was stored without its
/// mark is among them, and only the times in the two records tie it to its stop.
package struct OpenRuns: Equatable, Sendable {
    private struct Run: Hashable {
        let uniqueID: [UInt8]
        let start: Timestamp

        init(_ record: RecordView, _ bytes: Span<UInt8>) {
            uniqueID = bytes.copy(record.uniqueID)
            start = record.startedAt
        }
    }

    private var newest: [Run: Sequence] = [:]

    package init() {}

    /// Takes records in the order of the log, and ignores those of other kinds.
    package mutating func insert(_ record: RecordView, at sequence: Sequence, in bytes: Span<UInt8>)
    {
        guard record.resource == .auditEvent, record.stopTime == nil, record.revision > Revision(1)
        else { return }
        newest[Run(record, bytes)] = sequence
    }

    /// Whether `record` is a stop that one of these follows with the same start.
    func hasStart(after record: RecordView, at sequence: Sequence, in bytes: Span<UInt8>) -> Bool {
        guard record.stopTime != nil, !newest.isEmpty else { return false }
        return newest[Run(record, bytes)].map { $0 > sequence } ?? false
    }
}
