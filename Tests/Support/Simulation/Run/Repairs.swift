import Bytes
import Consensus
import Ledger
import PeerWire
import Reading
import Records
import Replica
import SegmentLog

// Damage to the end of a log, and the repairs that come before the node is a member again.

extension Simulation {
    private static let repairDelay: UInt64 = 20_000

    /// Stops the node and flips bits in the end of its log. Never of two nodes at once: what both
    /// lack may have been acknowledged on no other.
    ///
    /// `change`: an entry that is hit, and the last one with it.
    func rot(_ node: SimulatedNode, hitting change: LogIndex? = nil) {
        let voters = members.voters
        guard voters.count > 1, voters.contains(node.id), !hasDamage,
            !nodes.contains(where: { $0.isRotten || $0.isWiped }), node.aside == nil
        else { return }
        crash(node, losingPower: random.chance(30))
        guard let found = try? LogDirectory.inspect(disk: node.disk), found.faulty == nil else {
            return
        }
        let catalogue = found.catalogue
        let whole = SimulatedDisk(copying: node.disk)
        var first = max(catalogue.archive.lastIndex.next, LogIndex(2))
        guard first <= catalogue.lastIndex else { return }
        first = first.advanced(
            by: Int(random.below(catalogue.lastIndex.value - first.value + 1)))
        if let change, change > catalogue.archive.lastIndex {
            first = change
            flipBit(of: node, catalogue, in: change)
            flipBit(of: node, catalogue, in: catalogue.lastIndex)
        } else if !random.chance(30) || !misdirectLastWrite(of: node, catalogue, from: first) {
            for _ in 0..<(1 + random.below(3)) {
                let count = catalogue.lastIndex.value - first.value + 1
                flipBit(of: node, catalogue, in: first.advanced(by: Int(random.below(count))))
            }
        }
        node.isRotten = true
        node.wholeDisk = whole
        let known = (try? LogDirectory.inspect(disk: node.disk))?.faulty?.voterChanges?.last
        if let known, known.index >= first { statistics.cover(.memberChangeRots) }
        statistics.diskFaultCount += 1
        note("node \(node.id) rots from entry \(first) on")
    }

    private func flipBit(of node: SimulatedNode, _ catalogue: Catalogue, in index: LogIndex) {
        guard let place = catalogue.place(of: index) else { return }
        let offset = place.offset + Int(random.below(UInt64(place.byteCount)))
        if options.hasBadSectors, random.chance(70),
            breakUsedSector(at: offset, of: place.file, on: node, catalogue)
        {
            return
        }
        let bit: Int = offset * 8 + Int(random.below(8))
        node.disk.flipBit(bit, of: place.file)
        // Both lengths raised alike are exactly what a cut write of a longer entry leaves.
        guard let bytes: [UInt8] = node.disk.contents(of: place.file) else { return }
        let whole = Int(bytes.span.littleEndian(UInt32.self, at: place.offset + 4))
        let body = Int(bytes.span.littleEndian(UInt32.self, at: place.offset + 48))
        guard whole > place.byteCount, whole == EntryHeader.paddedSize(bodyByteCount: body)
        else { return }
        node.disk.flipBit(bit, of: place.file)
    }

    // MARK: The voter that nobody remembers

    /// A third voter came. Of the two before it one is cut off, so that the leader and the new one commit
    /// alone; then the leader's log loses what made it three, and the new one is away.
    func besetThirdVoter(_ before: MemberRecords.Rows, _ after: MemberRecords.Rows) {
        let voters = { (rows: MemberRecords.Rows) in rows.filter { $0.role == .voter }.map(\.id) }
        let old = voters(before)
        guard isSafetyPhase, options.faults.contains(.rot), old.count == 2, random.chance(50),
            let third = voters(after).first(where: { !old.contains($0) })
        else { return }
        let places = old.map { Int($0.value) - 1 }
        guard let leader = places.first(where: { nodes[$0].replica?.consensus.role == .leader }),
            let other = places.first(where: { $0 != leader })
        else { return }
        network.isolate(other)
        queue.insert(
            .forgetThird(Int(third.value) - 1, on: leader),
            at: later(random.number(in: 100_000_000...600_000_000)))
    }

