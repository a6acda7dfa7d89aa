import Bytes
import Consensus
import Ledger
import Maintenance
import PeerWire
import Reading
import Records
import Replica
import SegmentLog

// What happens at a node: inputs, turns, and carrying out what a turn decided.

extension Simulation {
    private static let turnDelay: UInt64 = 20_000
    /// More turns in a row that no input asked for are a loop that never rests.
    private static let hastyTurnLimit = 100

    func wall(of node: SimulatedNode) -> Timestamp {
        Timestamp(
            microseconds: Self.wallAtStart + Int64(now.nanoseconds / 1_000) + node.clockOffset)
    }

    func start(_ node: SimulatedNode) throws {
        guard !node.isRunning, node.repair == nil, !node.isWiped, !resting[node.place] else {
            return
        }
        drawRelease(of: node)
        if node.id == forgedNode, try beginReplacement(node) { return }
        if isSafetyPhase, options.faults.contains(.crashInRecovery), random.chance(20) {
            node.disk.plan(.crash, at: node.disk.operationCount + random.below(8))
        }
        do {
            try node.start(
                settings: replicaSettings, cluster: cluster,
                stepBytes: (options.mergeBytes, options.supersededBytes), random: &random, now: now)
            node.disk.plan(.crash, at: -1)
        } catch RecoveryFailure.faulty(let tail) {
            guard node.isRotten else {
                throw Violation("node \(node.id) has lost what was durable: \(tail)")
            }
            return try beginRepair(node)
        } catch let failure as RecoveryFailure {
            guard case .disk = failure else {
                throw Violation("node \(node.id) does not start: \(failure)")
            }
            return startAgain(node)
        } catch is DiskError {
            return startAgain(node)
        } catch {
            if !node.disk.hasCrashed, !node.rottenSegments.isEmpty,
                try beginSegmentRepair(node, after: error)
            {
                return
            }
            guard case ReadFailure.disk = error else {
                throw Violation("node \(node.id) does not start: \(error)")
            }
            return startAgain(node)
        }
        node.isRotten = false
        node.wholeDisk = nil
        node.repairingSince = .zero
        lookAside(of: node)
        if node.start.wasTorn { statistics.cover(.tornTailCut) }
        if node.start.isOnOlderState { statistics.cover(.startOnOlderState) }
        note("node \(node.id) starts, log ends at \(end(of: node))")
        planTurn(node, at: now)
    }

    func startAgain(_ node: SimulatedNode) {
        note("node \(node.id) stops while it starts (\(node.disk.interrupted))")
        statistics.crashCount += 1
        statistics.cover(.crashInRecovery)
        coverRename(on: node)
        node.disk.plan(.crash, at: -1)
        node.disk.restartAfterPowerLoss(&random)
        queue.insert(.start(node: node.place), at: later(random.number(in: options.restartDelay)))
    }

    func end(of node: SimulatedNode) -> String {
        node.replica.map { "\($0.catalogue.lastPosition)" } ?? "nowhere"
    }

    /// Ends the node's process, and starts another after a while.
    func crash(_ node: SimulatedNode, losingPower: Bool, after delay: UInt64? = nil) {
        if node.repair != nil { return endRepair(node) }
        guard let process = node.process else { return }
        if !process.maintenance.isEmpty, random.chance(50) { interruptMaintenance(of: node) }
        cover(crashOf: node, losingPower: losingPower)
        note("node \(node.id) \(losingPower ? "loses power" : "is killed")")
        statistics.crashCount += 1
        node.crash(losingPower: losingPower, random: &random)
        for (_, link) in process.clients {
            queue.insert(.broken(link), at: later(random.number(in: 100_000...5_000_000)))
        }
        let delay = delay ?? random.number(in: options.restartDelay)
        queue.insert(.start(node: node.place), at: later(delay))
    }

    /// Leaves the disk as it is somewhere within the maintainer's next task.
    private func interruptMaintenance(of node: SimulatedNode) {
        guard let task = node.process?.maintenance.first, !node.disk.hasCrashed else { return }
        node.disk.plan(.crash, at: node.disk.operationCount + random.below(20))
        _ = try? node.process?.maintainer.perform(task)
        guard !node.disk.hasCrashed else {
            statistics.cover(.crashWhileMaintaining)
            return coverRename(on: node)
        }
        node.disk.plan(.crash, at: -1)
    }

