import Bytes
import Consensus
import Ledger
import Maintenance
import PeerWire
import Records
import SegmentLog

// The leader's part in compactions: it proposes the entries. Everything is decided on applied state,
// one entry at a time, so that a new leader goes on where the last one was.

/// Which segments describe deleted users: their commands are in no index, and may be older than what
/// the log remembers of deletions.
struct DeletedUserSearch {
    /// Of the retention: with the next deletion everything is looked at again.
    let version: UInt32
    let knownUsers: Set<UserID>
    /// Of waiting erasures: the state forgets their holds when they are first carried out.
    let erasedMarks: Set<Digest>
    /// Of the segment that is looked at next.
    private(set) var place = 0
    private(set) var found: [Int] = []
    var isAsked = false

    init(_ ledger: Ledger) {
        version = ledger.retention.version
        knownUsers = Set(ledger.directory.users.map(\.id))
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
    /// In so many pauses the bytes go in any case.
    private static let longestPauses: UInt64 = 30

    private var newest = LogIndex.zero
    private var heard = Instant.zero
    private var since = Instant.zero
    /// Whether the newest one followed another within the pause.
    private var isGoingOn = false

    /// Whether more may be about to come behind `erasure`, the newest.
    mutating func mayGoOn(_ erasure: LogIndex, pause: UInt64, now: Instant) -> Bool {
        if erasure != newest {
            isGoingOn = newest > .zero && now.nanoseconds(since: heard) < pause
            if !isGoingOn { since = now }
            (newest, heard) = (erasure, now)
        }
        return isGoingOn && now.nanoseconds(since: heard) < pause
            && now.nanoseconds(since: since) < Self.longestPauses * pause
    }
}

/// What a leader knows of the compaction that is open, and when it begins the next.
struct CompactionLead {
    private var userSearch: DeletedUserSearch?
    /// How far the members are, as they said last.
    private var reports: [NodeID: CompactionReport] = [:]
    /// The newest entry that this leader proposed for a compaction.
    private var proposed = LogIndex.zero
    /// When this leader began to wait for the open compaction.
    private var waiting: (compaction: LogIndex, since: Instant)?
    /// After a compaction without a majority.
    private var retryAt = Instant.zero
    /// The same for the baseline, whose failure delays neither erasures nor runs.
    private var baselineRetryAt: Instant = .zero
    private var burst = ErasureBurst()
    private var lostOutputs: LostOutputs = LostOutputs()
    var scheduled = ScheduledRuns()

    mutating func note(_ report: CompactionReport?, of member: NodeID) { reports[member] = report }

    /// The maintainer has looked at a segment.
    mutating func looked(at place: Int, _ version: UInt32, describesOthers: Bool) {
        userSearch?.looked(at: place, version, describesOthers)
    }

    mutating func advance(_ log: inout ReplicatedLog, _ turn: inout Turn) {
        guard log.serves else { return }
        scheduled.follow(log, &turn)
        guard proposed <= log.ledger.applied else { return }
        if let kept = lostOutputs.compactionToKeep(reports, log, now: turn.now) {
            propose(.compactAbandoned(compaction: kept, .outputsLost), &log, &turn)
        } else if let open = log.ledger.retention.open {
            judge(open, &log, &turn)
        } else if let newest = log.ledger.retention.newestErasure {
            let pause = log.settings.erasurePauseNanoseconds
            guard !burst.mayGoOn(newest, pause: pause, now: turn.now) else { return }
            beginErasure(through: newest, &log, &turn)
        } else if let baseline = log.ledger.pendingBaseline, turn.now >= baselineRetryAt {
            beginStep(of: baseline, &log, &turn)
        } else if let run = log.ledger.retention.run {
            beginStep(of: run, &log, &turn)
        } else if let index = scheduled.beginRun(&log, &turn) {
            proposed = index
        }
    }

    // MARK: - Ending one

    private mutating func judge(
        _ open: OpenCompaction, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        let voters = log.consensus.configuration.voters
        let quorum = log.consensus.configuration.quorum
        let stages = voters.compactMap { voter in
            reports[voter].flatMap { $0.compaction == open.index ? $0.stage : nil }
        }.filter { $0.counts(under: log.ledger.rules.version) }
        if open.isDone {
            guard stages.count(where: { $0 == .swapped }) >= quorum else { return }
            propose(.collect(compaction: open.index), &log, &turn)
            return
        }
        if let completion = StepCompletion(open, agreedAmong: stages, quorum: quorum) {
            proposed = completion.propose(&log, &turn) ?? proposed
            return
        }
        if waiting?.compaction != open.index {
            waiting = (open.index, turn.now)
        }
        let waited = turn.now.nanoseconds(since: waiting?.since ?? turn.now)
        guard stages.count == voters.count || waited >= log.settings.compactionNanoseconds else {
            return
        }
        let later: Instant = turn.now.advanced(byNanoseconds: log.settings.compactionNanoseconds)
        if open.compaction.isBaseline { baselineRetryAt = later } else { retryAt = later }
        turn.notices.append(.compactionAbandoned(open.index))
        propose(.compactAbandoned(compaction: open.index, .noMajority), &log, &turn)
    }

    // MARK: - Who has the outputs

    /// Whether the member's archive shows all compactions that are done, as far as it has said.
    private func hasCompacted(_ member: NodeID, _ log: ReplicatedLog) -> Bool {
        guard member != log.identity.nodeID, log.ledger.retention.compactedThrough > .zero else {
            return log.hasCompacted
        }
        guard let report = reports[member] else { return false }
        // It takes part in the next one when it has the last one's outputs.
        return report.compaction > log.ledger.retention.compactedThrough
            || report
                == CompactionReport(
                    compaction: log.ledger.retention.compactedThrough, stage: .swapped)
    }

