import Bytes
import Crypto
import Ledger
import Linux
import PeerWire
import Records
import Replica
import SegmentLog
import Transparency

/// A node that lacks something to start, before it is a member again: it asks its peers for it and
/// answers what they ask, and nothing else. Not Sendable: made and run on one thread.
final class RepairServer {
    private static let mailboxToken: UInt64 = 1

    private let directory: String
    private let log: ServerLog
    private let inbox: Mailbox<Bool>
    let handshake: Handshake
    private let connections: NodeConnections
    private var repair: any StartRepair
    /// What is damaged, in words.
    let what: String
    private(set) var outcome = RepairOutcome()
    /// The first event that was not the majority's, once that is known.
    private(set) var differedFrom: Sequence?
    private let lock: FileLock

    /// Listens. `failure`: what the start ended with; throws a NodeFailure that says so when nobody can help.
    init(_ configuration: NodeConfiguration, after failure: any Error) throws {
        directory = configuration.directory
        lock = try NodeDirectory.lock(directory)
        let shortage = try StartShortage.behind(failure, of: configuration)
        let identity = shortage.identity
        log = ServerLog(source: "node-\(identity.nodeID)")
        guard
            let address = configuration.listen ?? configuration.address(of: identity.nodeID)
                ?? shortage.members.row(identity.nodeID)?.address
        else { throw NodeDirectory.explained(failure, in: directory) }
        inbox = try Mailbox<Bool>()
        if shortage.replacesLog { try SetAsideLogs.keep(directory, log) }
        handshake = Handshake(
            role: .node, clusterID: identity.clusterID, node: identity.nodeID,
            incarnation: identity.incarnation)
        repair = shortage.repair
        what = shortage.what
        connections = try NodeConnections(
            address, by: configuration.names, configuration.security, log: log)
        connections.link(
            to: shortage.members.rows.filter { $0.id != identity.nodeID }.map {
                Member(id: $0.id, address: configuration.address(of: $0.id) ?? $0.address)
            })
        try connections.poller.register(
            inbox.wakeup.descriptor, token: Self.mailboxToken, interest: .read)
        log.write(.warning, "\(what) is damaged: asks its peers for it", shortage.fields)
        Supervisor.present.report("\(what) is damaged: asks its peers for it")
    }

    /// Something that ends the loop from another thread.
    var stopper: @Sendable () -> Void {
        let inbox = inbox
        return { inbox.put(true) }
    }

    /// Runs turns until nothing is lacking or it is stopped.
    func run() throws -> NodeServer.Ending {
        var ready: [Readiness] = []
        var messages: [Bool] = []
        while true {
            let deadline = min(repair.deadline, connections.deadline)
            let timeout = deadline.nanoseconds(since: NodeServer.now)
            try connections.poller.wait(timeoutNanoseconds: timeout, into: &ready)
            let now = NodeServer.now
            Supervisor.present.beat(NodeServer.loopName, now: now.nanoseconds)
            for event in ready { connections.take(event, for: self, now: now) }
            inbox.take(into: &messages)
            if !messages.isEmpty { return .stopped }
            connections.advance(for: self, now: now)
            repair.endTurn(now: now, into: &outcome)
            if try carryOut(now: now) { return .reopen }
        }
    }

    /// True when the node has to open its files again.
    private func carryOut(now: Instant) throws -> Bool {
        for frames in outcome.frames {
            connections.send(frames.bytes, to: frames.destination, for: self, now: now)
        }
        connections.flush(for: self, now: now)
        for notice in outcome.notices { write(notice) }
        if let failure = outcome.failure {
            throw NodeDirectory.failure(failure, in: directory)
        }
        defer { outcome.clear() }
        if outcome.needsSetAside {
            try SetAsideLogs.keep(directory, log)
            try CommitMark.remove(from: DirectoryFiles(path: directory))
            return true
        }
        if outcome.isMended {
            log.write(
                .info, "\(what) is whole again",
                [
                    ("entries_fetched", "\(outcome.fetchedCount)"),
                    ("chunks_fetched", "\(outcome.fetchedChunkCount)"),
                ])
        }
        return outcome.isMended
    }

    private func write(_ event: RepairNotice) {
        switch event {
        case .lacking(let index, let tail):
            log.write(
                .warning, "no peer gave an entry, and it may have been acknowledged; asks on",
                [("entry", "\(index)")] + StartShortage.fields(of: tail) + [
                    (
                        "otherwise",
                        "if all others run: \(NodeDirectory.comeback(of: handshake.node))"
                    )
                ])
        case .discarded(let index):
            log.write(
                .warning, "drops entries that were never committed", [("from", "\(index)")])
        case .segmentLacking(let file):
            log.write(
                .warning, "no peer gave a piece of a segment; asks on",
                [
                    ("file", file),
                    (
                        "otherwise",
                        "if all others run: \(NodeDirectory.comeback(of: handshake.node))"
                    ),
                ])
        case .differs(let difference):
            differedFrom = Sequence(difference.leaf)
            log.write(
                .error, "the first event that is not the majority's",
                [
                    ("sequence", "\(difference.leaf)"),
                    ("leaf_hash_here", difference.own?.description ?? "unreadable"),
                    ("leaf_hash", difference.other.description),
                ])
        case .replaced(let alterations):
            differedFrom = alterations.listed.first?.sequence
            log.write(.error, "replaces files that are not the majority's", alterations.fields)
        case .fetchedWrong(let peer):
            log.write(.warning, "got something else than was asked for", [("peer", "\(peer)")])
        case .peerRefused(let peer, let reason):
            log.write(.warning, "refused a frame", [("peer", "\(peer)"), ("why", reason)])
        }
    }
}

extension RepairServer: NodeSpeaker {
    func hello(to peer: NodeID) -> Handshake { handshake }

    func recognizesParent(_ hello: Handshake, from address: String, now: Instant) -> Bool { false }

    func callsBack(_ knock: Knock) -> Bool {
        connections.links.contains { $0.peer == knock.sender }
    }

    func admit(_ hello: Handshake, as client: ClientID, now: Instant) -> HandshakeRefusal? {
        hello.role == .node ? nil : HandshakeRefusal(.other, "this node repairs its log")
    }

    func meet(_ welcome: Handshake) -> HandshakeRefusal? { nil }
    func refused(by peer: NodeID, _ refusal: HandshakeRefusal) {}
    func arriving(_ kind: FrameKind, from peer: NodeID) {
        if kind == .fetched { repair.receiving(from: peer, now: NodeServer.now) }
    }

    func gone(_ client: ClientID) {}

    func take(
        _ kind: FrameKind, _ payload: Range<Int>, _ bytes: Span<UInt8>, from other: Handshake,
        as client: ClientID, now: Instant
    ) {
        repair.receive(kind, payload, in: bytes, from: other, now: now, into: &outcome)
    }
}