    // MARK: Inputs

    func planTurn(_ node: SimulatedNode, at time: Instant) {
        guard let planned = node.process?.nextTurn else {
            guard node.isRunning else { return }
            node.process?.nextTurn = time
            return queue.insert(.turn(node: node.place), at: time)
        }
        guard time < planned else { return }
        node.process?.nextTurn = time
        queue.insert(.turn(node: node.place), at: time)
    }

    /// Gives the replica an input, checks what must hold after it, and plans the turn's end.
    func give(_ node: SimulatedNode, _ input: (SimulatedNode.Process) throws -> Void) throws {
        guard node.isRunning else { return }
        guard let process = node.process else { return }
        defer {
            planTurn(node, at: later(Self.turnDelay))
        }
        setClocks(of: process, node)
        try input(process)
        if process.turn.failure == nil { process.look { $0.checkInvariants() } }
    }

    private func setClocks(of process: SimulatedNode.Process, _ node: SimulatedNode) {
        process.turn.now = now
        process.turn.wall = wall(of: node)
    }

    func takePeerFrame(_ from: Int, _ to: Int, life: Int, _ bytes: [UInt8]) throws {
        guard !network.isBlocked(from: from, to: to) else { return }
        if nodes[to].repair != nil {
            return try takeRepairFrame(nodes[to], nodes[from], life: life, bytes)
        }
        guard let disk = try disk(of: nodes[from], life: life, heardBy: nodes[to]) else { return }
        try give(nodes[to]) { process in
            var frames = FrameBuffer()
            frames.payloadLimit = Frame.payloadBytes
            frames.bytes = bytes
            while let (kind, payload) = try frames.next() {
                process.replica.receive(
                    kind, payload, in: bytes.span, from: nodes[from].id, disk: disk, &process.turn)
            }
        }
    }

    func takeWritten(_ node: SimulatedNode, life: Int) throws {
        guard node.life == life, let process = node.process else { return }
        let tasks = process.writing
        do {
            process.owedEnd = try process.writer.performAhead(
                tasks, marking: &process.persist, owing: process.owedEnd)
            if random.chance(50), let end = process.owedEnd.take() {
                try process.persist.write(end)
            }
            try SimulatedNode.prepareNext(&process.writer, node.disk, replicaSettings)
        } catch {
            process.writing = []
            note("node \(node.id): \(error)")
            statistics.diskFaultCount += 1
            return crash(node, losingPower: random.chance(30))
        }
        process.writing = []
        try give(node) { process in
            process.replica.written(tasks.count, &process.turn)
        }
        beginWriting(node)
    }

    /// The maintainer does its next task, or dies in it.
    func takeMaintained(_ node: SimulatedNode, life: Int) throws {
        guard node.life == life, let process = node.process else { return }
        let task = process.maintenance.removeFirst()
        let report: MaintenanceReport
        let (room, archive) = (node.disk.files.room(), process.maintainer.manifest)
        do {
            report = try process.maintainer.perform(task, within: replicaSettings.budget)
        } catch {
            // After an error a maintainer does nothing more.
            process.maintenance = []
            note("node \(node.id): \(error)")
            if case .corrupt(_, _, .indexTable) = error, node.aside != nil {
                return reopen(node, "\(error)")
            }
            guard case .disk = error else {
                throw Violation("node \(node.id) cannot archive: \(error)")
            }
            statistics.diskFaultCount += 1
            return crash(node, losingPower: random.chance(30))
        }
        try checkReserve(of: task, in: archive, before: room, on: node)
        cover(report, of: task, by: node)
        try give(node) { process in
            process.replica.maintained(report, &process.turn)
        }
        planMaintenance(node)
    }

    private func planMaintenance(_ node: SimulatedNode) {
        guard let process = node.process, !process.maintenance.isEmpty else { return }
        queue.insert(
            .maintained(node: node.place, life: node.life),
            at: later(random.number(in: diskDelay)))
    }

