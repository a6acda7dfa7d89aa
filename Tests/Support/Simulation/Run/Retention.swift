import Bytes
import Ledger
import PeerWire
import Records
import Replica
import RevisionTables
import SegmentLog

// Operator requests while everything else goes on: compactions, legal holds, erasures.

extension Simulation {
    func drawRetention() -> History.Request {
        let isOfUsers = options.hasUsers && workload.random.chance(50)
        let change: DirectoryCommand.Change =
            isOfUsers ? .directory(workload.userChange()) : drawRetentionChange()
        return .command(
            DirectoryCommand(
                request: workload.request(), author: administrator, change: change))
    }

    private func drawRetentionChange() -> DirectoryCommand.Change {
        if options.expires, workload.random.chance(15) { return drawCaseHold() }
        switch workload.random.below(100) {
        case 0..<38: return .compact(drawOrder())
        case 38..<45: return .stopCompaction
        case 45..<60:
            let id = workload.uniqueID()
            workload.held.append(id)
            return .addHold(NamedID(uniqueID: id), reason: "simulated")
        case 60..<72:
            let known = workload.held.isEmpty ? workload.uniqueID() : workload.takeHeld()
            return .removeHold(NamedID(uniqueID: known))
        case 72..<82:
            let ids: [[UInt8]] = (0...workload.random.below(4)).map { _ in
                workload.random.chance(15)
                    ? workload.held.last ?? workload.idToErase() : workload.idToErase()
            }
            return .eraseBatch(ErasureBatch(uniqueIDs: ids, reason: "simulated"))
        default: return .erase(uniqueID: workload.idToErase(), reason: "simulated")
        }
    }

    /// Periods are short, so that most events can still be removed.
    private func drawCaseHold() -> DirectoryCommand.Change {
        let name: [UInt8] = Array(workload.random.pick(["first", "second"]).utf8)
        guard workload.random.chance(65) else { return .removeCaseHold(name: name) }
        let since: Timestamp = Timestamp(
            microseconds: Self.wallAtStart + Int64(now.nanoseconds / 1_000) - 4_000_000
        ).advanced(byMicroseconds: workload.random.below(6_000_000))
        let application = HoldScope.Application(
            slug: Array("planoorder".utf8), number: 2)
        let scripts: [String?] = [nil, nil, "simulated", "simulated", "another"]
        let scope = HoldScope(
            application: workload.random.chance(50) ? application : nil,
            scriptName: workload.random.pick(scripts).map { Array($0.utf8) },
            recordedSince: workload.random.chance(90) ? since : nil,
            recordedUntil: workload.random.chance(90)
                ? since.advanced(byMicroseconds: 1 + workload.random.below(1_500_000)) : nil)
        return .addCaseHold(CaseHold(name: name, scope: scope, reason: "simulated"))
    }

    private func drawOrder() -> CompactionOrder {
        let sealsFirst = workload.random.chance(70)
        if options.expires, workload.random.chance(60) { return drawExpiry(sealsFirst: sealsFirst) }
        guard workload.random.chance(options.hasSinks ? 50 : 25) else {
            let hasPeriod = options.hasSinks && workload.random.chance(40)
            return CompactionOrder(
                policy: .latest,
                keptMicroseconds: hasPeriod ? workload.random.below(30_000_000) : 0,
                sealsFirst: sealsFirst)
        }
        return CompactionOrder(
            policy: .newerThan, keptMicroseconds: workload.random.below(6_000_000),
            sealsFirst: sealsFirst)
    }

    private func drawExpiry(sealsFirst: Bool) -> CompactionOrder {
        let kept: UInt64 = 1 + workload.random.below(6_000_000)
        let shorter = ApplicationPeriod(
            slug: "planoorder", number: 2, microseconds: workload.random.below(kept))
        return CompactionOrder(
            policy: .expire, keptMicroseconds: kept, sealsFirst: sealsFirst,
            applications: workload.random.chance(40) ? [shorter] : [])
    }

    // MARK: The end

    /// How long compactions and erasures may take once all nodes are healed.
    var retentionPatience: UInt64 { 20_000_000_000 + options.compactionPatience * 4 }

    /// Nothing is under way, on no node, and every archive is where the log says.
    var isRetentionSettled: Bool {
        nodes.filter(isExpected).allSatisfy { node in
            guard let process = node.process else { return false }
            let replica = process.replica
            let retention = replica.ledger.retention
            let archive = replica.catalogue.archive
            return retention.run == nil && retention.open == nil && retention.newestErasure == nil
                && replica.ledger.pendingBaseline == nil
                && process.maintenance.isEmpty && process.turn.maintenance.isEmpty
                && archive.lastIndex == retention.lastSeal
                && archive.compactedThrough == retention.compactedThrough
                && replica.status(now: now).storage.compaction.isSettled
        }
    }

