import Consensus
import Crypto
import Ledger
import Maintenance
import PeerWire
import Reading
import Records
import RevisionTables
import SegmentLog

// Invariants:
// - catalogue, cache and the consensus core agree on where the log ends
// - the ledger's overlay is empty unless this node leads
// - an open batch has the index after the log's last, and its events are in the overlay

/// One node's log: here entries are proposed, replicated, appended, applied and read back.
///
/// It knows nothing of the clients that wait for them; `signals` are what those have to hear.
struct ReplicatedLog {
    let identity: DiskIdentity
    var settings: ReplicaSettings
    var consensus: Consensus
    /// The entry of the `CommitMark` that the start found; zero if the log does not have it.
    private(set) var committedAtStart: LogIndex = .zero
    var ledger: Ledger
    /// The newest such entry that was applied since the start.
    var undoneCompactions: UndoneCompactions?
    var removals = KnownRemovals()
    /// Entries after the archive among which a read has failed. Their segments are not archived.
    var damagedTail: [ClosedRange<LogIndex>] = []
    var catalogue: Catalogue
    let source: any EntrySource
    let index: any ArchiveIndex
    let salts: KeyStream
    let hash = SHA256()
    var leaf = Leaf(hash: SHA256())
    /// Empty outside `receipts`.
    var newLeaves: LeafBatch = .init()

    /// Changes of the members that are not applied, and the disks of the peers.
    var changes = MemberChanges()
    var speakers = Speakers()
    /// The free space on the disks of this node and its peers.
    var disks = DiskWatch()
    var storedSizes: StoredSizes = .init()
    var placement: Placement = .init()

    var cache = EntryCache()
    /// Takes the place of `lastRead` while a post is compared with a record. Otherwise the entries of a
    /// bulk's owners and stops would displace each other for every event.
    var lastCompared: Entry?
    /// The entry that was read back last: answers about one often come in a row.
    var lastRead: Entry?
    /// The record of it, or of another entry, that was looked for last.
    var lastRecord: (entry: LogIndex, sequence: Sequence, offset: Int)?
    /// Takes the place of `lastRecord` while contents are compared.
    var lastComparedRecord: (entry: LogIndex, sequence: Sequence, offset: Int)?
    /// Bytes read back since the turn began.
    var bytesReadInTurn = 0
    /// Look-ups in the index of revisions, and how many look-ups and blocks there were when this part
    /// of the turn began (`hasLookups`).
    var lookupCount = 0
    private var lookupsBefore = 0

    var core = Outcome()
    /// The completions pending from the log writer, in the order of its tasks.
    var owed: [Completion] = []
    /// Sealed segments whose SEAL is applied, for the archive.
    var sealed: [SealedSegment] = []
    /// First entries of the archived segments that cannot be read until peers have mended them.
    private(set) var damaged: [LogIndex] = []
    /// Those of them that were given up for fetched segments, and need no repair.
    var replaced: Set<LogIndex> = []
    /// Archived segments of which no member has an intact copy.
    var lost: [SegmentDescriptor] = []
    private(set) var signals: [LogSignal] = []

    // Leading.
    /// The term that this node leads, once its no-operation entry is in the log.
    var leadership: Term?
    var batch = OpenBatch()
    /// The newest reading of the clock in the log, whether or not it is applied.
    var proposedReading: ClockReading?
    /// The same for the clock's errors; nil until they are known.
    var proposedErrors: [ClockError]?
    var clockSurvey: ClockSurvey = .init()
    var expiryWatch: ExpiryWatch = .init()
    /// The directory command that is in the log and not applied. What it ends or closes is so at once.
    /// `directory` is its result, if it can take access away.
    var openCommand: (index: LogIndex, change: DirectoryCommand.Change, directory: Directory?)?
    /// It takes events and commands.
    var serves = false

    enum Completion {
        case log(LogMark)
        case vote(DurableVote)
        case nothing
    }

    /// From what this node's disk holds; `now` and `seed` are for elections.
    init(
        recovered: Recovered, source: any EntrySource, index: any ArchiveIndex,
        settings: ReplicaSettings, key: [UInt8], seed: UInt64, now: Instant
    ) throws(ReplicaFailure) {
        var catalogue = recovered.catalogue
        precondition(!catalogue.isEmpty, "a log without its genesis entry")
        var ledger: Ledger = try Self.ledger(recovered, source, index)
        ledger.startedAfterExpiry = catalogue.archive.segments.contains(where: \.hasExpiry)
        catalogue.namesVoters = ledger.rules.version >= .v2
        changes.unapplied = try MemberList.memberships(after: ledger.applied, in: catalogue, source)
        consensus = Self.core(
            recovered, catalogue, ledger, changes.unapplied, settings, seed: seed, now: now)
        identity = recovered.identity
        self.settings = settings
        self.catalogue = catalogue
        self.ledger = ledger
        self.source = source
        self.index = index
        salts = KeyStream(key: key)
        damaged = recovered.missing.map(\.firstIndex)
        replaced = Set(recovered.replaced.map(\.firstIndex))
        if let mark = settings.commitMark?.position, catalogue.term(at: mark.index) == mark.term {
            committedAtStart = mark.index
        }
    }

