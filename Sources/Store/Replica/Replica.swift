import BugZoo
import Bytes
package import Consensus
package import Ledger
package import Maintenance
package import PeerWire
package import Reading
package import Records
package import SegmentLog
import TreeFiles

/// One whole node with its hands tied: frames and completions in, frames and disk tasks out.
///
/// A turn is any number of inputs and then `endTurn`, which proposes what came in as one entry,
/// applies what was committed and answers what is decided.
///
/// Nothing is answered before what it rests on is committed and applied.
package struct Replica {
    var log: ReplicatedLog
    var archive: Archiver
    var administration = Administration()
    var tree = TreeWatch()
    var integrity: IntegrityWatch
    var signing: SigningWatch
    var divergence: Divergence?
    var chores: ChoreSchedule = .init()

    // Events and bookkeeping that came to a leader.
    /// In the order in which they came.
    var openSubmits: [OpenSubmit] = []
    var submits: [PendingSubmit] = []
    var refusals = RefusedSubmits()
    var unjudged = UnjudgedEvents()
    /// Uses of sessions that wait to be recorded, the newest of each session.
    var sessionUses: [TokenID: Timestamp] = [:]
    var mailing = PendingMail()
    var leases: LeaseKeeper = .init()
    /// The newest request of `daybook token reset`, and the node on which it was made.
    var pendingReset: (reset: TokenReset, node: NodeID)?

    var reads = WaitingQueries()

    // Reporting.
    var clients: [ConnectedClient] = []
    var sentDirectoryVersion: UInt64 = 0
    var statusDeadline = Instant.zero
    var heardLeaderAt: Instant?
    var freshness = Freshness()
    var probes: ProbeSchedule
    var clocks = ClockWatch()
    var peerWatch: PeerWatch
    var oldestEvent = OldestEventWatch()
    /// The oldest event that each copy lacks, in the order of the copies.
    var uncopied: [UncopiedEvent] = []
    /// Why a leader does not take this node for a member; nil when none has said so.
    var refusalByLeader: String?
    /// Members that the driver reaches at another address than the log says; only told of.
    package var elsewhere: [Member] = []
    /// The certificate's expiry time, used only for `NodeStatus`.
    package var certificateEnd: Int64 = 0
    /// The set-aside stores on this host, for the status.
    package var setAside: [FoundStore] = []
    /// The driver's findings about the machine, for the status.
    package var host: HostCondition = .init()

    /// A node as it starts, from what its disk holds: the state at the newest SEAL whose table is
    /// whole, or the genesis; entries after it are applied in the first turns. `index` has tables
    /// of the whole archive. `key` (32 random bytes) is where salts come from; `seed` is for
    /// elections.
    package init(
        recovered: Recovered, source: any EntrySource, index: any ArchiveIndex,
        settings: ReplicaSettings, key: [UInt8], seed: UInt64, now: Instant
    ) throws(ReplicaFailure) {
        log = try ReplicatedLog(
            recovered: recovered, source: source, index: index, settings: settings, key: key,
            seed: seed, now: now)
        probes = ProbeSchedule(nonce: seed)
        archive = Archiver(settings, catalogue: log.catalogue, seed: seed, now: now)
        peerWatch = PeerWatch(now: now)
        integrity = IntegrityWatch(
            repairs: UnrecordedRepairs.reports(
                in: try? source.contents(of: UnrecordedRepairs.file, range: nil)),
            applied: log.ledger.applied)
        signing = SigningWatch(settings.signer)
    }

    /// When the next turn is due if nothing arrives before.
    package func nextDeadline() -> Instant {
        var deadline = min(log.consensus.nextDeadline(), archive.deadline(log))
        if !clients.isEmpty { deadline = min(deadline, statusDeadline) }
        if let read = reads.deadline { deadline = min(deadline, read) }
        // While leadership is handed over nothing is done about these, however late.
        if log.serves { deadline = min(deadline, administration.deadline) }
        if let mail = mailing.deadline { deadline = min(deadline, mail) }
        if let expiry = leases.deadline { deadline = min(deadline, expiry) }
        return archive.isSwapping ? deadline : min(deadline, tree.deadline(log))
    }

    // MARK: Inputs

    /// The log writer has done the next `count` tasks, durably.
    package mutating func written(_ count: Int, _ turn: inout Turn) {
        log.written(count, &turn)
        archive.advanceTransfer(log, &turn)
        heed(&turn)
    }

    /// The maintainer has done a task, durably.
    package mutating func maintained(_ report: MaintenanceReport, _ turn: inout Turn) {
        chores.wakeAll()
        switch report {
        case .compaction(let report) where report.isOfQuestion:
            switch report {
            case .countedCovered(let result): administration.counted(result, &turn)
            case .measured(let run, let files):
                administration.measurement?.measured(files, for: run, &turn)
            case .readClocks(let history, let isComplete):
                log.clockSurvey = ClockSurvey(history: history, isComplete: isComplete)
            case .searched(.oldest, _, _): oldestEvent.receive(report, now: turn.now)
            case .searched, .listedRuns: administration.compactions.scheduled.receive(report, log)
            default:
                if case .skipped(let segment) = report {
                    _ = archive.repair(unreadable: segment, &log, &turn)
                }
                if administration.looked(report, log, &turn) {
                    archive.compacting.sweepIsDue = true
                }
            }
        case .tree(let report):
            tree.grew(report, log, &turn)
            if !report.repaired.isEmpty { integrity.noteRepair(of: report.repaired, &log, &turn) }
        case .audited(let result):
            archive.note(result, &turn)
            integrity.take(result, isUrgent: true, &tree, &log, &turn)
        case .refusedFetched(let alteration):
            archive.maintained(report, &log, &turn)
            integrity.noteRefusal(alteration, log, &turn)
        case .fetchedDiverges:
            let source = archive.transfer?.source
            archive.maintained(report, &log, &turn)
            // Another peer's files say nothing about the leader's log.
            if let leader = log.consensus.leader, leader == source {
                noteDivergence(Divergence(leader: leader, term: log.consensus.term), &turn)
            }
        case .scrubbed(_, _, _, _, let result):
            archive.maintained(report, &log, &turn)
            integrity.take(result, isUrgent: false, &tree, &log, &turn)
        default: archive.maintained(report, &log, &turn)
        }
    }

    /// A frame between nodes, from a peer whose handshake was accepted; `disk` is the one that it
    /// named there.
    package mutating func receive(
        _ kind: FrameKind, _ payload: Range<Int>, in bytes: Span<UInt8>, from peer: NodeID,
        disk: Identifier = .unknown, _ turn: inout Turn
    ) {
        peerWatch.note(peer, now: turn.now)
        if kind.isAnswer, !log.isTrusted(peer, disk: disk) { return }
        if kind == .voteRequest, log.isUnnamed { return }
        if kind != .appendRequest, kind != .appendResponse { chores.wakeAll() }
        do {
            switch kind {
            case .compactionReport:
                administration.compactions.note(try CompactionReport(payload, bytes), of: peer)
            case .fetched:
                archive.take(try Fetched(payload, bytes), from: peer, &log, &turn)
            case .fetch:
                archive.answer(
                    try Fetch(payload, bytes), of: peer, tree: tree.report?.root, log, &turn)
            case .nodeHealth:
                var cursor = ByteCursor(payload)
                let health = try NodeHealth(&cursor, bytes)
                if let clock = health.clock, log.placement.isPrompt(peer, now: turn.now) {
                    clocks.note(clock, of: peer, now: turn.now)
                }
                log.disks.note(health.disk, of: peer, now: turn.now)
                tree.note(health, of: peer)
                if peer == divergentLeader { divergence?.agreed = health.agreed }
                integrity.note(health, of: peer, now: turn.now)
                signing.note(health, of: peer, &turn)
            case .probe: receive(try Probe(payload, bytes), from: peer, disk: disk, &turn)
            case .fitnessReport:
                log.placement.note(try FitnessReport(payload, bytes), of: peer, now: turn.now)
            case .tokenReset: receive(try TokenReset(payload, bytes), from: peer, disk: disk)
            case .sealRequest:
                extendArchive(through: try SealRequest(payload, bytes).through, &turn)
            default: try receiveMessage(kind, payload, bytes, from: peer, &turn)
            }
        } catch {
            turn.notices.append(.peerRefused(peer, "\(error)"))
        }
    }

    /// A message of the consensus core.
    private mutating func receiveMessage(
        _ kind: FrameKind, _ payload: Range<Int>, _ bytes: Span<UInt8>, from peer: NodeID,
        _ turn: inout Turn
    ) throws {
        let isFull = kind == .appendRequest && log.isFull(for: payload.count)
        var received = try ConsensusFrames.read(kind, payload, bytes)
        if try diverges(received, from: peer, &turn) { return }
        if isFull || archive.isSwapping { received.dropEntries() }
        try log.receive(received, from: peer, &turn)
        if case .appendRequest(let request) = received.message, request.term == log.consensus.term {
            heardLeaderAt = turn.now
        }
        heed(&turn)
    }

    /// A directory command from a gateway.
    package mutating func command(
        _ request: CommandRequest, from client: ClientID, _ turn: inout Turn
    ) {
        let version: PeerVersion = clients.first { $0.id == client }?.version ?? .newest
        chores.wake(.administration)
        administration.take(.command(request), from: client, speaking: version, &log, &turn)
        heed(&turn)
    }

    /// A command about the cluster from a gateway. It is answered when it is done or refused.
    package mutating func cluster(
        _ command: ClusterCommand, from client: ClientID, _ turn: inout Turn
    ) {
        let version = clients.first { $0.id == client }?.version ?? .newest
        chores.wake(.administration)
        if case .copy(let report) = command.action { renewLease(by: report, from: client, &turn) }
        administration.take(.cluster(command), from: client, speaking: version, &log, &turn)
        heed(&turn)
    }

    /// A question of a gateway for a piece of a file, for somebody who makes a backup.
    package mutating func fetch(_ fetch: Fetch, from client: ClientID, _ turn: inout Turn) {
        if fetch.item == .tree(.earlyCheckpoint) { return tree.hasten(log, now: turn.now) }
        if fetch.item == .tree(.checkpointSize) {
            signing.requestSize(id: fetch.id, from: client, &log, &turn)
            return heed(&turn)
        }
        if case .tree(.anchor(let holder, let size)) = fetch.item {
            let outcome: Fetched.Outcome = tree.keepAnchor(of: holder, at: size, &log, &turn)
            SigningWatch.send(Fetched(id: fetch.id, outcome: outcome), to: client, &turn)
            return heed(&turn)
        }
        log.answer(fetch, to: .client(client), tree: tree.report?.root, &turn)
    }

    /// An answer to a question for a piece of a file met something that has to be seen to.
    package mutating func noteFetch(_ finding: FetchJob.Finding, _ turn: inout Turn) {
        switch finding {
        case .unproven(let events) where events.lowerBound < catalogue.archive.nextSequence.value:
            integrity.suspect(events, log, &turn)
        case .unproven, .damagedTree: tree.rebuild(&turn)
        case .damaged(let name):
            guard let index = catalogue.archive.place(holding: name.firstIndex) else { break }
            let segment: SegmentDescriptor = catalogue.archive.segments[index]
            integrity.suspect(segment.firstSequence.value..<segment.nextSequence.value, log, &turn)
        default: break
        }
        log.noteFetch(finding, &turn)
        heed(&turn)
    }

    /// A read has met an entry that cannot be read.
    package mutating func readFailed(_ failed: FailedRead, _ turn: inout Turn) {
        chores.wake(.archive)
        archive.readFailed(failed, &log, &turn)
    }

    // MARK: Turns

    /// Ends the turn: proposes, applies, answers and reports.
    package mutating func endTurn(_ turn: inout Turn) {
        log.beginTurn(&turn)
        log.checkClock(&turn)
        heed(&turn)
        judgeOpenSubmits(&turn)
        log.closeBatch(&turn)
        log.sealFull(&turn)
        applyCommitted(&turn)
        archive.takeSealed(&log, &turn)
        reportDirectory(&turn)
        findUncopiedEvents(&turn)
        log.startServing(&turn)
        log.reviewClock(&turn)
        proposeSessionUses(&turn)
        runIfDue(.bookkeeping, &turn)
        heed(&turn)
        answerSubmits(&turn)
        proposeTokenReset(&turn)
        runIfDue(.administration, &turn)
        integrity.recorder.propose(&log, &turn)
        signing.proposeKey(&log, &turn)
        reviewPlacement(&turn)
        heed(&turn)
        answerQueries(&turn)
        signing.advance(log, &turn)
        tree.hasSigner = signing.hasSigner(log)
        oldestEvent.advance(log, &turn)
        runIfDue(.archive, &turn)
        runIfDue(.compactionLead, &turn)
        archive.sendFetches(log, &turn)
        if !archive.isSwapping {
            tree.grow(log, &turn)
            tree.proposeCheckpoint(&log, &turn)
        }
        heed(&turn)
        sendProbes(&turn)
        reportStatus(&turn)
        log.endTurn()
    }

    /// Applies what is committed, as many entries as one turn has time for.
    private mutating func applyCommitted(_ turn: inout Turn) {
        log.beginLookups()
        var count = 0
        while count < log.settings.entriesPerTurn, let kind = log.applyNext(&turn) {
            if kind != .events, !PlantedBug.entryWakesNobody.isPlanted { chores.wakeAll() }
            if log.ledger.hasAlerts { chores.wake(.bookkeeping) }
            // Check after every entry: several compactions may be applied in one turn.
            archive.compacting.follow(log.ledger.retention, archive: log.catalogue.archive)
            count += 1
        }
        if log.ledger.applied < log.consensus.commitIndex, count == log.settings.entriesPerTurn {
            turn.wantsTurn = true
        }
        noteOwnCommit(now: turn.now)
        freshness.applied(log.ledger.applied)
        log.settleMembers()
    }

    /// Tells those who wait what the log went through.
    mutating func heed(_ turn: inout Turn) {
        for signal in log.takeSignals() {
            switch signal {
            case .stoppedLeading: stopLeading(&turn)
            case .confirmed(let read):
                reads.confirm(read.ticket, at: read.index)
                administration.confirm(read.ticket)
                signing.confirm(read.ticket)
                sendLeaseGrants(read.ticket, &turn)
                for place in submits.indices where submits[place].ticket == read.ticket {
                    submits[place].ticket = nil
                }
            case .notConfirmed(let ticket):
                failQueries(ticket, &turn)
                signing.fail(ticket, &turn)
                leases.confirming[ticket] = nil
            case .needsInstall(let hint):
                chores.wake(.archive)
                guard turn.now >= archive.refusedUntil, archive.takeOver(hint, log) else { break }
                turn.notices.append(.needsInstall(hint))
            case .notHandedOver(let node): administration.notHandedOver(to: node, log, &turn)
            }
        }
    }

    /// Fails the pending requests after leadership is lost. Entries already proposed may still be
    /// committed.
    private mutating func stopLeading(_ turn: inout Turn) {
        for submit in submits {
            let isUnknown = submit.proposed && !PlantedBug.unknownToldAsNone.isPlanted
            note(submit.client, submit.batch)
            refuse(batch: submit.batch, isUnknown ? .unknown : .none, submit.client, &turn)
        }
        submits.removeAll()
        refuseOpenSubmits(&turn)
        administration.stopLeading(&turn)
        sessionUses.removeAll()
        mailing = PendingMail()
        leases = LeaseKeeper()
        chores.wakeAll()
    }
}

extension Replica {
    // Read-only accessors for the driver and tests.

    package var identity: DiskIdentity { log.identity }
    package var settings: ReplicaSettings { log.settings }
    package var consensus: Consensus { _read { yield log.consensus } }
    package var ledger: Ledger { _read { yield log.ledger } }
    package var catalogue: Catalogue { _read { yield log.catalogue } }
    package var serves: Bool { log.serves }
    /// The rules version in force at the last applied entry.
    package var rules: LogRules { log.ledger.rules.version }

    /// The members of the newest entry in the log, committed or not.
    package var memberRows: [Membership.Row] { log.memberRows }
    /// Rises whenever `memberRows`, or what is committed of them, changes.
    package var membersVersion: UInt64 { log.changes.version }
    /// The members, and where the log says that they are reached.
    package var members: [Member] {
        log.memberRows.map { Member(id: $0.id, address: $0.address) }
    }

    /// Whether a compaction's outputs must be fetched from a peer.
    package var lacksCompaction: Bool { archive.lacksCompaction(log) }
    /// Files of a takeover may be there that is not gone on with: they go once an entry was taken.
    package var mayHoldFetched: Bool { archive.mayHoldFetched }
}