    /// Whether `member` may become a voter, or go, with `voters` then. Files that a compaction replaced
    /// are gone when a majority has its outputs; were that majority replaced by others without them, nobody
    /// could be asked for them any more, and the compaction would have to be undone (`LostOutputs`).
    func keepsOutputs(
        _ voters: [NodeID], changing member: NodeID, _ log: ReplicatedLog, now: Instant
    ) -> Bool {
        let isAdded = voters.contains(member)
        // One that is silent has nothing to give.
        let has =
            hasCompacted(member, log)
            && (isAdded || log.consensus.isReachable(member, now: now))
        return has == isAdded || voters.count { hasCompacted($0, log) } > voters.count / 2
    }

    // MARK: - Beginning one

    private mutating func beginErasure(
        through newest: LogIndex, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        guard turn.now >= retryAt else { return }
        guard log.ledger.retention.lastSeal > newest else {
            return sealOnce(behind: newest, &log, &turn)
        }
        guard log.hasCompacted, log.catalogue.archive.lastIndex > newest else { return }
        // Two state tables are kept, and one of them may be damaged: both have to stand behind the
        // erasure, so that none holds a hold that was removed, and no start reads an entry again
        // that has lost what it names.
        if log.catalogue.archive.segments.dropLast().last?.lastIndex ?? .zero <= newest {
            guard log.catalogue.archive.lastIndex == log.ledger.retention.lastSeal else { return }
            return sealOnce(behind: newest, &log, &turn)
        }
        guard var places = placesOfDeletedUsers(log, &turn) else { return }
        let (sequences, entries) = log.ledger.retention.pendingPlaces
        for sequence in sequences {
            if let place = log.catalogue.archive.place(holding: sequence) { places.append(place) }
        }
        for index in entries {
            if let place = log.catalogue.archive.place(holding: index) { places.append(place) }
        }
        let segments = log.catalogue.archive.segments
        var inputs = Set(places).sorted().map { segments[$0] }
        // That there is nobody to be taken out the log learns from a compaction too.
        if inputs.isEmpty, let smallest = segments.min(by: { $0.byteCount < $1.byteCount }) {
            inputs = [smallest]
        }
        guard inputs.count <= Records.Compaction.inputLimit else {
            retryAt = turn.now.advanced(byNanoseconds: log.settings.compactionNanoseconds)
            let reason = "\(inputs.count) segments hold what is erased, more than an entry can name"
            return turn.notices.append(.compactionFailed(newest, reason))
        }
        begin(
            inputs, CompactionPolicy.erasures.rawValue, cut: log.ledger.retention.sealedSequence,
            timeBound: Timestamp(microseconds: .max), &log, &turn)
    }

    /// The places of the segments that describe deleted users; nil while they are looked for.
    private mutating func placesOfDeletedUsers(_ log: ReplicatedLog, _ turn: inout Turn) -> [Int]? {
        guard let newest = log.ledger.retention.deletions.last else { return [] }
        var search = userSearch ?? DeletedUserSearch(log.ledger)
        if search.version != log.ledger.retention.version { search = DeletedUserSearch(log.ledger) }
        defer { userSearch = search }
        let segments = log.catalogue.archive.segments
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

    private mutating func beginStep(
        of run: CompactionRun, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        if run.needsSeal, log.ledger.retention.lastSeal < run.index {
            return sealOnce(behind: run.index, &log, &turn)
        }
        let segments = log.catalogue.archive.segments
        guard log.hasCompacted, UInt64(segments.count) > run.segmentCount else { return }
        let first = Int(run.doneCount)
        // Outputs stand beside their inputs for a while.
        let count = log.lacksRoom(now: turn.now) ? 1 : log.settings.compactionSegments
        let end = min(first + count, Int(run.segmentCount))
        begin(
            Array(segments[first..<end]), run.policy.rawValue, cut: run.cut,
            timeBound: run.timeBound, &log, &turn)
    }

    private mutating func beginStep(
        of baseline: PendingBaseline, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        let inputs: [SegmentDescriptor] = Array(
            log.catalogue.archive.segments.prefix(Int(baseline.segmentCount))
                .dropFirst(Int(baseline.doneCount)).prefix(log.settings.compactionSegments))
        guard log.hasCompacted, let last = inputs.last else { return }
        begin(
            inputs, Records.Compaction.baselinePolicy, cut: last.nextSequence,
            timeBound: Timestamp(microseconds: .max), &log, &turn)
    }

    private mutating func begin(
        _ inputs: [SegmentDescriptor], _ policy: UInt32, cut: Sequence,
        timeBound: Timestamp, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        let generation = inputs.reduce(0) { max($0, $1.generation) } + 1
        propose(
            .compact(
                Records.Compaction(
                    inputs: inputs.map(\.digest), cut: cut, policy: policy,
                    policyVersion: log.ledger.retention.version, timeBound: timeBound,
                    generation: generation)), &log, &turn)
    }

    /// Seals the open segment behind the entry, with an entry of no meaning in one that is empty.
    private mutating func sealOnce(
        behind index: LogIndex, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        log.closeBatch(&turn)
        if let last = log.catalogue.lastHeader, last.kind == .seal, last.index > index {
            log.propose(.noOperation, &turn)
        }
        log.seal(&turn)
        proposed = log.catalogue.lastIndex
    }

    private mutating func propose(
        _ payload: ControlPayload, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        proposed = log.propose(payload, &turn)
    }
}

extension ReplicatedLog {
    /// Whether this node's own archive is where the log says; else there is nothing to name yet.
    fileprivate var hasCompacted: Bool {
        catalogue.archive.compactedThrough >= ledger.retention.compactedThrough
    }
}
