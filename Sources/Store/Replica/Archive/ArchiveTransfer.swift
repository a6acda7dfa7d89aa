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
// (Raft paper section 7, with files in place of a snapshot): the manifest first, then the state
// table and the segments that it lacks, then one step that makes them its own. Meanwhile it votes and
// answers as before.
//
// - A fetched file may hold events that were erased since, so it goes as soon as a manifest names its
//   replacement.
// - After a crash, chunks that look good are written again, because they may exist only in the page
//   cache.
// - The peer's erasures take effect in the index only with the new manifest, because the old log may
//   still have to apply them.

/// How far that is.
struct ArchiveTransfer {
    enum Phase {
        case manifest
        case state(Manifest)
        case segments(Manifest, StateTableFile)
        /// The maintainer has it; behind it everything is opened anew.
        case swapping
    }

    /// The node that sent the newest hint; it is asked first.
    var leader: NodeID
    /// The peer that sent the manifest.
    var source: NodeID?
    var phase = Phase.manifest
    /// Events that the peer's archive has erased, and of which this node's index may have rows.
    var erased: [Sequence] = []

    /// The pause after fetched files were refused.
    static let refusalNanoseconds: UInt64 = 60_000_000_000
    /// The pause after a fetched chunk found no room, and before a round without room is begun again.
    static let noRoomNanoseconds: UInt64 = 3_000_000_000

    var isSwapping: Bool { if case .swapping = phase { true } else { false } }
}

extension Archiver {
    /// The leader's log begins behind this node's. False when that is not so, or something is taken over
    /// already.
    mutating func takeOver(_ hint: InstallHint, _ log: ReplicatedLog) -> Bool {
        let isHeld = log.catalogue.term(at: hint.base.index) == hint.base.term
        guard !isHeld || PlantedBug.installGoesBack.isPlanted else { return false }
        // A whole archive is more than its outputs, which a node that is behind asks for in vain.
        if case .manifest = outputs?.phase {
            endTransfer(log)
            fetcher.forgetManifests()
        }
        if let transfer, transfer.leader != hint.from {
            self.transfer?.leader = hint.from
            // The new leader may be none of the peers that were asked.
            if case .manifest = transfer.phase { beginRound(from: hint.from, log) }
        }
        guard isSettled else { return false }
        // It has just spoken; another one may be no member any more, with nothing that is newer.
        fetcher.heard(hint.from)
        beginRound(from: hint.from, log)
        return true
    }

    mutating func beginRound(from leader: NodeID, _ log: ReplicatedLog) {
        compacting.fetchedLeft = log.catalogue.lastIndex
        transfer = ArchiveTransfer(leader: leader)
        fetcher.forgetManifests()
        fetcher.want(.manifest, from: log.peers(askedFirst: leader))
    }

    /// Nothing is taken over any more. What is fetched stays on the disk.
    mutating func endTransfer(_ log: ReplicatedLog) {
        transfer = nil
        outputs = nil
        plan.endRound()
        blockedSince = nil
        for fetch in fetches where fetch.cause == .transfer { fetcher.forget(fetch.name) }
        fetches.removeAll { $0.cause == .transfer }
        fetcher.forgetStateTables()
    }

    /// Fetched files contradicted the tree. Resumes what rested for the swap.
    mutating func endRefusedTransfer(_ log: ReplicatedLog, _ turn: inout Turn) {
        pendingGiveUps = max(pendingGiveUps - 1, 0)
        endTransfer(log)
        plan.forgetFiles()
        refusedUntil = turn.now.advanced(byNanoseconds: ArchiveTransfer.refusalNanoseconds)
        mergeIndex(log, &turn)
    }

    /// Leaves out of this round what no peer has any more: their archives went on meanwhile.
    mutating func skipMissing(_ log: ReplicatedLog, _ turn: inout Turn) {
        guard !isSettled else { return }
        var hasSkipped = fetcher.missesStateTable
        if hasSkipped { fetcher.forgetStateTables() }
        for name in fetcher.missingSegments {
            guard
                let index = fetches.firstIndex(where: { $0.cause == .transfer && $0.name == name })
            else { continue }
            fetcher.forget(fetches.remove(at: index).name)
            hasSkipped = true
        }
        guard hasSkipped else { return }
        plan.isIncomplete = true
        advanceTransfer(log, &turn)
    }

