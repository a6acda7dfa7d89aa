import Bytes
import Crypto
import Ledger
package import Records
package import SegmentLog

// Invariants:
// - an event that any of the stores has erased is in no result
// - all results follow from the two logs, so work that was interrupted is found again

/// The revisions that an old store recorded after its log parted from the present one's.
package struct LaterEvents<Source: Disk> {
    private struct Stored {
        let sequence: Sequence
        let content: Digest
        let startedAt: Timestamp
        let hasStop: Bool

        /// `content` leaves out how times are written and notes are spaced, which a recovery may change.
        init(_ record: RecordView, at sequence: Sequence, in bytes: [UInt8], _ hash: SHA256) {
            var text: [UInt8] = []
            for time in [record.startedAt, record.stoppedAt] {
                text.append(littleEndian: time.microseconds)
            }
            for field in [
                record.scriptName, record.hostName, record.fileName, record.updatedIn ?? 0..<0,
            ] {
                text += bytes[field] + [0xFF]
            }
            var (isQuoted, isEscaped) = (false, false)
            for byte in bytes[record.notes ?? 0..<0] {
                if isQuoted || byte > UInt8(ascii: " ") { text.append(byte) }
                if byte == UInt8(ascii: "\""), !isEscaped { isQuoted.toggle() }
                isEscaped = !isEscaped && byte == UInt8(ascii: "\\")
            }
            (self.sequence, content) = (sequence, Digest(hash.hash(text)))
            (startedAt, hasStop) = (record.startedAt, record.stopTime != nil)
        }
    }

    private struct Event {
        /// The old store's later revisions, each with its sequence unless the present store has it too.
        var contents: [Digest: Sequence?] = [:]
        var oldCurrent: Stored?
        /// When other old stores recorded their revisions of it.
        var otherTimes: [Digest: Timestamp] = [:]
        /// When a client posted the revision that has to be current.
        var newestTime: Timestamp = .absent
        /// That revision, unless it is `oldCurrent`.
        var postedSince: (content: Digest, row: [UInt8])?
        /// The present store's current revision; nil if a client made it so after the fork.
        var replaceable: Digest?
        var highest: Revision = .zero

        var isDisplaced: Bool {
            guard let replaceable, let wanted = postedSince?.content ?? oldCurrent?.content else {
                return false
            }
            return replaceable != wanted
        }

        var lacksRevisions: Bool { contents.values.contains { $0 != nil } }

        /// Takes the present store's next revision.
        mutating func add(
            _ revision: Stored, _ record: RecordView, in bytes: [UInt8], isShared: Bool
        ) {
            let isInOld = contents[revision.content] != nil
            if isInOld { contents[revision.content] = .some(nil) }
            guard !record.isLateStart else { return }
            replaceable = isShared || record.suppressesAlerts ? revision.content : nil
            let isLate =
                !revision.hasStop && oldCurrent?.hasStop == true
                && oldCurrent?.startedAt == revision.startedAt
            // A revision that was recovered from another store is as old as it was there.
            let time =
                (record.suppressesAlerts ? otherTimes[revision.content] : nil)
                ?? Timestamp(microseconds: .max)
            guard !isShared, !isInOld, !isLate, time >= newestTime else { return }
            (postedSince, newestTime) = (
                (revision.content, LaterEvents.row(record, in: bytes)), time
            )
        }
    }

    private let old: StoredLog<Source>
    private let fork: Sequence
    private var events: [[UInt8]: Event] = [:]

    init(
        of old: StoredLog<Source>, from fork: Sequence, _ present: StoredLog<Source>,
        others: [StoredLog<Source>]
    ) throws {
        (self.old, self.fork) = (old, fork)
        let (erasures, hash) = (([old, present] + others).map(\.log.ledger.retention), SHA256())
        try old.forEachEvent(from: fork) { stored, sequence, time, bytes in
            guard case .record(let record) = stored, record.resource == .auditEvent,
                case let id = Array(bytes[record.uniqueID]),
                case let mark = old.log.ledger.mark(of: id),
                !erasures.contains(where: { $0.isClosed(mark) })
            else { return }
            let revision = Stored(record, at: sequence, in: bytes, hash)
            events[id, default: Event()].contents[revision.content] = sequence
            guard !record.isLateStart else { return }
            events[id]?.oldCurrent = revision
            events[id]?.newestTime = time
        }
        guard !events.isEmpty else { return }
        for other in others {
            try? other.forEachEvent(from: other.fork(from: present).sequence) {
                stored, sequence, time, bytes in
                guard case .record(let record) = stored, record.resource == .auditEvent else {
                    return
                }
                events[Array(bytes[record.uniqueID])]?.otherTimes[
                    Stored(record, at: sequence, in: bytes, hash).content] = time
            }
        }
        try present.forEachEvent(from: .zero) { stored, sequence, _, bytes in
            guard let (id, number) = LostRevisions.revision(of: stored, in: bytes) else { return }
            events[id]?.highest = number
            guard case .record(let record) = stored else { return }
            events[id]?.add(
                Stored(record, at: sequence, in: bytes, hash), record, in: bytes,
                isShared: sequence < fork)
        }
    }

    private var missing: [Sequence] {
        events.values.flatMap { $0.contents.values.compactMap(\.self) }
    }

    /// An event that only has the wrong current revision lacks one more post of the right one.
    package var missingCounts: (events: Int, revisions: Int) {
        let displaced = events.values.count { $0.isDisplaced && !$0.lacksRevisions }
        return (events.values.count(where: \.lacksRevisions) + displaced, missing.count + displaced)
    }

    /// Calls `body` with each missing revision as JSON, in the order of the old log.
    package func forEachMissing(_ body: ([UInt8]) throws -> Void) throws {
        try oldRows(at: Set(missing)) { row, _ in try body(row) }
    }

    /// Once the missing revisions are posted without alerts: calls `body` with each revision that has to
    /// become current again, and with its event's highest number.
    package func forEachDisplaced(_ body: ([UInt8], Revision) throws -> Void) throws {
        var wanted: [Sequence: Revision] = [:]
        for event in events.values where event.isDisplaced {
            if let row = event.postedSince?.row {
                try body(row, event.highest)
            } else if let revision = event.oldCurrent {
                wanted[revision.sequence] = event.highest
            }
        }
        try oldRows(at: Set(wanted.keys)) { try body($0, wanted[$1] ?? .zero) }
    }

    private func oldRows(at sequences: Set<Sequence>, _ body: ([UInt8], Sequence) throws -> Void)
        throws
    {
        try old.forEachEvent(from: fork) { stored, sequence, _, bytes in
            guard sequences.contains(sequence), case .record(let record) = stored else { return }
            try body(Self.row(record, in: bytes), sequence)
        }
    }

    private static func row(_ record: RecordView, in bytes: [UInt8]) -> [UInt8] {
        var row: [UInt8] = []
        EventRow.appendUnrecorded(record, in: bytes.span, to: &row)
        return row
    }
}