    private static func core(
        _ recovered: Recovered, _ catalogue: Catalogue, _ ledger: Ledger,
        _ changes: [MemberChanges.Unapplied], _ settings: ReplicaSettings, seed: UInt64,
        now: Instant
    ) -> Consensus {
        let base = catalogue.replicationBase
        var log = LogOutline(
            base: LogPosition(term: catalogue.term(at: base) ?? .zero, index: base))
        let atBaseChange = changes.last { $0.index <= base }
        // Or a later one that is applied: then it is committed, and the log holds entries before it.
        let atBase = Configuration(
            Membership(members: atBaseChange?.rows ?? ledger.membership.rows))
        var next = base.next
        while next <= catalogue.lastIndex {
            guard let header = catalogue.header(at: next) else { break }
            let rows = changes.first { $0.index == next }?.rows
            log.append(
                EntryDescriptor(
                    position: header.position, byteCount: header.byteCount,
                    configuration: rows.map { Configuration(Membership(members: $0)) }))
            next = next.next
        }
        return Consensus(
            id: recovered.identity.nodeID, voters: atBase.voters, learners: atBase.learners,
            membersIndex: atBaseChange?.index ?? ledger.membership.index,
            settings: settings.consensus,
            vote: recovered.vote, log: log,
            commitIndex: max(LogIndex(1), catalogue.archive.lastIndex), seed: seed, now: now)
    }

    private static func ledger(
        _ recovered: Recovered, _ source: any EntrySource, _ index: any ArchiveIndex
    ) throws(ReplicaFailure) -> Ledger {
        if let state = recovered.state {
            return try StateTable.decode(
                state, clusterID: recovered.identity.clusterID, index: index)
        }
        var ledger = Ledger(seed: index.seed, archive: index)
        let genesis: Entry
        do { genesis = try source.entry(at: LogIndex(1), in: recovered.catalogue) } catch {
            throw .unreadable(error)
        }
        do { try ledger.apply(genesis) } catch { throw .ledger("\(error)") }
        return ledger
    }

    // MARK: Signals

    mutating func signal(_ signal: LogSignal) { signals.append(signal) }

    /// Those that came since this was asked last.
    mutating func takeSignals() -> [LogSignal] {
        guard !signals.isEmpty else { return [] }
        defer { signals.removeAll() }
        return signals
    }

    // MARK: The work of a turn

    /// Begins a part of the turn that may make `lookupsPerTurn` look-ups in the index of revisions.
    mutating func beginLookups() { lookupsBefore = lookupCount + index.blockCount }

    /// Whether this part of the turn may make another one.
    var hasLookups: Bool {
        lookupCount + index.blockCount - lookupsBefore < settings.lookupsPerTurn
    }

    // MARK: The archive

    /// The maintainer made a manifest durable: more is archived, or compacted.
    mutating func adopt(_ manifest: Manifest) {
        catalogue.adopt(manifest, holding: settings.log.heldSegments)
        consensus.releaseLog(through: catalogue.replicationBase)
        (lastRead, lastCompared) = (nil, nil)
        (lastRecord, lastComparedRecord) = (nil, nil)
    }

    /// A segment of the archive is not what the manifest says of it.
    mutating func note(damaged first: LogIndex) {
        if !damaged.contains(first) { damaged.append(first) }
    }

    /// It is whole again, or another one took its place.
    mutating func note(mended first: LogIndex) { damaged.removeAll { $0 == first } }

    /// Whether the entry is in a segment that waits for its repair.
    func isDamaged(_ index: LogIndex) -> Bool {
        guard !damaged.isEmpty, let place = catalogue.archive.place(holding: index) else {
            return false
        }
        return damaged.contains(catalogue.archive.segments[place].firstIndex)
    }

    /// Whether entries of this many bytes may not fit any more.
    func isFull(for byteCount: Int) -> Bool {
        guard disks.own.total > 0, byteCount > 0 else { return false }
        let floor = settings.budget.floor(total: disks.own.total)
        let needed = UInt64(byteCount) + unmeasuredBytes + bytesToArchive + floor
        return disks.own.free < needed
    }

    /// Whether this leader takes no events for want of room: its own, or of so many that no majority
    /// has any.
    func lacksRoom(now: Instant) -> Bool {
        guard hasFree(disks.own.watermark + unmeasuredBytes) else { return true }
        let voters = voters
        let low = voters.count { $0 != identity.nodeID && disks.isLow($0, now: now) }
        return voters.count - low < voters.count / 2 + 1
    }
}

/// A notification for the parts of the replica that wait on the log. Signals are delivered in
/// order.
enum LogSignal {
    /// This node lost leadership. Entries already proposed may still be committed.
    case stoppedLeading
    /// This node led when the read was asked for; all that was committed then is through an entry.
    case confirmed(Outcome.ConfirmedRead)
    case notConfirmed(ReadTicket)
    /// This node's log ends where its leader's has only the archive.
    case needsInstall(InstallHint)
    /// The node did not take over in time.
    case notHandedOver(to: NodeID)
}

extension Catalogue {
    /// The last entry that followers get only with the archive. A joining node begins with its cluster's
    /// genesis, which the first entries of a restored log do not continue.
    var replicationBase: LogIndex {
        guard let first = archive.segments.first, first.clusterID != archive.clusterID else {
            return firstHeldIndex.previous
        }
        return max(firstHeldIndex.previous, first.lastIndex)
    }
}