    private func beginWriting(_ node: SimulatedNode) {
        guard let process = node.process, process.writing.isEmpty, !process.waiting.isEmpty else {
            return
        }
        node.process?.writing = process.waiting
        node.process?.waiting = []
        let delay = random.number(in: diskDelay)
        let stall = node.stalledUntil.nanoseconds(since: now)
        queue.insert(.written(node: node.place, life: node.life), at: later(delay + stall))
    }

    // MARK: Turns

    func takeTurn(_ node: SimulatedNode) throws {
        guard node.process?.nextTurn == now, let process = node.process else { return }
        process.nextTurn = nil
        setClocks(of: process, node)
        measure(process, of: node)
        process.replica.endTurn(&process.turn)
        followMembers(process, of: node)
        if process.turn.failure == nil { process.look { $0.checkInvariants() } }
        var turn = Turn()
        swap(&turn, &process.turn)
        let deadline = process.look { $0.nextDeadline() }
        process.waiting += turn.tasks
        let isIdle = process.maintenance.isEmpty
        process.maintenance += turn.maintenance
        if case .index(let reason) = turn.failure, node.aside != nil {
            return reopen(node, reason)
        }
        try check(turn, of: node)
        for case .archive(let segment) in turn.maintenance
        where process.hasYetToWrite(segment.state.seal) {
            throw Violation("node \(node.id) archives a segment before its seal is written")
        }
        try checkDelivery(by: process)
        let isBehind = turn.wantsTurn
        process.hastyTurns = isBehind || deadline > now ? 0 : process.hastyTurns + 1
        guard process.hastyTurns < Self.hastyTurnLimit else {
            throw Violation("node \(node.id) waits for a moment that has passed")
        }
        carryOut(turn, node)
        turn.clear()
        beginWriting(node)
        if isIdle { planMaintenance(node) }
        guard node.isRunning else { return }
        node.process?.turn = turn
        planTurn(node, at: isBehind ? later(Self.turnDelay) : max(deadline, later(Self.turnDelay)))
    }

    private func check(_ turn: Turn, of node: SimulatedNode) throws {
        if let failure = turn.failure { throw Violation("node \(node.id) stops: \(failure)") }
        for task in turn.tasks {
            if case .truncate(let plan) = task, !plan.removed.isEmpty {
                statistics.cover(.truncatedAcrossSeal)
            }
            if case .append(let bytes, let place) = task {
                try checks.log.note(place.header, bytes, by: node.id)
                try noteMembers(place.header)
            }
        }
        var raisesRules = false
        for event in turn.notices {
            note("node \(node.id) \(event)")
            cover(event, of: node)
            switch event {
            case .standing(let standing) where standing.role == .leader:
                statistics.leaderCount += 1
                try checks.leaders.note(standing.term, leader: node.id, life: node.life)
                if let replica = node.replica {
                    try checks.commits.checkLeader(
                        node.id, term: standing.term, log: replica.catalogue)
                }
            case .peerRefused(let peer, let reason):
                throw Violation("node \(node.id) refuses what node \(peer) sent: \(reason)")
            case .integrity(let notice) where !ForgeryCheck.isHonest(notice):
                guard node.id == forgedNode || forgedNode != nil && notice == .disputed else {
                    throw Violation("node \(node.id) raises a false alarm: \(notice)")
                }
            case .treeDiffers(let peer, let size)
            where forgedNode == nil || ![node.id, peer].contains(forgedNode):
                throw Violation("node \(node.id) has another tree over \(size) events")
            case .sealed: statistics.sealCount += 1
            case .damaged: history.hasMetDamage = true
            case .rulesRaised(let rules) where rules.version == .newest: raisesRules = true
            default: break
            }
        }
        try noteCommits(of: node)
        // The same turn may have committed a change of the members in front of it.
        if raisesRules { try checkReleases() }
    }

    private func noteCommits(of node: SimulatedNode) throws {
        guard let process = node.process else { return }
        let checked = process.checkedCommit
        let commit = process.look { $0.consensus.commitIndex }
        guard commit > checked else { return }
        let known = checks.commits.entries.count
        try process.look { replica in
            try checks.commits.note(
                from: checked, through: commit, log: replica.catalogue,
                term: replica.consensus.term, by: node.id)
        }
        process.checkedCommit = commit
        try noteCommittedMembers(from: known, through: checks.commits.entries.count)
    }

