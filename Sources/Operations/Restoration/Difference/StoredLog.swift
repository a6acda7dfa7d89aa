package import Bytes
import Ledger
package import Records
import SegmentInspection
package import SegmentLog

/// A node's log and state, read from its files.
package struct StoredLog<Source: Disk> {
    package let log: ClosedLog
    private let disk: Source
    /// Whether readers pass over a segment that cannot be read, in place of failing.
    var skipsUnreadable: Bool = false

    package var clusterID: Identifier { log.manifest.clusterID }
    package var nextSequence: Sequence { log.manifest.nextSequence }
    var lastRecordedAt: Timestamp? { log.manifest.segments.last?.seal.timestamp }
    package var endedAt: Timestamp? { log.endedAt }
    /// Whether damage may have cost a command.
    package var hasLoss: Bool {
        log.loss.lostState != nil || log.loss.mayIncludeCommands || log.source.firstFailure != nil
    }

    package init(on disk: Source, isNode: Bool = true, deferring deferred: Set<String> = [])
        throws(RestorationFailure)
    {
        log = try ClosedLog(on: disk, isNode: isNode, deferring: deferred)
        self.disk = disk
    }

    /// Whether both go back to the same first cluster.
    package func isRelated(to other: Self) -> Bool { log.ledger.origin == other.log.ledger.origin }

    /// The mark that stays of the unique_id when it is erased.
    package func mark(of uniqueID: [UInt8]) -> Digest { log.ledger.mark(of: uniqueID) }

    /// The first sequence after the part that `cluster` wrote; nil unless this log was restored from it.
    func end(ofAncestor cluster: Identifier) -> Sequence? {
        cluster == clusterID
            ? nil : log.manifest.segments.last { $0.clusterID == cluster }?.nextSequence
    }

    /// The last segment that a restore took over from another cluster.
    var lastInherited: SegmentDescriptor? {
        log.manifest.segments.last { $0.clusterID != clusterID }
    }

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
        for file in segments(from: start) {
            try forEachEvent(in: file) { if $1 >= start { try body($0, $1, $2, $3) } }
        }
    }

    func segments(from start: Sequence) -> [SegmentFile] {
        log.segments.filter { $0.descriptor?.nextSequence ?? .greatest > start }
    }

    func forEachEvent(
        in file: SegmentFile,
        _ body: (StoredRecords.Stored, Sequence, Timestamp, [UInt8]) throws -> Void
    ) throws {
        var failure: (any Error)?
        do throws(RestorationFailure) {
            let bytes = try log.bytes(of: file, on: disk)
            try file.forEachEvent(in: bytes) { stored, sequence, time in
                guard failure == nil else { return }
                do { try body(stored, sequence, time, bytes) } catch { failure = error }
            }
        } catch {
            guard skipsUnreadable else { throw error }
        }
        if let failure { throw failure }
    }

    /// The events that have one of the marks.
    func events(marked marks: Set<Digest>) throws -> [Digest: MarkedEvents] {
        var found: [Digest: MarkedEvents] = [:]
        try forEachEvent(from: marks.isEmpty ? .greatest : .zero) { stored, sequence, _, bytes in
            guard let (id, _) = LostRevisions.revision(of: stored, in: bytes),
                case let mark = mark(of: id), marks.contains(mark)
            else { return }
            found[mark, default: MarkedEvents()].uniqueID = id
            found[mark]?.sequences.append(sequence)
        }
        return found
    }

    /// The marks that this log has erased and `other` has not.
    func erasures(beyond other: Self) -> [Digest] {
        log.ledger.retention.erased.map(\.mark).filter { !other.log.ledger.retention.isClosed($0) }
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
    func fork(from other: Self) throws -> (sequence: Sequence, time: Timestamp) {
        let shared = log.manifest.lastSegment(sharedWith: other.log.manifest)
        let end = log.manifest.lineageEnd(with: other.log.manifest)
        var fork = (
            sequence: shared?.nextSequence ?? .zero, time: shared?.seal.timestamp ?? .absent
        )
        var files = segments(from: fork.sequence)[...]
        var (times, loadedEnd) = ([Sequence: Timestamp](), Sequence.zero)
        do {
            try other.forEachEvent(from: fork.sequence) { stored, sequence, time, _ in
                var last = (sequence: sequence, time: time)
                if case .pruned(let run) = stored {
                    last = (sequence.advanced(by: run.count - 1), run.lastRecordedAt)
                }
                guard last.sequence < end else { throw EndOfSharedLog() }
                while last.sequence >= loadedEnd {
                    guard let file = files.popFirst() else { throw EndOfSharedLog() }
                    (times, loadedEnd) = (
                        try self.times(in: file), file.descriptor?.nextSequence ?? .greatest
                    )
                }
                if times[last.sequence] == last.time {
                    fork = (last.sequence.advanced(by: 1), last.time)
                } else if times[last.sequence] != nil, case .record = stored {
                    throw EndOfSharedLog()
                }
            }
        } catch is EndOfSharedLog {}
        return fork
    }

    private func times(in file: SegmentFile) throws -> [Sequence: Timestamp] {
        var times: [Sequence: Timestamp] = [:]
        try forEachEvent(in: file) { stored, sequence, time, _ in
            if case .pruned = stored { return }
            times[sequence] = time
        }
        return times
    }
}

private struct EndOfSharedLog: Error {}
