import Bytes
import Consensus
import Ledger
import Maintenance
import PeerWire
import Records
import SegmentLog

/// Has the maintainer search the log for an audit event, one step at a time.
struct EventFinder {
    enum State: Equatable {
        case searching
        /// The maintainer has a step.
        case waiting
        case found(recordedAt: Timestamp)
        case unreadable
    }

    let purpose: EventSearch.Purpose
    /// No event before this one matches. Once one is found, its sequence.
    private(set) var next: Sequence
    private(set) var state: State = .searching

    init(_ purpose: EventSearch.Purpose, from: Sequence) {
        self.purpose = purpose
        next = from
    }

    /// Asks for the next step, if there are events to read.
    mutating func advance(_ log: ReplicatedLog, _ turn: inout Turn) {
        guard state == .searching, next < log.ledger.nextSequence,
            let last = log.catalogue.header(at: log.lastReadableIndex), next < last.nextSequence
        else { return }
        state = .waiting
        let search = EventSearch(
            purpose, from: next, erased: log.ledger.retention.erasures.hidden,
            tail: log.tailSegments(through: last.index))
        turn.maintenance.append(.compaction(.findEvent(search)))
    }

    /// Ignores the results of other searches.
    mutating func receive(_ report: CompactionTaskReport) {
        guard state == .waiting, case .searched(purpose, next, let result) = report else { return }
        switch result {
        case .found(let sequence, let time): (next, state) = (sequence, .found(recordedAt: time))
        case .notFound(let end): (next, state) = (end, .searching)
        case .unreadable: state = .unreadable
        }
    }
}

/// The oldest event, for the leader's status. Removed events never return, so each search continues
/// where the last one ended.
struct OldestEventWatch {
    /// The pause before a damaged segment is read again.
    private static let retryNanoseconds: UInt64 = 10_000_000_000
    /// The least time between searches that erasures cause: each reads a segment from its start.
    private static let erasurePauseNanoseconds: UInt64 = 1_000_000_000

    private(set) var oldest: RetentionStatus.OldestEvent = .unknown
    private var finder: EventFinder = .init(.oldest, from: .zero)
    /// The newest compaction when the search began.
    private var basis: LogIndex = .zero
    private var retryAt: Instant = .zero
    private var erasureSearchAt: Instant = .zero

    mutating func advance(_ log: ReplicatedLog, _ turn: inout Turn) {
        guard log.serves, log.settings.findsOldestEvent else { return oldest = .unknown }
        guard finder.state != .waiting else { return }
        let current: LogIndex = log.catalogue.archive.compactedThrough
        let isErased: Bool = log.ledger.retention.isHidden(finder.next)
        let isOutdated: Bool =
            switch finder.state {
            case .found: isErased && turn.now >= erasureSearchAt
            case .unreadable: turn.now >= retryAt
            case .searching, .waiting: false
            }
        if current != basis || isOutdated {
            if isErased {
                erasureSearchAt = turn.now.advanced(byNanoseconds: Self.erasurePauseNanoseconds)
            }
            basis = current
            finder = EventFinder(.oldest, from: finder.next)
        }
        finder.advance(log, &turn)
        let previous: RetentionStatus.OldestEvent = oldest
        switch finder.state {
        case .found(let time): oldest = isErased ? .unknown : .event(finder.next, recordedAt: time)
        case .unreadable: oldest = .unknown
        case .searching where finder.next >= log.ledger.nextSequence: oldest = .noEvents
        case .searching, .waiting: break
        }
        if oldest != previous { turn.hasNews = true }
    }

    mutating func receive(_ report: CompactionTaskReport, now: Instant) {
        finder.receive(report)
        retryAt = now.advanced(byNanoseconds: Self.retryNanoseconds)
    }
}

extension ReplicatedLog {
    /// The newest entry that other threads can read from its file, and that can never be replaced.
    var lastReadableIndex: LogIndex { min(ledger.applied, consensus.durablePosition.index) }

    /// The segments after the archive, up to the entry `last`. The open one is described as if a
    /// SEAL followed that entry; its `byteCount` ends before that SEAL. They have no digests.
    func tailSegments(through last: LogIndex) -> [SegmentDescriptor] {
        catalogue.tail.filter { $0.firstIndex <= last }.map { segment in
            guard let end = catalogue.place(of: min(segment.lastIndex, last)) else {
                preconditionFailure("segment \(segment.firstIndex) of the tail is not held")
            }
            var seal: EntryHeader = end.header
            if seal.kind != .seal {
                seal = EntryHeader(
                    kind: .seal, byteCount: 0, bodyByteCount: 0, term: seal.term,
                    index: seal.index.next, firstSequence: seal.nextSequence, recordCount: 0,
                    timestamp: seal.timestamp, previousChecksum: seal.checksum, checksum: 0)
            }
            return SegmentDescriptor(
                header: segment.header, seal: seal, byteCount: end.offset + end.header.byteCount,
                digest: .zero, stateTable: .zero)
        }
    }
}