    private func noteMembers(_ header: EntryHeader) throws {
        guard header.kind == .membership,
            let rows = try checks.log.original(at: header.position)?.membership()?.members
        else { return }
        members.append(rows, at: header.position)
    }

    private func carryOut(_ turn: Turn, _ node: SimulatedNode) {
        for frames in turn.frames {
            switch frames.destination {
            case .peer(let peer): send(frames.bytes, from: node, to: Int(peer.value) - 1)
            case .client(let client):
                guard let link = node.process?.clients.last(where: { $0.id == client })?.link else {
                    continue
                }
                sendToGateway(frames.bytes, link)
            }
            guard node.isRunning else { return }
        }
        for job in turn.reads {
            queue.insert(
                .read(node: node.place, life: node.life, job),
                at: later(random.number(in: 50_000...3_000_000)))
        }
        for job in turn.fetches {
            queue.insert(
                .fetched(node: node.place, life: node.life, job),
                at: later(random.number(in: 50_000...3_000_000)))
        }
        if turn.wantsReopening { crash(node, losingPower: false, after: 0) }
    }

    /// Sends each frame by itself, so that each may be lost by itself.
    func send(_ bytes: [UInt8], from node: SimulatedNode, to peer: Int) {
        // A mistyped address.
        guard nodes.indices.contains(peer) else { return }
        var offset = 0
        while offset < bytes.count {
            let length = Int(bytes.span.littleEndian(UInt32.self, at: offset))
            let end = offset + Frame.headerByteCount + length
            let frame = Array(bytes[offset..<end])
            offset = end
            note("\(node.id) → \(peer + 1) \(Self.describe(frame))")
            guard admit(frame, from: node.place, to: peer) else { continue }
            let passing = network.transmit(frame.count, from: node.place, to: peer, now: now)
            if let passing { planParts(of: frame, during: passing, from: node, to: peer) }
            let sent = passing?.upperBound ?? now
            for time in network.arrivals(from: node.place, to: peer, now: sent) {
                queue.insert(
                    .peerFrame(from: node.place, to: peer, life: node.life, frame),
                    at: time.advanced(byNanoseconds: hold(frame)))
            }
        }
        observe(bytes, from: node, to: peer)
    }

    static func describe(_ frame: [UInt8]) -> String {
        let range = Frame.headerByteCount..<frame.count
        guard let kind = FrameKind(rawValue: frame[4]) else { return "?" }
        guard let received = try? ConsensusFrames.read(kind, range, frame.span) else {
            return "\(kind)"
        }
        guard case .appendRequest(let request) = received.message else {
            return "\(received.message)"
        }
        let entries = request.entries.map { "\($0.position)" }.joined(separator: " ")
        return "append term \(request.term) after \(request.previous) [\(entries)] commit "
            + "\(request.commit)"
    }

    func takeFetch(_ node: SimulatedNode, _ life: Int, _ job: FetchJob) throws {
        guard node.life == life, node.isRunning, case .peer(let peer) = job.destination else {
            return
        }
        var frame: [UInt8] = []
        let finding = job.run(ArchiveSource(disk: node.disk), into: &frame)
        send(frame, from: node, to: Int(peer.value) - 1)
        if let finding { try give(node) { $0.replica.noteFetch(finding, &$0.turn) } }
    }

    func takeRead(_ node: SimulatedNode, _ life: Int, _ job: ReadJob) throws {
        guard node.life == life, let process = node.process,
            let link = process.clients.last(where: { $0.id == job.client })?.link
        else { return }
        switch job.run(process.source, leaf: &leaf) {
        case .answered(let frame): sendToGateway(frame.reduce([], +), link)
        case .unsettled(let rows):
            try give(node) { $0.replica.settle(rows, &$0.turn) }
        case .failed(let failed):
            statistics.cover(.damageFoundByRead)
            try give(node) { process in
                process.replica.readFailed(failed, &process.turn)
            }
        }
        try checkColumns(of: node)
    }
}
