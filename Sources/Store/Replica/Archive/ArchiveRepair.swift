import Consensus
import Maintenance
import PeerWire
import Reading
import Records
import SegmentLog

// Damaged segments are brought to what the manifest says of them, and reads wait for that.
//
// Invariants:
// - a segment that `ReplicatedLog.damaged` names is fetched until a survey found every chunk of its
//   file good
// - a read that met the damage waits for that, or is answered `damaged`; nothing else is served in its
//   place, but a slice first returns the matches that precede the damage
// - a segment that a read met without peers is reported as damaged until an audit finds it whole, a
//   compaction replaces it, or its repair begins

/// A read that waits until a segment is mended.
struct ParkedRead {
    /// Reads that wait. One more is answered at once.
    static let limit = 1_024
    /// How long a read waits while no chunk comes for the segment that it met.
    static let waitNanoseconds: UInt64 = 3_000_000_000

    let job: ReadJob
    /// First index of the segment.
    let segment: LogIndex
    let reason: String
    /// Later when a chunk comes before it.
    var deadline: Instant
}

extension Archiver {
    /// How often a node without peers reads a damaged segment again.
    static let recheckNanoseconds: UInt64 = 20_000_000_000

    /// Where in `fetches` the repair of the segment is.
    func repair(of first: LogIndex) -> Int? {
        fetches.firstIndex { $0.cause != .transfer && $0.segment.firstIndex == first }
    }

    /// Segments that are being mended.
    var repairs: [SegmentDescriptor] { fetches.filter { $0.cause != .transfer }.map(\.segment) }

    /// Whether a segment is in repair for longer than anybody waits for it.
    func isRepairOverdue(now: Instant) -> Bool {
        fetches.contains { fetch in
            guard case .damage(let progressedAt) = fetch.cause else { return false }
            return progressedAt.advanced(byNanoseconds: ParkedRead.waitNanoseconds) <= now
        }
    }

    /// Begins the repairs and the scrubbing that are due.
    mutating func repair(_ log: inout ReplicatedLog, _ turn: inout Turn) {
        reviewUnreadable(&log, &turn)
        for first in log.damaged where !log.replaced.contains(first) && repair(of: first) == nil {
            guard let place = log.catalogue.archive.place(holding: first),
                log.catalogue.archive.segments[place].firstIndex == first,
                repair(unreadable: log.catalogue.archive.segments[place], &log, &turn)
            else {
                log.note(mended: first)
                continue
            }
        }
        forgetReplaced(&log, &turn)
        endParkedReads(&turn)
        log.lost = lost(log, now: turn.now)
        if isSettled, log.replaced.isEmpty,
            let step = scrub.step(log.catalogue.archive, now: turn.now)
        {
            turn.maintenance.append(step)
        }
    }

    /// The segments that neither this node nor a peer can give. All peers have to respond for that.
    private func lost(_ log: ReplicatedLog, now: Instant) -> [SegmentDescriptor] {
        guard isRepairOverdue(now: now),
            log.peers.allSatisfy({ log.consensus.isReachable($0, now: now) })
        else { return unreadable }
        let missing = fetcher.segments(deniedBy: log.peers)
        return fetches.filter { $0.cause != .transfer && missing.contains($0.name) }.map(\.segment)
    }

    /// Forgets replaced segments, and has the others repaired once the node has peers.
    private mutating func reviewUnreadable(_ log: inout ReplicatedLog, _ turn: inout Turn) {
        guard !unreadable.isEmpty else { return }
        let archive: Manifest = log.catalogue.archive
        unreadable.removeAll { !archive.names($0) }
        if !log.peers.isEmpty {
            for segment in unreadable { log.note(damaged: segment.firstIndex) }
            unreadable = []
        } else if turn.now >= recheckAt, !unreadable.isEmpty {
            recheckAt = turn.now.advanced(byNanoseconds: Self.recheckNanoseconds)
            turn.maintenance.append(.findEdit(unreadable[0]))
            unreadable.append(unreadable.removeFirst())
        }
    }

    /// Ends the report of a segment that is whole again.
    mutating func note(_ result: AuditResult, _ turn: inout Turn) {
        guard case .audited(let audit) = result, audit.matchesManifest,
            let index = unreadable.firstIndex(of: audit.segment)
        else { return }
        unreadable.remove(at: index)
        columns.repaired(audit.segment)
        (recheckAt, turn.hasNews) = (.zero, true)
    }

    /// Begins the repair of a segment that could not be read. False without peers: then it is only reported.
    mutating func repair(
        unreadable segment: SegmentDescriptor, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) -> Bool {
        if repair(segment, &log, &turn) { return true }
        if !unreadable.contains(segment) {
            if unreadable.isEmpty {
                recheckAt = turn.now.advanced(byNanoseconds: Self.recheckNanoseconds)
            }
            unreadable.append(segment)
            turn.hasNews = true
        }
        return false
    }

