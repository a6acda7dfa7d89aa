import Bytes
import Consensus
import Ledger
import Maintenance
import Records
import SegmentLog

// Invariants:
// - a round takes at most two SEALs, however many erasures arrive meanwhile
// - its inputs end at its bound, and both state tables are at or after that
// - its steps go in log order, so an ERASE entry loses its unique_id only after its events have gone

/// Which segments describe deleted users: their commands are in no index, and may be older than what
/// the log remembers of deletions.
private struct DeletedUserSearch {
    /// The retention version when the search began. It distinguishes the results from an earlier
    /// search's.
    let version: UInt32
    let knownUsers: Set<UserID>
    /// The marks of pending erasures: the state forgets their holds when they are first carried
    /// out.
    let erasedMarks: Set<Digest>
    /// The manifest index of the next segment to search.
    private(set) var place = 0
    private(set) var found: [Int] = []
    var isAsked = false

    init(_ ledger: Ledger) {
        version = ledger.retention.version
        knownUsers = Set(ledger.directory.subjects)
        erasedMarks = Set(ledger.retention.pending.map(\.mark))
    }

    /// The maintainer has looked at a segment, maybe for an earlier search.
    mutating func looked(at place: Int, _ version: UInt32, _ describesOthers: Bool) {
        guard isAsked, place == self.place, version == self.version else { return }
        if describesOthers { found.append(place) }
        self.place += 1
        isAsked = false
    }
}

/// Erasures that come one soon after the other, as when a person's events go.
struct ErasureBurst {
    /// After so many pauses a round begins in any case.
    private static let longestPauses: UInt64 = 30

    private var newest: LogIndex = .zero
    private var heard: Instant?
    /// When the burst began, or else when its last round ended.
    private var since: Instant = .zero
    /// Whether the newest erasure followed another within the pause.
    private var isGoingOn: Bool = false

    /// Notes the newest erasure that is applied.
    mutating func note(_ erasure: LogIndex, pause: UInt64, now: Instant) {
        guard erasure > newest else { return }
        newest = erasure
        expectMore(pause: pause, now: now)
    }

    /// Notes that erasures are on their way, so that even the first of them is waited for.
    mutating func expectMore(pause: UInt64, now: Instant) {
        isGoingOn = heard.map { now.nanoseconds(since: $0) < pause } ?? false
        if !isGoingOn { since = now }
        heard = now
    }

    /// A batch is still being worked on, however long its steps take.
    mutating func extend(now: Instant) { (heard, isGoingOn) = (now, true) }

    /// A round is under way, and the wait for the next one begins after it.
    mutating func restart(now: Instant) { since = now }

    /// Whether the next round should wait for more erasures.
    func mayGoOn(pause: UInt64, now: Instant) -> Bool {
        guard isGoingOn, let heard else { return false }
        return now.nanoseconds(since: heard) < pause
            && now.nanoseconds(since: since) < Self.longestPauses * pause
    }
}

/// The way to the removal of erasures: two SEALs after a fixed erasure, then steps over its inputs.
///
/// Under rules 4 a round is one step, needs room for all its outputs, and precedes runs. Under earlier
/// rules it ends with each new erasure, and is tried again.
struct ErasureRound {
    enum Step {
        case wait
        case seal
        /// Compact these segments, for the erasures before the SEAL `bound`. `isPartial`: more follow.
        case compact([SegmentDescriptor], bound: LogIndex, isPartial: Bool)
    }

    /// The newest erasure when the round began.
    let target: LogIndex
    private var bound: LogIndex?
    private var userSearch: DeletedUserSearch?
    /// The offsets of the inputs that no step has done yet. No segments merge during a round.
    private var remaining: ArraySlice<Int>?
    /// The COMPACT entry of the previous step, and its number of inputs.
    private var previous: (compaction: LogIndex, inputCount: Int)?

    init(through target: LogIndex) { self.target = target }

    /// The maintainer has looked at a segment.
    mutating func looked(at offset: Int, _ version: UInt32, describesOthers: Bool) {
        userSearch?.looked(at: offset, version, describesOthers)
    }

    /// The leader has proposed the step that `nextStep` returned.
    mutating func proposed(_ compaction: LogIndex, inputCount: Int) {
        previous = (compaction, inputCount)
    }

    mutating func nextStep(_ log: ReplicatedLog, _ turn: inout Turn) -> Step {
        let archive: Manifest = log.catalogue.archive
        guard log.ledger.retention.lastSeal > target else { return .seal }
        guard log.hasCompacted, archive.lastIndex > target else { return .wait }
        // Two state tables are kept, and one of them may be damaged: both have to be newer than the
        // erasure, so that none has a hold that was removed, and no start reads an entry again that
        // has lost what it names.
        let bound: LogIndex = self.bound ?? archive.segments.dropLast().last?.lastIndex ?? .zero
        guard bound > target else {
            return archive.lastIndex == log.ledger.retention.lastSeal ? .seal : .wait
        }
        self.bound = bound
        if remaining == nil {
            guard let ofUsers = segmentsOfDeletedUsers(before: bound, log, &turn) else {
                return .wait
            }
            remaining = inputs(with: ofUsers, before: bound, log)[...]
        }
        // A step that was abandoned is repeated.
        if let step = previous.take(), step.compaction == log.ledger.retention.compactedThrough {
            remaining?.removeFirst(step.inputCount)
        }
        let offsets = remaining ?? []
        let limit = log.stepLimit(now: turn.now)
        return .compact(
            offsets.prefix(limit).map { archive.segments[$0] }, bound: bound,
            isPartial: offsets.count > limit)
    }

    /// The offsets of the segments that describe deleted users; nil while they are searched for.
    private mutating func segmentsOfDeletedUsers(
        before bound: LogIndex, _ log: ReplicatedLog, _ turn: inout Turn
    ) -> [Int]? {
        guard let newest = log.ledger.retention.deletions.last(where: { $0 < bound }) else {
            return []
        }
        var search: DeletedUserSearch = userSearch ?? DeletedUserSearch(log.ledger)
        defer { userSearch = search }
        let segments: [SegmentDescriptor] = log.catalogue.archive.segments
        guard search.place < segments.count, segments[search.place].firstIndex <= newest else {
            return search.found
        }
        if !search.isAsked {
            search.isAsked = true
            turn.maintenance.append(
                .compaction(
                    .lookForUsers(
                        place: search.place, version: search.version,
                        knownUsers: search.knownUsers, erasedMarks: search.erasedMarks)))
        }
        return nil
    }

    /// The offsets of the segments that have something to remove.
    private func inputs(with ofUsers: [Int], before bound: LogIndex, _ log: ReplicatedLog) -> [Int]
    {
        let archive: Manifest = log.catalogue.archive
        let (sequences, entries) = log.ledger.retention.pendingPlaces(before: bound)
        var offsets: Set<Int> = Set(ofUsers)
        offsets.formUnion(sequences.compactMap { archive.place(holding: $0) })
        offsets.formUnion(entries.compactMap { archive.place(holding: $0) })
        guard offsets.isEmpty else { return offsets.sorted() }
        // Only a compaction tells the log that nothing has to be removed.
        let segments = archive.segments.prefix { $0.lastIndex <= bound }
        let smallest = segments.indices.min { segments[$0].byteCount < segments[$1].byteCount }
        return smallest.map { [$0] } ?? []
    }
}
