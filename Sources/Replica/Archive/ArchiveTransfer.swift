import BugZoo
import Bytes
import Consensus
import Crypto
import Ledger
import Maintenance
import PeerWire
import Records
import SegmentLog

// A follower that needs entries which its leader has in the archive alone takes over that archive
// (Raft paper section 7, with files in place of a snapshot): manifest and state table first, then
// the segments whose digests it lacks, then one step that makes them its own. Meanwhile it votes and
// answers as before.

/// How far that is.
struct ArchiveTransfer {
    enum Phase {
        case manifest
        case state(Manifest)
        case segments(Manifest, StateTableFile)
        /// The maintainer has it; behind it everything is opened anew.
        case swapping
    }

    let leader: NodeID
    var phase = Phase.manifest
    /// Events that the peer's archive has erased, and of which this node's index may have rows.
    var erased: [Sequence] = []

    var isSwapping: Bool { if case .swapping = phase { true } else { false } }
}

extension Archive {
    /// The leader's log begins behind this node's. False when that is not so, or something is taken over
    /// already.
    mutating func takeOver(_ hint: InstallHint, _ log: ReplicatedLog) -> Bool {
        let isHeld = log.catalogue.term(at: hint.base.index) == hint.base.term
        guard !isHeld || PlantedBug.installGoesBack.isPlanted else { return false }
        // A whole archive is more than its outputs, which a node that is behind asks for in vain.
        if case .manifest = outputs?.phase, compacting.forgetting == nil {
            endTransfer(log)
            fetcher.forgetManifests()
        }
        guard isSettled else { return false }
        transfer = ArchiveTransfer(leader: hint.from)
        // It has just spoken; another one may be no member any more, with nothing that is newer.
        fetcher.heard(hint.from)
        fetcher.want(.manifest, from: log.peers(askedFirst: hint.from))
        return true
    }

    /// Nothing is taken over any more. What is fetched stays on the disk.
    mutating func endTransfer(_ log: ReplicatedLog) {
        transfer = nil
        outputs = nil
        progress = nil
        compacting.fetchedLeft = log.catalogue.lastIndex
        for fetch in fetches where fetch.cause == .transfer { fetcher.forget(fetch.name) }
        fetches.removeAll { $0.cause == .transfer }
        fetcher.forgetStateTables()
    }

    /// No peer has a piece any more: its archive went on meanwhile. What is fetched stays on the
    /// disk; the leader's next hint, or the next try to take outputs over, begins again with the manifest
    /// as it is then.
    mutating func abandonTransfer(_ log: ReplicatedLog) {
        switch transfer?.phase {
        case .state, .segments: break
        case .manifest, .swapping: return
        case nil:
            // Compactions go on while their outputs are fetched, and replace some of them.
            guard case .segments = outputs?.phase, isFetching else { return }
        }
        endTransfer(log)
    }

    /// Whether segments are on their way that this node takes over.
    var isFetching: Bool { fetches.contains { $0.cause == .transfer } }

    // MARK: Answers

    /// A peer's answer to what was asked for.
    mutating func take(
        _ answer: Fetched, from peer: NodeID, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        guard let (item, bytes) = fetcher.take(answer, from: peer, now: turn.now) else { return }
        let isRight =
            switch item {
            case .manifest: takeManifest(bytes, log)
            case .stateTable(let seal): takeState(seal, bytes, log)
            case .chunkDigests(let name), .chunk(let name, _):
                takePiece(of: name, item, bytes, log, &turn)
            case .entry, .entryAt, .manifestPart, .stateTablePart, .tree: false
            }
        if !isRight {
            fetcher.reject(now: turn.now)
            turn.notices.append(.fetchedWrong(peer))
        }
        advanceTransfer(log, &turn)
    }

    private mutating func takeManifest(_ bytes: [UInt8], _ log: ReplicatedLog) -> Bool {
        if case .manifest = outputs?.phase {
            return log.manifest(bytes).map { takeOutputs($0, log) } ?? false
        }
        guard let transfer, case .manifest = transfer.phase else { return true }
        guard let manifest = log.manifest(bytes) else { return false }
        guard manifest.lastIndex > log.catalogue.archive.lastIndex else {
            // Nothing to be had there: the leader says again what is missing.
            endTransfer(log)
            return true
        }
        self.transfer?.phase = .state(manifest)
        // One that speaks an older version cannot send a long table.
        let peers = log.peers(askedFirst: transfer.leader)
        fetcher.want(
            .stateTable(manifest.lastIndex),
            from: peers.filter { log.speakers.version(of: $0) >= .v5 }
                + peers.filter { log.speakers.version(of: $0) < .v5 })
        return true
    }