    func forgetThird(_ third: Int, on node: Int) {
        guard isSafetyPhase, let change = nodes[node].replica?.consensus.configurationIndex else {
            return
        }
        rot(nodes[node], hitting: change)
        guard nodes[node].isRotten else { return }
        statistics.cover(.thirdVoterForgotten)
        network.heal()
        network.isolate(third)
    }

    /// The write of the last entry went to other sectors of the log, at or behind the entry `first`,
    /// and was acknowledged: zeros are where it belongs, as before. False where there is no room for it.
    private func misdirectLastWrite(
        of node: SimulatedNode, _ catalogue: Catalogue, from first: LogIndex
    ) -> Bool {
        // Zeros where no record says that something was durable are the end of the log.
        let record = NodeFiles.persist(node.disk.contents(of: FileName.persist) ?? []).1
        guard record?.position == catalogue.lastPosition,
            let source = catalogue.place(of: catalogue.lastIndex),
            let victim = catalogue.place(of: first),
            let written = node.disk.contents(of: source.file),
            let hit = node.disk.contents(of: victim.file)
        else { return false }
        let size = SimulatedDisk.sectorSize
        let sectors = source.offset / size..<(source.end - 1) / size + 1
        let lowest = (victim.offset + size - 1) / size
        let limit = victim.file == source.file ? sectors.lowerBound : hit.count / size
        guard limit >= lowest + sectors.count else { return false }
        let target = random.number(in: lowest...(limit - sectors.count))
        let end = min(sectors.upperBound * size, written.count)
        node.disk.overwrite(
            Array(written[sectors.lowerBound * size..<end]), of: victim.file, at: target * size)
        node.disk.overwrite(
            [UInt8](repeating: 0, count: source.byteCount), of: source.file, at: source.offset)
        statistics.cover(.writeMisdirected)
        note(
            "node \(node.id): entry \(catalogue.lastIndex) went to \(victim.file), sector \(target)"
        )
        return true
    }

    func beginRepair(_ node: SimulatedNode) throws {
        node.disk.plan(.crash, at: -1)
        guard let remains = try TailRemains(disk: node.disk, clusterID: cluster) else {
            throw Violation("node \(node.id) is faulty and is not")
        }
        note("node \(node.id) repairs \(remains.tail)")
        if remains.tail.lastChecksum == nil { statistics.cover(.openEndRots) }
        let members = try MemberList.members(of: remains.recovered, ArchiveSource(disk: node.disk))
        begin(
            StartTailRepair(
                remains: remains, disk: node.disk, members: members, seed: random.next()),
            of: node)
    }

    /// False when what keeps the node from starting is not in its archive.
    func beginSegmentRepair(
        _ node: SimulatedNode, after failure: any Error
    ) throws -> Bool {
        node.disk.plan(.crash, at: -1)
        let recovered = try LogDirectory.recover(
            disk: node.disk, clusterID: cluster, settings: replicaSettings.log)
        guard
            let repair = StartSegmentRepair(
                after: failure, recovered: recovered, disk: node.disk, settings: replicaSettings,
                seed: random.next())
        else { return false }
        note("node \(node.id) repairs its archive: \(failure)")
        begin(repair, of: node)
        return true
    }

    /// False when the node has not given up its log.
    func beginReplacement(_ node: SimulatedNode) throws -> Bool {
        node.disk.plan(.crash, at: -1)
        guard node.disk.names.contains(FileName.difference) else { return false }
        let recovered = try LogDirectory.recover(
            disk: node.disk, clusterID: cluster, settings: replicaSettings.log)
        guard
            let repair = try StartLogReplacement(
                recovered: recovered, disk: node.disk, settings: replicaSettings,
                seed: random.next())
        else { return false }
        note("node \(node.id) replaces its log")
        statistics.cover(.logReplaced)
        begin(repair, of: node)
        return true
    }

    private func begin(_ repair: any StartRepair, of node: SimulatedNode) {
        // The turn that an earlier repair planned is void, however that one ended.
        node.life += 1
        node.nextRepair = nil
        if node.repairingSince == .zero { node.repairingSince = now }
        node.repair = repair
        if isSafetyPhase, options.faults.contains(.crashInRecovery), random.chance(20) {
            node.disk.plan(.crash, at: node.disk.operationCount + random.below(8))
        }
        planRepair(node, at: now)
    }

