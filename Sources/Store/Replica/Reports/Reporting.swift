import Consensus
import Ledger
import Maintenance
package import PeerWire
import Reading
package import Records
import SegmentLog
import Transparency

// Sends the node's status and the directory to gateways.

/// A gateway or tool that hears the directory and the status.
struct ConnectedClient {
    let id: ClientID
    let version: PeerVersion
}

extension Replica {
    func isConnected(_ client: ClientID) -> Bool { clients.contains { $0.id == client } }

    /// Gateways and tools here that do not know the newest rules.
    var olderClients: UInt32 {
        UInt32(clients.count { $0.version < LogRules.newest.spoken })
    }

    /// A gateway or tool has connected: it hears the directory and the status at once.
    package mutating func clientConnected(
        _ client: ClientID, speaking version: PeerVersion = .newest, _ turn: inout Turn
    ) {
        clients.append(ConnectedClient(id: client, version: version))
        sendDirectory(to: client, &turn)
        send(status(now: turn.now), to: client, &turn)
    }

    /// The connection is gone; nothing more is sent to it.
    package mutating func clientGone(_ client: ClientID) {
        clients.removeAll { $0.id == client }
        administration.forget(client)
        log.placement.gateways.forget(client)
        reads.forget(client)
        signing.forget(client)
        openSubmits.removeAll { $0.client == client }
        refusals.forget(client)
        unjudged.forget(client)
    }

    /// Tells clients of each change of the directory, in front of the answer to who asked for it;
    /// all of it where the state was taken over from a peer.
    mutating func reportDirectory(_ turn: inout Turn) {
        let changes = log.ledger.takeChanges()
        let version = log.ledger.directory.version
        guard version != sentDirectoryVersion else { return }
        let follows = changes.first?.version == sentDirectoryVersion + 1
        sentDirectoryVersion = version
        for client in clients {
            guard follows else {
                sendDirectory(to: client.id, &turn)
                continue
            }
            turn.send(to: .client(client.id)) { bytes in
                for change in changes {
                    Frame.append(.directoryChange, to: &bytes) { change.append(to: &$0) }
                }
            }
        }
    }

    /// Tells clients of the status when it is due.
    mutating func reportStatus(_ turn: inout Turn) {
        guard turn.now >= statusDeadline || turn.hasNews else { return }
        statusDeadline = turn.now.advanced(byNanoseconds: log.settings.statusNanoseconds)
        guard !clients.isEmpty else { return }
        let status = status(now: turn.now)
        for client in clients { send(status, to: client.id, &turn) }
    }