    private mutating func takeState(
        _ seal: LogIndex, _ bytes: [UInt8], _ log: ReplicatedLog
    ) -> Bool {
        guard let transfer, case .state(let manifest) = transfer.phase, manifest.lastIndex == seal
        else { return true }
        let archive = log.catalogue.archive
        let state = StateTableFile(seal: seal, bytes: bytes)
        guard
            StateTableFile.digest(of: bytes, log.hash) == manifest.segments.last?.stateTable,
            let ledger = try? StateTable.decode(
                state, clusterID: log.identity.clusterID, index: nil)
        else { return false }
        // Rows of those that an earlier compaction took out have left with it.
        self.transfer?.erased = ledger.retention.erased.filter {
            $0.removedBy.map { $0 > archive.compactedThrough } ?? true
        }.flatMap(\.sequences)
        self.transfer?.phase = .segments(manifest, state)
        fetch(manifest.segments.filter { !archive.names($0) }, from: transfer.leader, log)
        return true
    }

    /// Asks for segments that are taken over, `first` before the other peers.
    mutating func fetch(
        _ segments: [SegmentDescriptor], from first: NodeID, _ log: ReplicatedLog
    ) {
        guard !segments.isEmpty else { return }
        progress = Takeover(
            fetchedBytes: 0, totalBytes: UInt64(segments.reduce(0) { $0 + $1.byteCount }))
        let peers = log.peers(askedFirst: first)
        let wanted = segments.map {
            SegmentFetch($0, for: .transfer, file: FetchedFiles.name(of: $0), peers: peers)
        }
        wanted[0].begin(&fetcher)
        fetches += wanted
    }

    private mutating func takePiece(
        of name: SegmentName, _ item: FetchItem, _ bytes: [UInt8], _ log: ReplicatedLog,
        _ turn: inout Turn
    ) -> Bool {
        guard let place = fetches.firstIndex(where: { $0.name == name }) else { return true }
        return fetches[place].take(item, bytes, log.hash, &turn.maintenance)
    }

    // MARK: Files

    /// The maintainer has looked at a file that is fetched, or written a chunk of it.
    mutating func fetched(
        _ report: MaintenanceReport, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        switch report {
        case .surveyed(let file, let bad):
            guard let place = fetches.firstIndex(where: { $0.file == file }) else { return }
            fetches[place].surveyed(bad: bad, &fetcher)
            if fetches[place].isDone { finishFetch(at: place, &log, &turn) }
        case .stored(let file):
            guard let place = fetches.firstIndex(where: { $0.file == file }) else { return }
            if fetches[place].cause != .transfer { noteRepairedChunk(at: place, &turn) }
            fetches[place].stored(&turn.maintenance)
        default: return
        }
        advanceTransfer(log, &turn)
    }

    private mutating func finishFetch(
        at place: Int, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        let fetch = fetches.remove(at: place)
        guard fetch.cause == .transfer else { return finishRepair(fetch, &log, &turn) }
        progress?.fetchedBytes += UInt64(fetch.segment.byteCount)
        turn.notices.append(
            .fetched(file: fetch.file, byteCount: fetch.segment.byteCount, of: progress))
        fetches.first { $0.cause == .transfer }?.begin(&fetcher)
    }

    /// Once everything is here and the log writer has nothing to do, the archive is swapped; from
    /// then on no entries are taken until everything was opened anew. The term of its last entry is
    /// stored before: a node that peers do not speak to any more may not know of it.
    mutating func advanceTransfer(_ log: ReplicatedLog, _ turn: inout Turn) {
        guard !isSettled, !isFetching else { return }
        if outputs != nil { return advanceOutputs(log, &turn) }
        guard let transfer, case .segments(let manifest, let state) = transfer.phase,
            log.owed.isEmpty,
            log.consensus.durableTerm >= manifest.segments.last?.seal.term ?? .zero
        else { return }
        guard
            manifest.lastIndex > log.catalogue.lastIndex
                || log.catalogue.term(at: manifest.lastIndex) != manifest.segments.last?.seal.term
                || PlantedBug.installGoesBack.isPlanted
        else {
            // Entries have come meanwhile: this log holds all that was fetched, and more.
            return endTransfer(log)
        }
        turn.maintenance.append(.install(manifest, state, erased: transfer.erased))
        self.transfer?.phase = .swapping
    }
}

extension ReplicatedLog {
    /// The members that may be asked, `first` before the others.
    func peers(askedFirst first: NodeID) -> [NodeID] { [first] + peers.filter { $0 != first } }

    /// A manifest that a peer sent; nil when it is none of this cluster.
    fileprivate func manifest(_ bytes: [UInt8]) -> Manifest? {
        Manifest(bytes.span, hash).flatMap { $0.clusterID == identity.clusterID ? $0 : nil }
    }
}
