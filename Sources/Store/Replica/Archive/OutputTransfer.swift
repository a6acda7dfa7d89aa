import Bytes
import Consensus
import Ledger
import Maintenance
import PeerWire
import Records
import SegmentLog

// A node takes from a peer what compactions made that it cannot make any more: its inputs are damaged, or
// it was away while they were done and collected. Its log stays.

/// How far that is.
struct OutputTransfer {
    enum Phase {
        case manifest
        /// Fetching the outputs of the compactions through this entry.
        case segments([SegmentDescriptor], through: LogIndex)
        /// The maintainer has it.
        case swapping
    }

    let first: NodeID
    var phase = Phase.manifest
}

extension Archiver {
    /// Whether a compaction was done, by the log, that neither this node's manifest shows nor this
    /// node can make any more: what it made has to come from a peer.
    func lacksCompaction(_ log: ReplicatedLog) -> Bool {
        guard log.ledger.retention.compactedThrough > log.catalogue.archive.compactedThrough else {
            return false
        }
        switch compacting.parts.first?.phase {
        case nil, .failed, .waiting: return true
        default: return false
        }
    }

    /// Asks a peer for what is lacking, or makes it again after a failure that may pass.
    mutating func takeOverOutputs(_ log: ReplicatedLog, now: Instant) {
        guard lacksCompaction(log), isSettled, now >= max(compacting.takeOverAt, refusedUntil),
            log.consensus.leader != nil
        else { return }
        let peers = log.peers
        // Segments arrive uncompressed, so making the outputs may fit where fetching them does not.
        let mayRemake =
            log.replaced.isEmpty
            && compacting.parts.first.map { $0.phase == .failed && $0.maySucceedLater } ?? false
        guard mayRemake || !peers.isEmpty else { return }
        compacting.takeOverAt = now.advanced(
            byNanoseconds: log.settings.compactionReportNanoseconds)
        // Each in turn: the leader may lack them too.
        let place = compacting.takeOvers % (peers.count + (mayRemake ? 1 : 0))
        compacting.takeOvers += 1
        guard place < peers.count else { return compacting.parts[0].phase = .waiting }
        let first = peers[place]
        outputs = OutputTransfer(first: first)
        compacting.fetchedLeft = .zero
        fetcher.want(.manifest, from: log.peers(askedFirst: first))
    }

    /// Takes what differs in the peer's archive, when it is as far as the log and all that it
    /// compacted is in this node's archive too. False where the log names other outputs.
    mutating func takeOutputs(
        _ manifest: Manifest, _ log: ReplicatedLog, _ turn: inout Turn
    ) -> Bool {
        guard let wanted = missingOutputs(manifest, log), let first = outputs?.first else {
            endTransfer(log)
            return true
        }
        let agreed = agreedOutputs(through: manifest.compactedThrough, log)
        guard wanted.allSatisfy({ agreed?.contains($0.digest) ?? true }) else { return false }
        outputs?.phase = .segments(wanted, through: manifest.compactedThrough)
        fetch(wanted, from: first, log, &turn)
        return true
    }

    /// The agreed output digests of all compactions that this node lacks, through that entry; nil
    /// where the log's state does not name them any more.
    private func agreedOutputs(through index: LogIndex, _ log: ReplicatedLog) -> [Digest]? {
        let done = compacting.parts.prefix { $0.open.isDone && $0.open.index <= index }
        guard done.last?.open.index == index, let first = done.first,
            first.open.follows <= log.catalogue.archive.compactedThrough
        else { return nil }
        return done.flatMap(\.open.outputs)
    }

    private func missingOutputs(
        _ manifest: Manifest, _ log: ReplicatedLog
    ) -> [SegmentDescriptor]? {
        guard lacksCompaction(log),
            manifest.compactedThrough >= log.ledger.retention.compactedThrough,
            manifest.compactedThrough <= log.ledger.applied
        else { return nil }
        let archive = log.catalogue.archive
        var wanted: [SegmentDescriptor] = []
        for segment in manifest.segments where !archive.names(segment) {
            // Either side may have merged segments, and this node may have outputs of a compaction
            // that was undone.
            let own: ArraySlice<SegmentDescriptor> =
                archive.segments[
                    archive.places(overlapping: segment.firstIndex...segment.lastIndex)]
            guard segment.generation > 0 || own.contains(where: { $0.generation > 0 }) else {
                continue
            }
            wanted.append(segment)
        }
        guard archive.canReplace(with: wanted) else { return nil }
        return wanted
    }

    /// Once the outputs are here, they take their places.
    mutating func advanceOutputs(_ log: ReplicatedLog, _ turn: inout Turn) {
        guard case .segments(let segments, let compaction) = outputs?.phase else { return }
        let erased = log.ledger.retention.erased(through: compaction).filter {
            $0.removedBy ?? compaction > log.catalogue.archive.compactedThrough
        }.flatMap(\.sequences)
        let needed = RoomNeeds.bytes(toStore: log.catalogue.archive, erasedCount: erased.count)
        guard log.hasFree(UInt64(needed)) else { return block(needing: UInt64(needed), log, turn) }
        outputs?.phase = .swapping
        // The maintainer uses up or removes every fetched file.
        plan.forgetFiles()
        let archive: Manifest = log.catalogue.archive
        let replaced: Set<Int> = Set(
            segments.flatMap { archive.places(overlapping: $0.firstIndex...$0.lastIndex) })
        for index in replaced.sorted()
        where !log.replaced.contains(archive.segments[index].firstIndex) {
            turn.maintenance.append(.findEdit(archive.segments[index]))
        }
        turn.maintenance.append(
            .compaction(.takeOver(segments, through: compaction, erased: erased)))
        var next = archive
        next.replace(with: segments, through: compaction)
        for segment in segments {
            let before = next.place(holding: segment.firstIndex.previous).map { next.segments[$0] }
            turn.maintenance.append(.describe(segment, after: before))
        }
    }
}