    /// The process ends. A repair of the log's end has written nothing by then, one of a segment whole
    /// chunks.
    func endRepair(_ node: SimulatedNode) {
        note("node \(node.id) is killed while it repairs")
        statistics.cover(.crashWhileRepairing)
        statistics.crashCount += 1
        node.repair = nil
        node.disk.plan(.crash, at: -1)
        queue.insert(.start(node: node.place), at: later(random.number(in: options.restartDelay)))
    }

    private func planRepair(_ node: SimulatedNode, at time: Instant) {
        if let planned = node.nextRepair, planned <= time { return }
        node.nextRepair = time
        queue.insert(.repair(node: node.place, life: node.life), at: time)
    }

    func takeRepairFrame(
        _ node: SimulatedNode, _ sender: SimulatedNode, life: Int, _ bytes: [UInt8]
    ) throws {
        guard let said = hello(of: sender, life: life), var repair = node.repair.take() else {
            return
        }
        let hello = understood(said, by: node)
        var frames = FrameBuffer()
        frames.payloadLimit = Frame.payloadBytes
        frames.bytes = bytes
        var outcome = RepairOutcome()
        while let (kind, payload) = try frames.next() {
            repair.receive(
                kind, payload, in: bytes.span, from: hello, now: now, into: &outcome)
        }
        if case .disk = outcome.failure { return startAgain(node) }
        node.repair = repair
        try carryOut(outcome, node)
        planRepair(node, at: later(Self.repairDelay))
    }

    func takeRepair(_ node: SimulatedNode, life: Int) throws {
        guard node.life == life, node.nextRepair == now, var repair = node.repair.take() else {
            return
        }
        node.nextRepair = nil
        var outcome = RepairOutcome()
        repair.endTurn(now: now, into: &outcome)
        if outcome.isMended {
            statistics.repairCount += 1
            statistics.cover(
                repair is StartSegmentRepair<SimulatedDisk> ? .startRepaired : .tailRepaired)
            note("node \(node.id) is whole again")
            node.disk.plan(.crash, at: -1)
            return queue.insert(.start(node: node.place), at: now)
        }
        if case .disk = outcome.failure { return startAgain(node) }
        node.repair = repair
        try carryOut(outcome, node)
        if isBeyondRepair(node) {
            endRepair(node)
            restoreFiles(of: node)
            return
        }
        planRepair(node, at: max(repair.deadline, later(Self.repairDelay)))
    }

    /// Whether the node has had its time, and cannot be mended (docs/ROADMAP.md): peers have compacted what
    /// it lacks, or it is the genesis; or it is one of two voters, and its log is of the rules of release 0.1;
    /// or the damaged end made it the only voter, so that it may have committed that end alone.
    private func isBeyondRepair(_ node: SimulatedNode) -> Bool {
        guard now.nanoseconds(since: node.repairingSince) > 3_000_000_000, node.id != forgedNode,
            let first = node.repair?.firstLacking
        else { return false }
        if let repair = node.repair as? StartTailRepair<SimulatedDisk>, members.voters.count == 2,
            repair.remains.tail.voterChanges == nil
        {
            return true
        }
        if let repair = node.repair as? StartTailRepair<SimulatedDisk>,
            let change = repair.remains.tail.voterChanges?.last, change.index >= first,
            change.voters.map(\.id) == [node.id]
        {
            return true
        }
        return nodes.contains { peer in
            guard let archive = peer.replica?.catalogue.archive else { return false }
            return archive.segments.contains { $0.generation > 0 && $0.lastIndex >= first }
        }
    }

    private func carryOut(_ outcome: RepairOutcome, _ node: SimulatedNode) throws {
        if let failure = outcome.failure {
            throw Violation("node \(node.id) cannot be repaired: \(failure)")
        }
        for event in outcome.notices {
            note("node \(node.id) \(event)")
            switch event {
            case .fetchedWrong(let peer):
                throw Violation("node \(peer) sent node \(node.id) something else")
            case .peerRefused(let peer, let reason):
                throw Violation("node \(node.id) refuses what node \(peer) sent: \(reason)")
            case .lacking: statistics.cover(.tailLacking)
            case .segmentLacking, .differs, .replaced: break
            case .discarded: statistics.cover(.tailDiscarded)
            }
        }
        for frames in outcome.frames {
            guard case .peer(let peer) = frames.destination else { continue }
            send(frames.bytes, from: node, to: Int(peer.value) - 1)
        }
    }
}
