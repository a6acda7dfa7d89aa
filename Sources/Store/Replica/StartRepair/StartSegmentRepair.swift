import Consensus
import Crypto
package import Ledger
import Maintenance
package import PeerWire
import Reading
package import Records
import RevisionTables
package import SegmentLog

// Invariants:
// - nothing is written to a segment but chunks whose digests are those that the manifest names
// - the node has no Replica meanwhile: it votes for nobody and acknowledges nothing

/// Brings a segment of the archive that a start has to read to what the manifest says of it, with what
/// peers have, before there is a Replica.
///
/// A node that runs mends its archive by itself (`ArchiveRepair`). One that lacks a table of its index, or
/// its newest state table, reads segments before it runs.
package struct StartSegmentRepair<D: Disk>: StartRepair {
    /// As far as this node can tell.
    package let members: MemberList
    /// Whom it asks: those, and whoever introduced itself since.
    private var peers: [NodeID]
    private let recovered: Recovered
    private let source: ArchiveSource<D>
    private var maintainer: Maintainer<D>
    private var fetcher: Fetcher
    private var wanted: SegmentFetch
    /// Whether a peer said that it lacks a piece, and whether that was told.
    private var isRefused = false
    private var hasSaidLacking = false
    private let hash = SHA256()

    /// `failure`: what the start ended with. nil when that is not about the archive, or there are no others.
    package init?(
        after failure: any Error, recovered: Recovered, disk: D, settings: ReplicaSettings,
        seed: UInt64
    ) {
        let source = ArchiveSource(disk: disk)
        let members = Self.members(of: recovered, source)
        let peers = members.rows.map(\.id).filter { $0 != recovered.identity.nodeID }
        guard let segment = Self.suspect(after: failure, recovered), !peers.isEmpty
        else { return nil }
        self.peers = peers
        self.recovered = recovered
        self.source = source
        self.members = members
        maintainer = Maintainer(
            disk: disk, manifest: recovered.catalogue.archive,
            tables: IndexTables(seed: RevisionKey.Seed(0)))
        fetcher = Fetcher(
            bytesPerSecond: settings.fetchBytesPerSecond,
            answerNanoseconds: settings.consensus.electionTimeoutNanoseconds, seed: seed)
        wanted = SegmentFetch(
            segment, for: .damage(progressedAt: .zero), file: segment.file, peers: peers)
        wanted.begin(&fetcher)
    }

    /// The segment that the start could not read.
    private static func suspect(
        after failure: any Error, _ recovered: Recovered
    ) -> SegmentDescriptor? {
        let found: ReadFailure
        switch failure {
        case let failure as ReadFailure: found = failure
        case ReplicaFailure.unreadable(let failure): found = failure
        default: return nil
        }
        return recovered.catalogue.archive.segments.first { found.isDamage(of: $0.file) }
    }

    /// What is damaged may hold the newest entry about them; then the ones before say whom to ask.
    static func members(of recovered: Recovered, _ source: ArchiveSource<D>) -> MemberList {
        (try? MemberList.members(of: recovered, source))
            ?? (try? MemberList.startingMembers(of: recovered, source).list) ?? MemberList()
    }

    package var deadline: Instant { fetcher.deadline }
    package var firstLacking: LogIndex { wanted.segment.firstIndex }

    package mutating func receive(
        _ kind: FrameKind, _ payload: Range<Int>, in bytes: Span<UInt8>, from hello: Handshake,
        now: Instant, into outcome: inout RepairOutcome
    ) {
        guard let peer = hello.node else { return }
        meet(peer)
        do {
            switch kind {
            case .fetch:
                answer(try Fetch(payload, bytes), to: peer, into: &outcome)
            case .fetched:
                try take(try Fetched(payload, bytes), from: peer, now: now, into: &outcome)
            default: break
            }
        } catch let failure as ReadFailure {
            outcome.failure = RecoveryFailure(failure)
        } catch {
            outcome.notices.append(.peerRefused(peer, "\(error)"))
        }
    }

    package mutating func receiving(from peer: NodeID, now: Instant) {
        fetcher.receiving(from: peer, now: now)
    }

    package mutating func endTurn(now: Instant, into outcome: inout RepairOutcome) {
        guard !wanted.isDone else { return outcome.isMended = true }
        if !hasSaidLacking, isRefused, !fetcher.missingSegments.isEmpty {
            hasSaidLacking = true
            outcome.notices.append(.segmentLacking(wanted.file))
        }
        fetcher.turn(now: now) { peer, fetch in
            outcome.send(.fetch, to: peer) { fetch.append(to: &$0) }
        }
    }

    /// A member that what can be read of the log does not name: it is asked too. What was stored stays.
    private mutating func meet(_ peer: NodeID) {
        guard !peers.contains(peer) else { return }
        peers.append(peer)
        fetcher.forget(wanted.name)
        wanted = SegmentFetch(
            wanted.segment, for: wanted.cause, file: wanted.file, peers: peers)
        wanted.begin(&fetcher)
    }

    private mutating func take(
        _ answer: Fetched, from peer: NodeID, now: Instant, into outcome: inout RepairOutcome
    ) throws(ReadFailure) {
        guard let (item, bytes) = fetcher.take(answer, from: peer, now: now) else {
            isRefused = isRefused || answer.outcome != .found
            return
        }
        guard try wanted.take(item, bytes, hash, &maintainer, &fetcher, &outcome) else {
            fetcher.reject(now: now)
            return outcome.notices.append(.fetchedWrong(peer))
        }
        if wanted.isDone { try describe() }
    }

    private mutating func describe() throws(ReadFailure) {
        let segment = wanted.segment
        let previous = recovered.catalogue.archive.segments.last {
            $0.lastIndex < segment.firstIndex
        }
        _ = try maintainer.perform(.describe(segment, after: previous))
    }

    /// Like a node that runs: this one's log is whole, but for the archive.
    private func answer(
        _ fetch: Fetch, to peer: NodeID,
        into outcome: inout RepairOutcome
    ) {
        let catalogue = recovered.catalogue
        let job = FetchJob(
            destination: .peer(peer), fetch: fetch, catalogue: catalogue,
            standing: LogStanding(
                term: recovered.vote.term, leads: false, last: catalogue.lastPosition))
        outcome.append(to: peer) { job.run(source, into: &$0) }
    }
}

extension SegmentFetch {
    /// Takes an answer, and works on the file at once. False when it is not what the manifest says.
    mutating func take(
        _ item: FetchItem, _ bytes: [UInt8], _ hash: SHA256,
        _ maintainer: inout Maintainer<some Disk>, _ fetcher: inout Fetcher,
        _ outcome: inout RepairOutcome
    ) throws(ReadFailure) -> Bool {
        var tasks: [MaintenanceTask] = []
        guard take(item, bytes, hash, &tasks) else { return false }
        while !tasks.isEmpty {
            switch try maintainer.perform(tasks.removeFirst()) {
            case .surveyed(_, let bad): surveyed(bad: bad, &fetcher)
            case .stored:
                outcome.fetchedChunkCount += 1
                stored(&fetcher, &tasks)
            default: break
            }
        }
        return true
    }
}

extension RecoveryFailure {
    package init(_ failure: ReadFailure) {
        switch failure {
        case .disk(let error): self = .disk(error)
        case .corrupt(let file, let offset, let defect):
            self = .corrupt(file: file, offset: offset, defect: defect)
        }
    }
}