    /// Ends a round that has skipped something. The next one begins at once if this one got
    /// further; otherwise with the leader's next hint, or the next try to take outputs over.
    private mutating func endIncompleteRound(_ log: ReplicatedLog) {
        let leader = plan.hasAdvanced ? transfer?.leader : nil
        endTransfer(log)
        if let leader { beginRound(from: leader, log) }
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
            case .manifest: takeManifest(bytes, from: peer, log, &turn)
            case .stateTable(let seal): takeState(seal, bytes, log)
            case .chunkDigests(let name), .chunk(let name, _):
                takePiece(of: name, item, bytes, log, &turn)
            case .entry, .entryAt, .manifestPart, .stateTablePart, .tree, .entries, .frame: false
            }
        if !isRight {
            fetcher.reject(now: turn.now)
            turn.notices.append(.fetchedWrong(peer))
        }
        advanceTransfer(log, &turn)
    }

    private mutating func takeManifest(
        _ bytes: [UInt8], from peer: NodeID, _ log: ReplicatedLog, _ turn: inout Turn
    ) -> Bool {
        if case .manifest = outputs?.phase {
            return log.manifest(bytes).map { takeOutputs($0, log, &turn) } ?? false
        }
        guard let transfer, case .manifest = transfer.phase else { return true }
        guard let manifest = log.manifest(bytes) else { return false }
        guard manifest.lastIndex > log.catalogue.archive.lastIndex else {
            // Nothing to be had there: the leader says again what is missing.
            endTransfer(log)
            return true
        }
        self.transfer?.phase = .state(manifest)
        self.transfer?.source = peer
        fetcher.want(.stateTable(manifest.lastIndex), from: log.peers(askedFirst: transfer.leader))
        let archive = log.catalogue.archive
        fetch(manifest.segments.filter { !archive.names($0) }, from: transfer.leader, log, &turn)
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
        return true
    }

    /// Asks for segments that are taken over, `first` before the other peers.
    mutating func fetch(
        _ segments: [SegmentDescriptor], from first: NodeID, _ log: ReplicatedLog,
        _ turn: inout Turn
    ) {
        guard !segments.isEmpty else { return }
        turn.maintenance.append(.resumeFetching(segments))
        pendingResumes += 1
        plan.beginRound(segments, from: log.peers(askedFirst: first))
        beginSegments(log)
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
        let file: String
        switch report {
        case .surveyed(let name, _), .stored(let name), .notStored(let name): file = name
        default: return
        }
        guard let index = fetches.firstIndex(where: { $0.file == file }) else { return }
        let isTransfer = fetches[index].cause == .transfer
        guard !isTransfer || pendingResumes == 0 else { return }
        let lackingBytes = fetches[index].lackingBytes
        if case .surveyed(_, let bad) = report {
            fetches[index].surveyed(bad: bad, &fetcher)
        } else if case .notStored = report {
            noRoomUntil = turn.now.advanced(byNanoseconds: ArchiveTransfer.noRoomNanoseconds)
            if isTransfer {
                let byteCount = fetches[index].segment.byteCount
                let least = log.neededFree(for: .fetching, writing: byteCount)
                return restartRound(needing: max(roomToCatchUp(log), least), log)
            }
            fetches[index].notStored(&fetcher)
        } else {
            if isTransfer {
                (plan.hasAdvanced, needs.catchUp) = (true, 0)
            } else {
                noteRepairedChunk(at: index, &turn)
            }
            fetches[index].stored(&fetcher, &turn.maintenance)
        }
        if isTransfer { plan.count(gainedBytes: lackingBytes - fetches[index].lackingBytes) }
        if fetches[index].isDone { finishFetch(at: index, &log, &turn) }
        advanceTransfer(log, &turn)
    }

    private mutating func finishFetch(
        at place: Int, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        let fetch = fetches.remove(at: place)
        guard fetch.cause == .transfer else { return finishRepair(fetch, &log, &turn) }
        plan.finish(fetch.segment)
        giveUpReplaced(log, &turn)
        if compresses(fetched: fetch.segment, log) {
            turn.maintenance.append(.compression(.compressFetched(fetch.segment)))
        }
        turn.notices.append(
            .fetched(file: fetch.file, byteCount: fetch.segment.byteCount, of: progress))
    }

    /// Whether the file is compressed at once: the uncompressed archive may not fit the disk.
    private func compresses(fetched segment: SegmentDescriptor, _ log: ReplicatedLog) -> Bool {
        var archive = log.catalogue.archive
        if let transfer {
            guard case .segments(let manifest, _) = transfer.phase else { return false }
            archive = manifest
        }
        guard let count = log.settings.uncompressedSegments,
            let last = archive.segments.dropLast(count).last
        else { return false }
        return segment.firstIndex <= last.firstIndex
    }

    /// Once everything is here and the log writer has nothing to do, the archive is swapped; from
    /// then on no entries are taken until everything was opened anew. The term of its last entry is
    /// stored before: a node that peers do not speak to any more may not know of it.
    mutating func advanceTransfer(_ log: ReplicatedLog, _ turn: inout Turn) {
        guard !isSettled else { return }
        giveUpReplaced(log, &turn)
        beginSegments(log)
        guard !isFetching, pendingGiveUps == 0 else { return }
        guard plan.lacking.isEmpty else { return block(needing: roomToCatchUp(log), log, turn) }
        if plan.isIncomplete { return endIncompleteRound(log) }
        if outputs != nil { return advanceOutputs(log, &turn) }
        guard let transfer, case .segments(let manifest, let state) = transfer.phase,
            log.owed.isEmpty,
            log.consensus.durableTerm >= manifest.segments.last?.seal.term ?? .zero
        else { return }
        guard
            manifest.lastIndex > log.catalogue.lastIndex
                || log.catalogue.term(at: manifest.lastIndex) != manifest.segments.last?.seal.term
                    && manifest.lastIndex > log.knownCommitted
                || PlantedBug.installGoesBack.isPlanted
        else {
            // Entries have come meanwhile: this log holds all that was fetched, and more.
            return endTransfer(log)
        }
        let needed = roomToInstall(manifest, state, erasedCount: transfer.erased.count, log)
        guard log.hasFree(needed) else { return block(needing: needed, log, turn) }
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
