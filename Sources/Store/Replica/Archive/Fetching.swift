import Consensus
import PeerWire
import Records
import SegmentLog
import Transparency

// Pieces of files between nodes: answering what peers ask, and asking them.

extension ReplicatedLog {
    /// Has a question for a piece of this node's files answered.
    func answer(
        _ fetch: Fetch, to destination: Destination, tree: TreeRoot? = nil,
        manifest: Manifest? = nil, _ turn: inout Turn
    ) {
        var published: PublishedLog?
        if case .tree(let item) = fetch.item { published = publishedLog(item, tree) }
        var job = FetchJob(
            destination: destination, fetch: fetch, catalogue: catalogue,
            standing: LogStanding(
                term: consensus.durableTerm,
                leads: consensus.role == .leader && consensus.durableTerm == consensus.term,
                last: catalogue.lastPosition),
            partBytes: settings.filePartBytes, log: published, manifest: manifest)
        if case .entries(let after) = fetch.item { job.entries = EntryRead(after: after, in: self) }
        turn.fetches.append(job)
    }

    /// A leader ends the open segment, unless another one is on its way to the archive.
    mutating func extendArchive(_ turn: inout Turn) {
        guard serves, !catalogue.tail.contains(where: \.isSealed) else { return }
        if catalogue.lastHeader?.kind == .seal { propose(.noOperation, &turn) }
        seal(&turn)
    }

    /// A peer, or a backup, asked for what this node could not give.
    mutating func noteFetch(_ finding: FetchJob.Finding, _ turn: inout Turn) {
        switch finding {
        case .damagedTree, .unproven: break
        case .damagedState(let seal):
            // A node that is far behind cannot do without: the next SEAL writes another one.
            if seal == catalogue.archive.lastIndex { extendArchive(&turn) }
        case .damaged(let name):
            guard let place = catalogue.archive.place(holding: name.firstIndex),
                case let segment = catalogue.archive.segments[place],
                segment.firstIndex == name.firstIndex, segment.generation == name.generation
            else { return }
            note(damaged: name.firstIndex)
        }
    }
}

extension Archiver {
    /// Has a peer's question answered. All parts of a manifest are of the one that was current
    /// when the peer asked for the first.
    mutating func answer(
        _ fetch: Fetch, of peer: NodeID, tree: TreeRoot?, _ log: ReplicatedLog, _ turn: inout Turn
    ) {
        var manifest: Manifest?
        if case .manifestPart(let offset) = fetch.item {
            if offset == 0 {
                let members = log.peers
                servedManifests = servedManifests.filter { members.contains($0.key) }
                servedManifests[peer] = log.catalogue.archive
            }
            manifest = servedManifests[peer]
        }
        log.answer(fetch, to: .peer(peer), tree: tree, manifest: manifest, &turn)
    }

    /// Asks peers for what is wanted of them.
    mutating func sendFetches(_ log: ReplicatedLog, _ turn: inout Turn) {
        guard !fetcher.isIdle, turn.now >= noRoomUntil else { return }
        skipMissing(log, &turn)
        var sent: [(NodeID, Fetch)] = []
        fetcher.turn(now: turn.now) { sent.append(($0, $1)) }
        for (peer, fetch) in sent {
            turn.send(to: .peer(peer)) { bytes in
                Frame.append(.fetch, to: &bytes) { fetch.append(to: &$0) }
            }
        }
    }
}
