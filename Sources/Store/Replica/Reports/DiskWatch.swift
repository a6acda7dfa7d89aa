import Consensus
import Maintenance
import PeerWire
import Records
import SegmentLog

// The watermark: events stop before the disk is full, so that what makes room (sealing, compaction,
// erasure, votes) can be written, unless another program takes the rest. It clears by itself.

/// This node's view of the cluster's disk space.
struct DiskWatch {
    /// How often peers are told.
    static let periodNanoseconds: UInt64 = 1_000_000_000

    var own = DiskSpace.unknown
    /// Bytes of the log that were on it when that was measured.
    var measuredByteCount = 0
    /// Each peer's last disk report, and when it arrived.
    var peers: [(id: NodeID, disk: DiskSpace, heard: Instant)] = []
    var healthDeadline = Instant.zero
    /// The disk usage of this node's files; nil until they are measured.
    var space: SpaceSurvey.Result?

    mutating func note(_ disk: DiskSpace, of peer: NodeID, now: Instant) {
        peers.removeAll { $0.id == peer }
        peers.append((peer, disk, now))
    }

    /// Whether a peer said so lately.
    func isLow(_ peer: NodeID, now: Instant) -> Bool { recent(peer, now: now)?.isLow ?? false }

    /// The peer's last disk report; nil if there is no recent one.
    func recent(_ peer: NodeID, now: Instant) -> DiskSpace? {
        guard let known = peers.first(where: { $0.id == peer }),
            now.nanoseconds(since: known.heard) < 5 * Self.periodNanoseconds
        else { return nil }
        return known.disk
    }
}

extension ReplicatedLog {
    /// The extra bytes that the sealed segments will take once archived. Archiving can lag far
    /// behind a burst of events.
    var bytesToArchive: UInt64 {
        catalogue.tail.lazy.filter(\.isSealed).reduce(0) { sum, segment in
            let events = Int(segment.nextSequence.value - segment.header.firstSequence.value)
            return sum + UInt64(RoomNeeds.bytes(besideEvents: events, entries: segment.count))
        }
    }

    /// The bytes by which the log has grown since the disk was measured. None of it counts as
    /// preallocated.
    var unmeasuredBytes: UInt64 { UInt64(max(0, catalogue.byteCount - disks.measuredByteCount)) }

    private func knownDisks(now: Instant) -> [DiskSpace] {
        ([disks.own] + peers.compactMap { disks.recent($0, now: now) }).filter { $0.total > 0 }
    }

    /// The inputs of the next step of a compaction, whose outputs have to fit on every member's disk.
    func stepLimit(now: Instant) -> Int {
        knownDisks(now: now).reduce(settings.compactionSegments) {
            min($0, settings.budget.outputCount(on: ($1.free, $1.total)))
        }
    }

    /// The free bytes that a majority of the known disks has; 0 if none is known.
    func commonFreeBytes(now: Instant) -> UInt64 {
        let free = knownDisks(now: now).map(\.free).sorted()
        return free.isEmpty ? 0 : free[(free.count - 1) / 2]
    }

    /// Free bytes with which the job can write `byteCount` bytes on this node.
    func neededFree(for job: RoomBudget.Job, writing byteCount: Int) -> UInt64 {
        settings.budget.neededFree(for: job, writing: byteCount, total: disks.own.total)
    }

    /// True also while the disk is not measured.
    func hasFree(_ byteCount: UInt64) -> Bool {
        disks.own.total == 0 || disks.own.free >= byteCount
    }
}

extension Replica {
    /// The driver measured the disk. It does so every second at least.
    package mutating func measured(free: UInt64, total: UInt64, _ turn: inout Turn) {
        chores.wake(.archive)
        let wasLow = log.disks.own.isLow
        log.disks.own = DiskSpace(
            free: free, total: total,
            watermark: log.settings.budget.watermark(total: total) + log.bytesToArchive)
        // The measured free space does not yet reflect entries that are still to be written.
        log.disks.measuredByteCount =
            log.catalogue.byteCount
            - log.consensus.log.byteCount(
                after: log.consensus.durablePosition.index, through: log.catalogue.lastIndex)
        if log.disks.own.isLow != wasLow {
            turn.notices.append(.diskLow(log.disks.own.isLow, free: free))
            turn.hasNews = true
            log.disks.healthDeadline = .zero
        }
        clocks.read(turn.wall, now: turn.now)
        peerWatch.sample(log, transfer: archive.progress, now: turn.now)
        if let ahead = logAhead(now: turn.now), clocks.tells(ahead: ahead, now: turn.now) {
            turn.notices.append(.logAhead(microseconds: ahead))
        }
        archive.advanceTransfer(log, &turn)
        guard turn.now >= log.disks.healthDeadline else { return }
        log.disks.healthDeadline = turn.now.advanced(byNanoseconds: DiskWatch.periodNanoseconds)
        var health = NodeHealth(
            disk: log.disks.own, clock: turn.wall, tree: tree.report?.root,
            agreed: tree.vouched(log))
        health.keyID = signing.keyID
        if archive.isSettled { health.archive = integrity.review(&tree, log, &turn) }
        health.report = integrity.nextReport(log, &turn)
        integrity.recorder.note(health.report, of: log.identity.nodeID)
        for peer in log.peers {
            turn.send(to: .peer(peer)) { bytes in
                Frame.append(.nodeHealth, to: &bytes) { health.append(to: &$0) }
            }
        }
        if log.disks.own.isLow || !log.replaced.isEmpty { yieldLeadership(&turn) }
        heed(&turn)
    }

    /// A leader without room hands over to a voter that has some, when a majority has.
    private mutating func yieldLeadership(_ turn: inout Turn) {
        guard log.serves, log.consensus.transferTarget == nil else { return }
        let roomy = log.voters.filter { voter in
            voter != log.identity.nodeID
                && log.disks.peers.contains { $0.id == voter && $0.disk.total > 0 }
                && !log.disks.isLow(voter, now: turn.now)
        }
        guard roomy.count >= log.voters.count / 2 + 1 else { return }
        for voter in roomy {
            do throws(TransferRefusal) {
                return try log.handOver(to: voter, &turn)
            } catch { continue }
        }
    }
}
