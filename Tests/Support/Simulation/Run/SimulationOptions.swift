import Bytes
package import Columns
import Consensus
import Records

/// What one seed runs. All of it follows from the seed, except a planted bug.
package struct SimulationOptions: Equatable, Sendable {
    package let seed: UInt64
    /// A mistake that is planted on purpose.
    package var bug: String?
    /// Other chances with the same options.
    var salt: UInt64 = 0

    // The cluster.
    /// Those that the genesis names.
    var founderCount = 3
    /// Founders and those that may join.
    var nodeCount = 3
    /// The operator begins no change of the members late in the safety phase.
    var operatorRests = false
    var electionTimeout: UInt64 = 300_000_000
    /// Nanoseconds between two reports of a node to gateways.
    var statusPeriod: UInt64 = 100_000_000
    var heartbeat: UInt64 = 60_000_000
    var segmentBytes = 16 * 1_024
    var maxEntriesPerAppend = 256
    var maxAppendBytes = 1 << 20
    var maxInflightBytes = 8 << 20
    var entriesPerTurn = 256
    /// Entries and bytes of one write of the log.
    var writeEntries = 8
    var writeBytes = 64 * 1_024
    /// Bytes of entries read back from disk in one turn.
    var readBytesPerTurn = 8 << 20
    /// Archived segments from which followers still get single entries.
    var heldSegments = 1_000_000

    // Who uses it.
    var gatewayCount = 2
    var clientCount = 6
    var idCount = 12
    var thinkTime: UInt64 = 30_000_000
    var requestDeadline: UInt64 = 2_000_000_000
    var notesBytes = 60
    /// Operations in a hundred that are about compactions, holds and erasures.
    var retentionPercent = 0
    /// Half of these make, change and delete users. Beside an upgrade alone (`RunChanges.releases`),
    /// so that no other seed changes.
    var hasUsers = false
    /// Gateways deliver to sinks (`RunChanges.delivery`), and read so many bytes of rows at a time.
    var hasSinks = false
    var sinkReadBytes: UInt32 = .max
    /// Nanoseconds between runs that leaders begin by themselves; nil: none.
    var compactionPeriod: UInt64?
    /// The policy of those runs.
    var scheduledOrder: CompactionOrder {
        seed.isMultiple(of: 2)
            ? CompactionOrder(policy: .latest, sealsFirst: false)
            : CompactionOrder(
                policy: expires ? .expire : .newerThan, keptMicroseconds: 8_000_000,
                sealsFirst: false)
    }
    /// Two seeds in five also expire events. Sinks are not checked with that.
    var expires: Bool { seed % 5 < 2 && !hasSinks }
    /// Segments of one step of a compaction.
    var compactionSegments = 8
    /// How long a leader waits for a majority that made the same files.
    var compactionPatience: UInt64 = 5_000_000_000
    var compactionReport: UInt64 = 1_000_000_000
    /// Bytes of rows that one step of reading the index handles.
    var supersededBytes = 16 * 1_024 * 1_024
    /// Bytes of rows that one step of writing an index table from others handles.
    var mergeBytes = 4 * 1_024 * 1_024
    /// In how long an archive is read and verified once.
    var scrubPeriod: UInt64 = 20_000_000_000

    // What damage a run may do at the same time, at most what the promise allows.
    /// Nodes with a good copy of a segment that is damaged on one more.
    var goodCopies = 1
    var lastFault: LastFault?
    /// In the end an archived event of one node is forged (`ForgeryCheck`).
    var forges = false

    // What goes wrong.
    var safetyTime: UInt64 = 12_000_000_000
    var network = SimulatedNetwork.Manners()
    /// The lines between the nodes' sites; nil on a local network.
    var line: SimulatedLine.Quality?
    /// What the cluster is put through after it has recovered.
    var situations: [AvailabilityCheck.Situation] = []
    var diskDelay: ClosedRange<UInt64> = 100_000...2_000_000
    /// Nanoseconds between two faults, on average.
    var faultInterval: UInt64 = 600_000_000
    var faults: [Fault] = []
    var restartDelay: ClosedRange<UInt64> = 1_000_000...800_000_000
    var crashesVoters = false
    var adversary = false

    enum Fault: String, CaseIterable, Sendable {
        case crash, blackout, isolate, split, oneWay, partial, clog, heal, diskStall, diskError
        case diskFull, clockJump, gatewayCrash, crashInRecovery
        /// No fault, but something that may be asked at any moment.
        case transfer
        /// Bits of the end of a stopped node's log are flipped; of one node at a time.
        case rot
        /// An archived segment is damaged; a file that can be made again, or one of two copies, is.
        case archiveRot, asideRot
        /// A disk has little room for a while.
        case room
        /// No fault: an operator adds, promotes and removes members; then how many it wants.
        case members
        /// The disk of a member is empty: the operator removes it, and adds it with a new one.
        case wipe
        /// No fault: nodes of the release before are upgraded and go back, until somebody finishes. Only
        /// where it is asked for (`RunChanges.releases`).
        case upgrade

        /// Drawn behind all others, so that what seeds were before there were these they still are.
        var isLate: Bool {
            [.transfer, .rot, .archiveRot, .asideRot, .room, .members, .wipe, .upgrade]
                .contains(self)
        }
    }

    /// How the disk of one node ends when all promises were checked, and they are checked again.
    enum LastFault: String, Sendable {
        case rollback, wipe
    }

    /// `changes`: what is left out of that.
    package init(seed: UInt64, bug: String? = nil, changes: RunChanges = RunChanges()) {
        self.seed = seed
        self.bug = bug
        var random = RandomSource(seed: seed &* 0x9e37_79b9_7f4a_7c15 ^ 0x6461_7962_6f6f_6b21)
        drawCluster(&random)
        drawLoad(&random)
        drawFaults(&random)
        drawSteps(&random)
        drawSituations(&random)
        // Drawn last and run last, so that all before it stays what it was.
        forges = lastFault == nil && line == nil && random.chance(60)
        change(changes)
    }

    private mutating func drawCluster(_ random: inout RandomSource) {
        founderCount = random.pick([1, 2, 3, 3, 3, 3, 3, 3, 5, 5, 7])
        nodeCount = founderCount
        electionTimeout = random.pick([150, 300, 300, 500, 1_000]) * 1_000_000
        heartbeat = electionTimeout / random.pick([4, 5, 8])
        segmentBytes = random.pick([4, 8, 16, 64]) * 1_024
        maxEntriesPerAppend = random.pick([1, 1, 2, 16, 256])
        maxAppendBytes = random.pick([256, 4_096, 1 << 20])
        maxInflightBytes = random.pick([1, 2_000, 8 << 20, 8 << 20])
        entriesPerTurn = random.pick([1, 4, 256, 256])
    }

    private mutating func drawLoad(_ random: inout RandomSource) {
        gatewayCount = random.number(in: 1...3)
        clientCount = random.pick([1, 3, 6, 6, 12])
        idCount = random.pick([1, 4, 16, 64])
        thinkTime = random.pick([15, 40, 40, 150]) * 1_000_000
        requestDeadline = random.pick([500, 2_000, 5_000]) * 1_000_000
        notesBytes = random.pick([0, 60, 60, 600])
    }

    private mutating func drawFaults(_ random: inout RandomSource) {
        safetyTime = random.number(in: UInt64(8)...UInt64(16)) * 1_000_000_000
        if random.chance(50) { network.dropPercent = random.pick([1, 5, 20]) }
        if random.chance(50) { network.duplicatePercent = random.pick([1, 10, 30]) }
        if random.chance(50) {
            network.latePercent = random.pick([1, 10, 30])
            network.longDelay = random.pick([10, 100, 600]) * 1_000_000
        }
        if random.chance(30) { network.delay = 1_000_000...random.pick([5_000_000, 30_000_000]) }
        if random.chance(40) { diskDelay = 500_000...random.pick([10_000_000, 60_000_000]) }
        faultInterval = random.pick([150, 400, 800, 2_000]) * 1_000_000
        faults = Fault.allCases.filter { !$0.isLate && random.chance(50) }
        if random.chance(50) { restartDelay = 500_000...random.pick([5_000_000, 40_000_000]) }
        crashesVoters = nodeCount > 2 && random.chance(50)
        adversary = nodeCount == 3 && random.chance(20)
        // Last, so that what seeds were before there were transfers they still are.
        if random.chance(50) { faults.append(.transfer) }
        if random.chance(50) { faults.append(.rot) }
        heldSegments = random.pick([0, 1, 4, 1_000_000])
        drawRetention(&random)
        drawDamage(&random)
        drawMembers(&random)
        if !adversary, random.chance(16) { slowDown(by: random.pick([25, 40, 65]), &random) }
        if adversary { (maxEntriesPerAppend, maxInflightBytes) = (1, 1) }
    }

    /// How much is done at once. What ends in one step on a small log takes many, so that other work comes
    /// in between.
    private mutating func drawSteps(_ random: inout RandomSource) {
        mergeBytes = random.pick([300, 1_200, 12_000, 4 * 1_024 * 1_024])
        writeEntries = random.pick([1, 8, 512])
        writeBytes = random.pick([1, 4_096, 64 * 1_024])
        readBytesPerTurn = random.pick([1, 4_096, 8 << 20])
        // Segments of several chunks.
        if random.chance(12) { (segmentBytes, notesBytes) = (160 * 1_024, 2_000) }
    }

    private mutating func drawSituations(_ random: inout RandomSource) {
        if random.chance(20) { situations.append(.partialReach) }
        if random.chance(5) { situations.append(.wrongClock) }
        if !adversary, safetyTime <= 16_000_000_000, random.chance(8) { separateSites(&random) }
    }

    /// Slow lines, with the product's default timeouts and windows.
    private mutating func separateSites(_ random: inout RandomSource) {
        line = SimulatedLine.Quality(
            bytesPerSecond: random.pick([2, 2, 5, 20]) * 125_000,
            lossPercent: random.pick([0, 0, 1]))
        network = SimulatedNetwork.Manners()
        let defaults = ConsensusSettings()
        electionTimeout = defaults.electionTimeoutNanoseconds
        heartbeat = defaults.heartbeatNanoseconds
        maxEntriesPerAppend = defaults.maxEntriesPerAppend
        maxAppendBytes = defaults.maxAppendBytes
        maxInflightBytes = defaults.maxInflightBytes
        requestDeadline = 5_000_000_000
        (segmentBytes, heldSegments, scrubPeriod) = (640 * 1_024, 0, 8_000_000_000)
        // Compactions would change what a follower has to fetch.
        compactionPeriod = nil
        situations.append(random.pick([.slowImport, .slowCatchUp]))
    }

    /// As much happens in minutes as else in seconds, and more goes wrong: what waits for long comes
    /// to its end in between. Links are those of TCP: what unreliable ones do shows in seconds.
    private mutating func slowDown(by factor: UInt64, _ random: inout RandomSource) {
        safetyTime *= factor
        thinkTime *= factor
        faultInterval *= factor / 10
        electionTimeout = random.pick([1_000, 2_000]) * 1_000_000
        heartbeat = electionTimeout / 5
        statusPeriod = 1_000_000_000
        compactionPeriod = compactionPeriod.map { $0 * factor }
        scrubPeriod *= factor / 5
        segmentBytes = max(segmentBytes, 16 * 1_024)
        (network.dropPercent, network.duplicatePercent, network.latePercent) = (0, 0, 0)
    }

    /// Minutes on a small, quiet cluster, because leases last half a minute. Of what the seed has
    /// drawn, only the sizes of steps stay.
    mutating func drawDelivery() {
        var random = RandomSource(seed: seed ^ 0x7369_6e6b_7321)
        hasSinks = true
        sinkReadBytes = random.pick([1, 4_096, .max])
        founderCount = random.pick([1, 3, 3])
        nodeCount = founderCount
        (electionTimeout, heartbeat, statusPeriod) = (2_000_000_000, 500_000_000, 1_000_000_000)
        (segmentBytes, notesBytes, idCount) = (16 * 1_024, 0, random.pick([8, 32]))
        (gatewayCount, clientCount) = (random.number(in: 2...3), 2)
        (thinkTime, requestDeadline) = (2_000_000_000, 5_000_000_000)
        (retentionPercent, compactionPeriod) = (random.pick([4, 10, 16]), nil)
        (compactionReport, scrubPeriod) = (1_000_000_000, 600_000_000_000)
        (safetyTime, faultInterval) = (120_000_000_000, 20_000_000_000)
        faults = [.crash, .transfer, .clockJump, .diskStall, .isolate, .split, .oneWay, .partial]
        (network, line, situations) = (SimulatedNetwork.Manners(), nil, [])
        (crashesVoters, adversary, lastFault, forges) = (false, false, nil, false)
    }

    private mutating func drawRetention(_ random: inout RandomSource) {
        retentionPercent = random.pick([0, 2, 4, 10])
        if random.chance(15) { compactionPeriod = 3_000_000_000 }
        compactionSegments = random.pick([1, 2, 8])
        compactionPatience = random.pick([2, 5, 15]) * 1_000_000_000
        compactionReport = random.pick([100, 1_000]) * 1_000_000
        supersededBytes = random.pick([100, 4_096, 16 * 1_024 * 1_024])
        scrubPeriod = random.pick([2, 8, 600]) * 1_000_000_000
    }

    private mutating func drawMembers(_ random: inout RandomSource) {
        guard !adversary, random.chance(45) else { return }
        faults.append(.members)
        if random.chance(50) { faults.append(.wipe) }
        let joining = founderCount == 1 ? [1, 2, 4, 6] : [0, 1, 2, 2, 4]
        nodeCount = min(founderCount + random.pick(joining), 8)
        operatorRests = random.chance(50)
    }

    private mutating func drawDamage(_ random: inout RandomSource) {
        for fault in [Fault.archiveRot, .archiveRot, .asideRot, .room] where random.chance(35) {
            faults.append(fault)
        }
        if faults.contains(.archiveRot) { scrubPeriod = min(scrubPeriod, 8_000_000_000) }
        goodCopies = random.chance(50) ? 1 : max(1, nodeCount / 2)
        if nodeCount > 2, random.chance(30) { lastFault = random.pick([.rollback, .wipe]) }
    }

    /// A third of the seeds compress nothing.
    var uncompressedSegments: Int? { [nil, 0, 2][Int(seed % 3)] }

    /// Half of the seeds have columns. Runs with a planted bug have none, so that their stored seeds hold.
    var columns: ColumnSettings? { bug == nil && seed.isMultiple(of: 2) ? .small : nil }

    /// With several readers, clients keep several slices under way. Runs with a planted bug and the first
    /// seeds have one, so that the seeds that tests name hold.
    var readerCount: Int { bug == nil && seed > 5 ? [1, 2, 2, 8, 8][Int(seed % 5)] : 1 }

    /// In half of the seeds, damage includes sectors that fail with EIO. Runs with a planted bug and the
    /// first seeds have none, so that the seeds that tests name hold.
    var hasBadSectors: Bool { bug == nil && seed > 5 && seed % 4 < 2 }

    var endCount: Int { nodeCount + gatewayCount }

    /// One line for each setting.
    package var lines: [String] {
        [
            "seed \(seed)" + (salt > 0 ? ", salt \(salt)" : "")
                + (bug.map { ", planted bug \($0)" } ?? ""),
            "nodes \(nodeCount), founders \(founderCount), election timeout \(electionTimeout / 1_000_000) ms, heartbeat "
                + "\(heartbeat / 1_000_000) ms, segments of \(segmentBytes) bytes",
            "appends of \(maxEntriesPerAppend) entries and \(maxAppendBytes) bytes, in flight "
                + "\(maxInflightBytes) bytes, \(entriesPerTurn) entries applied in a turn, "
                + "\(heldSegments) archived segments held, "
                + (uncompressedSegments.map { "\($0)" } ?? "all") + " uncompressed"
                + (columns == nil ? "" : ", columns"),
            "steps of \(mergeBytes) bytes in merges and \(supersededBytes) in passes, writes of "
                + "\(writeEntries) entries and \(writeBytes) bytes, \(readBytesPerTurn) bytes read in a "
                + "turn",
            "gateways \(gatewayCount), clients \(clientCount), unique_ids \(idCount), pause "
                + "\(thinkTime / 1_000_000) ms, deadline \(requestDeadline / 1_000_000) ms"
                + (hasSinks ? ", sinks that read \(sinkReadBytes) bytes at most" : ""),
            "retention \(retentionPercent) % of operations, " + (hasUsers ? "users, " : "")
                + (expires ? "expiry, " : "")
                + (compactionPeriod.map { "runs every \($0 / 1_000_000_000) s, " } ?? "")
                + "\(compactionSegments) segments in a step, waits "
                + "\(compactionPatience / 1_000_000_000) s, reports every "
                + "\(compactionReport / 1_000_000) ms, scrubs in \(scrubPeriod / 1_000_000_000) s",
            "network \(network.delay.lowerBound / 1_000)...\(network.delay.upperBound / 1_000) us, "
                + "late \(network.latePercent) % by \(network.longDelay / 1_000_000) ms, dropped "
                + "\(network.dropPercent) %, twice \(network.duplicatePercent) %"
                + (line.map {
                    ", lines of \($0.bytesPerSecond / 125_000) Mbit/s with \($0.lossPercent) % loss"
                } ?? ""),
            "disk \(diskDelay.lowerBound / 1_000)...\(diskDelay.upperBound / 1_000) us, restart "
                + "after \(restartDelay.lowerBound / 1_000)..."
                + "\(restartDelay.upperBound / 1_000) us",
            "faults every \(faultInterval / 1_000_000) ms for \(safetyTime / 1_000_000_000) s: "
                + (faults.map(\.rawValue) + (crashesVoters ? ["voters"] : [])
                + (adversary ? ["figure 8"] : [])).joined(separator: " "),
            "good copies of a damaged segment \(goodCopies)\(hasBadSectors ? ", bad sectors" : "")"
                + (lastFault.map { ", in the end \($0.rawValue)" } ?? "")
                + (forges ? ", in the end a forgery" : "")
                + situations.map { ", then \($0.rawValue)" }.joined(),
        ]
    }
}

extension ColumnSettings {
    /// Several blocks in the smallest segment, and every filter counts as selective.
    package static let small: ColumnSettings = {
        var settings = ColumnSettings()
        (settings.blockRows, settings.tailBlockRows) = (7, 4)
        (settings.probedRecords, settings.selectiveRatio) = (0, 0)
        return settings
    }()
}