    /// Asks the peers for what is damaged of the segment. False when there are none.
    mutating func repair(
        _ segment: SegmentDescriptor, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) -> Bool {
        guard repair(of: segment.firstIndex) == nil, !log.replaced.contains(segment.firstIndex)
        else { return true }
        let peers = log.peers
        // Ahead of the repair, which leaves no trace of an edit.
        if !peers.isEmpty || turn.now >= editSearchDue[segment.firstIndex] ?? .zero {
            turn.maintenance.append(.findEdit(segment))
            editSearchDue[segment.firstIndex] = turn.now.advanced(
                byNanoseconds: Self.recheckNanoseconds)
        }
        guard !peers.isEmpty else { return false }
        let fetch = SegmentFetch(
            segment, for: .damage(progressedAt: turn.now), file: segment.file, peers: peers)
        fetch.begin(&fetcher)
        fetches.append(fetch)
        log.note(damaged: segment.firstIndex)
        turn.notices.append(.damaged(file: segment.file))
        return true
    }

    /// A chunk of the segment is on the disk again.
    mutating func noteRepairedChunk(at place: Int, _ turn: inout Turn) {
        repairedChunks += 1
        fetches[place].cause = .damage(progressedAt: turn.now)
        let deadline = turn.now.advanced(byNanoseconds: ParkedRead.waitNanoseconds)
        for read in parkedReads.indices
        where parkedReads[read].segment == fetches[place].segment.firstIndex {
            parkedReads[read].deadline = deadline
        }
    }

    /// The segment is whole again.
    mutating func finishRepair(
        _ fetch: SegmentFetch, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        turn.notices.append(
            .fetched(file: fetch.file, byteCount: fetch.segment.byteCount, of: nil))
        let (archive, first) = (log.catalogue.archive, fetch.segment.firstIndex)
        if let known = archive.place(holding: first), archive.segments[known] == fetch.segment {
            let previous = known > 0 ? archive.segments[known - 1] : nil
            turn.maintenance.append(.describe(fetch.segment, after: previous))
        }
        compression.repaired(fetch.segment, &log)
        columns.repaired(fetch.segment)
        endRepair(of: first, &log, &turn)
        turn.wantsTurn = true
    }

    /// A compaction has taken the place of segments: their repair is void.
    private mutating func forgetReplaced(_ log: inout ReplicatedLog, _ turn: inout Turn) {
        guard !log.damaged.isEmpty else { return }
        let archive = log.catalogue.archive
        for segment in repairs {
            guard let place = archive.place(holding: segment.firstIndex),
                archive.segments[place] != segment, let repair = repair(of: segment.firstIndex)
            else { continue }
            fetcher.forget(fetches.remove(at: repair).name)
            endRepair(of: segment.firstIndex, &log, &turn)
        }
    }

    mutating func endRepair(
        of first: LogIndex, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        log.note(mended: first)
        for read in parkedReads where read.segment == first {
            turn.reads.append(read.job.refreshed(log.catalogue))
        }
        parkedReads.removeAll { $0.segment == first }
    }

    // MARK: Reads

    /// A read has met an entry that cannot be read.
    mutating func readFailed(
        _ failed: FailedRead, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        let job = failed.job.refreshed(log.catalogue)
        guard let place = log.catalogue.archive.place(holding: failed.index) else {
            log.note(damagedTail: failed.index...failed.index, &turn)
            return answerDamaged(job, failed.reason, isLost: log.peers.isEmpty, &turn)
        }
        let segment = log.catalogue.archive.segments[place]
        guard segment.generation == failed.generation else {
            // It was compacted meanwhile.
            turn.reads.append(job)
            return
        }
        let isRepairable = repair(unreadable: segment, &log, &turn)
        var progressedAt = turn.now
        if let place = repair(of: segment.firstIndex),
            case .damage(let time) = fetches[place].cause
        {
            progressedAt = time
        }
        let deadline = progressedAt.advanced(byNanoseconds: ParkedRead.waitNanoseconds)
        let reason = Self.describe(segment, failed.reason)
        guard isRepairable, deadline > turn.now, job.retries < 8,
            parkedReads.count < ParkedRead.limit
        else {
            return answerDamaged(job, reason, isLost: !isRepairable || deadline <= turn.now, &turn)
        }
        parkedReads.append(
            ParkedRead(job: job, segment: segment.firstIndex, reason: reason, deadline: deadline))
    }

    private static func describe(_ segment: SegmentDescriptor, _ reason: String) -> String {
        "entries \(segment.firstIndex) to \(segment.lastIndex), events from "
            + "\(segment.firstSequence) to before \(segment.nextSequence): \(reason)"
    }

    private func answerDamaged(_ job: ReadJob, _ reason: String, isLost: Bool, _ turn: inout Turn) {
        if let part = job.intactPart { return turn.reads.append(part) }
        turn.send(to: .client(job.client)) { job.appendDamaged(reason, isLost: isLost, to: &$0) }
    }

    /// Answers the reads that waited long enough.
    private mutating func endParkedReads(_ turn: inout Turn) {
        guard parkedReads.contains(where: { $0.deadline <= turn.now }) else { return }
        for read in parkedReads where read.deadline <= turn.now {
            answerDamaged(read.job, read.reason, isLost: true, &turn)
        }
        parkedReads.removeAll { $0.deadline <= turn.now }
    }
}
