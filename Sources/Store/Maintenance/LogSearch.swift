import Bytes
package import Records
import RevisionTables
package import SegmentLog

// Read-only searches of the whole log for retention. The node's loop describes the segments after
// the archive (the tail) as far as they are committed and durable, so the bytes read never change.
// A search reports what it cannot read, and never stops the node.

/// One step of a search for the first audit event that is neither compacted nor erased.
package struct EventSearch: Equatable, Sendable {
    package enum Purpose: Sendable {
        /// The search serves the status report.
        case oldest
        /// The search serves a scheduled run by age.
        case expired
        /// The search serves a scheduled run of `latest`: first revisions do not count.
        case revised
    }

    package enum Result: Equatable, Sendable {
        case found(Sequence, recordedAt: Timestamp)
        case notFound(before: Sequence)
        case unreadable
    }

    /// Segments that one step skips by their summaries. The next step continues after them.
    static let skipLimit: Int = 16

    let purpose: Purpose
    let from: Sequence
    /// Erased events, whose records may still be in the files.
    let erased: SortedSequences
    let tail: [SegmentDescriptor]

    package init(
        _ purpose: Purpose, from: Sequence, erased: SortedSequences, tail: [SegmentDescriptor]
    ) {
        self.purpose = purpose
        self.from = from
        self.erased = erased
        self.tail = tail
    }

    /// The first match in the entry at `offset` of `bytes`.
    fileprivate func match(
        in header: EntryHeader, _ bytes: Span<UInt8>, at offset: Int
    ) throws(EntryDefect) -> Result? {
        guard header.nextSequence > from else { return nil }
        var records = StoredRecords(header, at: offset)
        while let stored = try records.next(bytes) {
            guard case .record(let record) = stored, record.resource == .auditEvent,
                records.sequence >= from, purpose != .revised || record.revision != Revision(1),
                !erased.contains(records.sequence)
            else { continue }
            return .found(records.sequence, recordedAt: records.recordedAt)
        }
        return nil
    }
}

/// The command that began a run, as the log has it.
package struct RunCommand: Equatable, Sendable {
    package let index: LogIndex
    package let request: Identifier
    package let order: CompactionOrder
    package let time: Timestamp

    /// nil for any other entry.
    package init?(_ entry: Entry) {
        guard let command = try? entry.directoryCommand(), case .compact(let order) = command.change
        else { return nil }
        index = entry.header.index
        request = command.request
        self.order = order
        time = entry.header.timestamp
    }
}

/// An entry that tells how a run began or ended.
package enum RunEntry: Equatable, Sendable {
    case command(RunCommand)
    /// A COMPACT entry of a run, not of an erasure.
    case step(LogIndex)
    /// Names a COMPACT entry of either kind.
    case abandoned(LogIndex)
    /// An administrator's command that ends the run.
    case stop

    /// Whether an entry with this header is worth decoding.
    fileprivate static func isCandidate(_ header: EntryHeader) -> Bool {
        // The command of a run follows the record of its administrative event.
        (header.kind == .directory && header.recordCount > 0) || header.kind == .compact
            || header.kind == .compactAbandoned
    }

    /// nil for any other entry.
    fileprivate init?(_ entry: Entry) {
        if entry.header.kind == .directory {
            if let command = RunCommand(entry) {
                self = .command(command)
            } else if (try? entry.directoryCommand())?.change == .stopCompaction {
                self = .stop
            } else {
                return nil
            }
            return
        }
        var cursor = ByteCursor(entry.header.bodyRange)
        switch try? ControlPayload(entry.header.kind, &cursor, entry.bytes.span) {
        case .compact(let step)? where step.isStepOfRun:
            self = .step(entry.header.index)
        case .compactAbandoned(let step, let reason)? where reason != .outputsLost:
            self = .abandoned(step)
        default: return nil
        }
    }
}

extension Maintainer {
    /// Reads at most one segment.
    func findEvent(_ search: EventSearch) -> EventSearch.Result {
        let segments: [SegmentDescriptor] = segments(with: search.tail)
        let offsets = segments.indices.drop { segments[$0].nextSequence <= search.from }
        var result: EventSearch.Result = .unreadable
        for offset in offsets.prefix(EventSearch.skipLimit) {
            result = .notFound(before: segments[offset].nextSequence)
            guard mayHoldEvents(at: offset) else { continue }
            do { return try match(search, in: segments[offset]) ?? result } catch {
                return .unreadable
            }
        }
        return result
    }

    private func mayHoldEvents(at offset: Int) -> Bool {
        guard offset < manifest.segments.count,
            let bytes = try? ArchiveReader(disk: disk).summary(of: offset, in: manifest),
            let summary = SegmentSummary(bytes)
        else { return true }
        return summary.auditEventCount > 0
    }

    private func match(
        _ search: EventSearch, in segment: SegmentDescriptor
    ) throws(ReadFailure) -> EventSearch.Result? {
        var found: EventSearch.Result?
        try walk(segment) { step, walk throws(ReadFailure) in
            let window: [UInt8] = walk.window
            do throws(EntryDefect) {
                found = try search.match(in: step.header, window.span, at: step.range.lowerBound)
            } catch { throw walk.corrupt(.entry(error)) }
            return found == nil
        }
        return found
    }

    func listRuns(around index: LogIndex, tail: [SegmentDescriptor]) -> CompactionTaskReport {
        guard let segment = segments(with: tail).last(where: { $0.firstIndex <= index }) else {
            return .listedRuns(around: index, firstIndex: LogIndex(1), nil)
        }
        var entries: [RunEntry] = []
        do {
            try walk(segment) { step, walk throws(ReadFailure) in
                if RunEntry.isCandidate(step.header),
                    let entry = try? Entry(verifying: Array(walk.window[step.range])),
                    let found = RunEntry(entry)
                {
                    entries.append(found)
                }
                return true
            }
        } catch {
            return .listedRuns(around: index, firstIndex: segment.firstIndex, nil)
        }
        return .listedRuns(around: index, firstIndex: segment.firstIndex, entries)
    }

    /// All segments of the log. Some of `tail` may have been archived since it was described.
    func segments(with tail: [SegmentDescriptor]) -> [SegmentDescriptor] {
        manifest.segments + tail.filter { $0.firstIndex > manifest.lastIndex }
    }

    /// Shows the entries of a segment, sealed or not, to `visit` until it returns false.
    func walk(
        _ segment: SegmentDescriptor,
        _ visit: (SegmentWalk<D>.Step, SegmentWalk<D>) throws(ReadFailure) -> Bool
    ) throws(ReadFailure) {
        var walk: SegmentWalk<D> = try SegmentWalk(
            disk, file: segment.file, byteCount: segment.byteCount, expected: nil)
        guard walk.header.firstIndex == segment.firstIndex,
            walk.header.firstSequence == segment.firstSequence
        else { throw walk.corrupt(.otherEntries) }
        while let step = try walk.next() {
            guard try visit(step, walk), step.offset + step.range.count < segment.byteCount else {
                return
            }
        }
    }
}