    /// This node's current status.
    package func status(now: Instant) -> NodeStatus {
        var status = NodeStatus(node: log.identity.nodeID)
        switch log.consensus.role {
        case .leader: status.role = .leader
        case .candidate, .preCandidate: status.role = .candidate
        case .follower:
            let isVoter = log.consensus.configuration.hasVoter(log.identity.nodeID)
            status.role = isVoter ? .follower : .learner
        }
        status.term = log.consensus.term
        status.leader = log.consensus.leader
        status.serves = log.serves
        if log.serves { status.readerCount = log.settings.readerCount }
        status.commit = log.consensus.commitIndex
        status.applied = log.ledger.applied
        status.lastIndex = log.consensus.lastPosition.index
        status.nextSequence = log.ledger.nextSequence
        status.heardMilliseconds = heardMilliseconds(now: now)
        // Gateways read from other followers while this one has given up segments.
        status.staleMilliseconds =
            log.replaced.isEmpty || log.serves ? staleMilliseconds(now: now) : .max
        status.logBytes = UInt64(clamping: log.catalogue.byteCount - log.storedSizes.savedByteCount)
        status.storage.disk = log.disks.own
        status.storage.bytesPerDay = log.disks.space?.bytesPerDay ?? 0
        status.columns = archive.columns.status(log)
        status.shortage = archive.shortage(log)
        status.space = log.disks.space?.usage
        status.storage.segments = UInt32(log.catalogue.segmentCount)
        status.storage.archivedThrough = log.catalogue.archive.lastIndex
        status.storage.care = care
        status.storage.takeover = archive.progress
        status.storage.compaction = archive.compactionStatus(log, administration.measurement)
        status.retention = RetentionStatus(
            schedule: administration.compactions.scheduled.status(log),
            oldestEvent: oldestEvent.oldest)
        status.retention?.ignoredFlags = log.ignoredFlags
        status.retention?.segmentsToRecord = log.ledger.pendingBaseline?.remainingCount ?? 0
        status.watches = log.ledger.watchUsage
        status.retention?.oldestErasure = log.ledger.retention.oldestErasure ?? .zero
        status.erasedThrough = log.ledger.retention.erased.last?.index ?? .zero
        status.membersIndex = log.ledger.membership.index
        status.members = log.memberStatuses(now: now)
        status.connectivity = peerWatch.report(log, now: now)
        status.rules = log.ledger.rules
        status.olderClients = olderClients
        status.clockDifference = clocks.difference(now: now)
        status.handovers = log.placement.policy.counts
        status.elsewhere = elsewhere
        status.certificateEnd = certificateEnd
        status.logAhead = logAhead(now: now)
        (status.host, status.uncopied) = (host, uncopied)
        if status.members.count > 1 {
            status.host.agreedTime = clocks.agreedTime(
                on: status.node, leader: status.leader, now: now)
        }
        addIntegrity(to: &status)
        status.treeSize = tree.report?.root.size ?? 0
        status.checkpointSize = log.ledger.checkpoint?.size ?? 0
        status.signing = signing.status(
            periodNanoseconds: log.settings.checkpointNanoseconds, now: now)
        if let withheld = archive.compacting.withheld,
            withheld.run == status.storage.compaction.run?.index
        {
            status.withheldDifference = withheld.difference
        }
        return status
    }

    /// The members of the log's newest entry, which may not be applied, and that entry's index.
    package var newestMembers: (index: LogIndex, members: [NodeStatus.Member]) {
        let members = log.memberRows.map { row in
            var member = NodeStatus.Member(id: row.id, address: row.address, durable: .zero)
            member.role = row.role
            return member
        }
        return (log.changes.unapplied.last?.index ?? log.ledger.membership.index, members)
    }

    private func addIntegrity(to status: inout NodeStatus) {
        status.differedFrom =
            log.settings.differedFrom
            ?? integrity.recorder.repairs.map(\.first).first(where: \.kind.isOfEvents)?.sequence
        status.alteration = integrity.alteration
        status.contradictsLeader = divergentLeader != nil
        status.setAside = setAside.map {
            $0.status(newestErasure: log.ledger.retention.erased.last)
        }
    }

    /// Microseconds that the newest entry's time is ahead of this node's clock. Times only rise: when the
    /// clock of a leader was ahead, events get a time in the future until the clocks are there.
    func logAhead(now: Instant) -> UInt64? {
        guard let last = log.catalogue.lastHeader else { return nil }
        let time = last.timestamp.advanced(byMicroseconds: max(last.recordCount - 1, 0))
        return clocks.lag(behind: time, now: now)
    }

    private var care: ArchiveCare {
        var care = ArchiveCare()
        care.scrubbedBytes = archive.scrub.bytes
        care.scrubPasses = archive.scrub.passes
        care.lastScrub = archive.scrub.lastPass
        care.repairedChunks = log.settings.repairedChunks + archive.repairedChunks
        care.repairedEntries = log.settings.repairedEntries
        let archived = (archive.repairs + archive.unreadable).map { $0.firstIndex...$0.lastIndex }
        care.damaged = (archived + log.damagedTail).sorted { $0.lowerBound < $1.lowerBound }
        return care
    }

    /// In as many frames as it needs.
    private func sendDirectory(to client: ClientID, _ turn: inout Turn) {
        let directory = log.ledger.directory.whole
        turn.send(to: .client(client)) { DirectoryFrames.append(directory, to: &$0) }
    }

    func send(_ status: NodeStatus, to client: ClientID, _ turn: inout Turn) {
        turn.send(to: .client(client)) { bytes in
            Frame.append(.status, to: &bytes) { status.append(to: &$0) }
        }
    }
}