    /// Each node's unfinished retention work, for failure messages.
    var unsettled: String {
        nodes.map { node in
            guard let replica = node.replica else { return "node \(node.id) down" }
            let retention = replica.ledger.retention
            let archive = replica.catalogue.archive
            return "node \(node.id): run \(retention.run.map { "\($0.index)" } ?? "-"), open "
                + "\(retention.open.map { "\($0.index) \($0.isDone)" } ?? "-"), erasing "
                + "\(retention.pending.count) and \(retention.deletions.count), done "
                + "\(retention.compactedThrough), swapped "
                + "\(archive.compactedThrough), archived \(archive.lastIndex), sealed "
                + "\(retention.lastSeal), \(replica.status(now: now).storage.compaction.stage), "
                + "\(node.process?.maintenance.count ?? 0) tasks"
        }.joined(separator: "; ")
    }

    /// The schedule of a single node never jumped, and the leader names the oldest event.
    func checkSchedule(_ log: LogAudit) throws(Violation) {
        guard let period = options.compactionPeriod else { return }
        let advance = log.retention.longestScheduledAdvance
        if options.nodeCount == 1, advance > 2 * Int64(period / 1_000) {
            throw Violation("a scheduled run moved its time bound by \(advance) microseconds")
        }
        let first = log.rows.indices.first { sequence in
            !log.rows[sequence].isAdministration
                && log.retention.remains(of: log.rows[sequence], at: sequence) == .whole
        }
        let expected: RetentionStatus.OldestEvent =
            first.map { .event(Sequence(UInt64($0)), recordedAt: log.rows[$0].recordedAt) }
            ?? .noEvents
        for node in nodes where isExpected(node) {
            guard let named = node.replica?.status(now: now).retention?.oldestEvent,
                named != .unknown, named != expected
            else { continue }
            throw Violation("node \(node.id) names \(named) as the oldest event, not \(expected)")
        }
    }

    /// No file of any node holds an erased or expired unique_id, or the address of a deleted user.
    func checkSecrets(_ log: LogAudit) throws(Violation) {
        var expired: Set<[UInt8]> = log.retention.expiry.touched.subtracting(log.retention.named)
        for (sequence, row) in log.rows.enumerated()
        where log.retention.expiry.expired[sequence] == nil {
            expired.remove(row.uniqueID)
        }
        guard log.retention.hasSecrets || !expired.isEmpty else { return }
        for node in nodes where isExpected(node) {
            try checkIndex(of: node, log)
            for name in node.disk.names {
                if FetchedFiles.isName(name), node.replica?.mayHoldFetched ?? true { continue }
                guard var bytes = node.disk.contents(of: name) else { continue }
                if name.contains(".columns") { bytes = SecretCheck.sections(ofColumnFile: bytes) }
                let found = SecretCheck.check(
                    bytes, prefix: Workload.idPrefix, end: Workload.idEnd, limit: 40
                ) { log.retention.isSecret(Array($0)) || expired.contains(Array($0)) }
                guard let found else { continue }
                throw Violation(
                    "\(name) of node \(node.id) holds what was erased at offset \(found)")
            }
        }
    }

    /// No index table of the node has a row of an erased unique_id: its digest would tell whether a
    /// guessed content is right. None is left beside those in use.
    private func checkIndex(of node: SimulatedNode, _ log: LogAudit) throws(Violation) {
        guard let archive = node.replica?.catalogue.archive else { return }
        let disk = SimulatedDisk(copying: node.disk)
        do {
            let opened = try IndexTables.open(
                disk: disk, through: archive.nextSequence, seed: RevisionKey.Seed(0))
            // Damaged by the run: whoever reads the table has it made anew.
            guard opened.damaged.isEmpty else { return }
            let tables = opened.tables
            for id in log.retention.erased.keys.sorted(by: { $0.lexicographicallyPrecedes($1) }) {
                let key = RevisionKey(id.span, 0..<id.count, seed: tables.seed)
                guard let row = try tables.newest(of: key, disk: disk) else { continue }
                throw Violation(
                    "the index of node \(node.id) has a row of sequence \(row.sequence), which is erased"
                )
            }
        } catch let violation as Violation {
            throw violation
        } catch {
            throw Violation("the index of node \(node.id) cannot be read: \(error)")
        }
        guard disk.names == node.disk.names else {
            throw Violation("node \(node.id) has index tables that it does not use")
        }
    }
}
