import Bytes
import Ledger
import Records
import SegmentInspection
package import SegmentLog

/// A node's log and state, read from its files.
package struct StoredLog<Source: Disk> {
    package let log: ClosedLog
    private let disk: Source

    package init(on disk: Source, isNode: Bool = true) throws(RestorationFailure) {
        log = try ClosedLog(on: disk, isNode: isNode)
        self.disk = disk
    }

    /// Whether both go back to the same first cluster.
    package func isRelated(to other: Self) -> Bool { log.ledger.origin == other.log.ledger.origin }

    /// Whether anything but administrative events was ever recorded, such as those of the default backup.
    package func hasEvents() throws -> Bool {
        var isFound = false
        try forEachEvent(from: .zero) { stored, _, _, _ in
            if case .record(let record) = stored, record.resource == .administration { return }
            isFound = true
        }
        return isFound
    }

    /// `body` gets each record, stub or pruned run, its sequence and time, and its segment's bytes.
    func forEachEvent(
        from start: Sequence,
        _ body: (StoredRecords.Stored, Sequence, Timestamp, [UInt8]) throws -> Void
    ) throws {
        for file in log.segments where file.descriptor?.nextSequence ?? .greatest > start {
            let bytes = try log.bytes(of: file, on: disk)
            var failure: (any Error)?
            try file.forEachEvent(in: bytes) { stored, sequence, time in
                guard sequence >= start, failure == nil else { return }
                do { try body(stored, sequence, time, bytes) } catch { failure = error }
            }
            if let failure { throw failure }
        }
    }

    /// The unique_ids here that `other` has erased, and the number of its further erasures that this log lacks.
    func events(erasedOnlyBy other: Self) throws -> (ids: [String], otherCount: Int) {
        var marks = Set(
            other.log.ledger.retention.erased.map(\.mark).filter {
                !log.ledger.retention.isClosed($0)
            })
        var ids: [String] = []
        try forEachEvent(from: marks.isEmpty ? .greatest : .zero) { stored, _, _, bytes in
            guard let (id, _) = LostRevisions.revision(of: stored, in: bytes),
                marks.remove(log.ledger.mark(of: id)) != nil
            else { return }
            ids.append(String(decoding: id, as: UTF8.self))
        }
        return (ids, marks.count)
    }

    /// Counts the readable revisions before `end` of which `other` has only hashes.
    func recordCount(prunedIn other: Self, before end: Sequence) throws -> Int {
        guard let first = other.log.manifest.segments.first(where: \.hasExpiry)?.firstSequence
        else { return 0 }
        var (gaps, count) = (ArraySlice<Range<Sequence>>(), 0)
        try other.forEachEvent(from: first) { stored, sequence, _, _ in
            if case .pruned(let run) = stored { gaps.append(run.sequences) }
            if case .stub(.expired) = stored { gaps.append(sequence..<sequence.advanced(by: 1)) }
        }
        try forEachEvent(from: first) { stored, sequence, _, _ in
            gaps = gaps.drop { $0.upperBound <= sequence }
            guard case .record(let record) = stored, record.resource == .auditEvent, sequence < end,
                gaps.first?.contains(sequence) == true, !log.ledger.retention.isHidden(sequence)
            else { return }
            count += 1
        }
        return count
    }

    /// The first sequence at which the two logs differ, and the time of the last event that they share.
    /// Two logs never record different events at one sequence in the same microsecond.
    func fork(from other: Self) throws -> (sequence: Sequence, time: Timestamp) {
        let seals = Set(other.log.manifest.segments.map(\.seal.timestamp.microseconds))
        let shared = log.manifest.segments.last { seals.contains($0.seal.timestamp.microseconds) }
        var fork = (
            sequence: shared?.nextSequence ?? .zero, time: shared?.seal.timestamp ?? .absent
        )
        var times: [Sequence: Timestamp] = [:]
        try forEachEvent(from: fork.sequence) { _, sequence, time, _ in times[sequence] = time }
        try other.forEachEvent(from: fork.sequence) { stored, sequence, time, _ in
            var last = (sequence: sequence, time: time)
            if case .pruned(let run) = stored {
                last = (sequence.advanced(by: run.count - 1), run.lastRecordedAt)
            }
            if times[last.sequence] == last.time {
                fork = (last.sequence.advanced(by: 1), last.time)
            }
        }
        return fork
    }
}
