import Bytes
import Consensus
import Ledger
import PeerWire
import Records
import SegmentLog
import Transparency

// Invariant: a size that is reported to a client is at least that of every checkpoint that any node
// had applied when the request arrived.

/// A node's view of the signing of checkpoints: who has a key, whether signing has stalled, and
/// which clients wait for the size of the newest checkpoint.
struct SigningWatch {
    /// Signing has stalled when a checkpoint is late by this many periods, or by `graceNanoseconds`.
    private static let gracePeriods: UInt64 = 15
    private static let graceNanoseconds: UInt64 = 120_000_000_000

    private struct SizeRequest {
        let id: UInt64
        let client: ClientID
        /// nil once a majority has confirmed the leader.
        var ticket: ReadTicket?
        /// The commit index when the request arrived.
        let index: LogIndex
    }

    let keyID: UInt32?
    private var peerKeyIDs: [NodeID: UInt32] = [:]
    private var requests: [SizeRequest] = []
    /// The entry in which this node last named its key.
    private var keyEntry: LogIndex = .zero
    private var signedSize: UInt64 = 0
    /// Since when there are unsigned events and no new checkpoint.
    private var waitingSince: Instant?

    init(_ signer: LogSigner?) {
        keyID = signer?.key.id.reduce(0) { $0 << 8 | UInt32($1) }
    }

    // MARK: Keys

    /// A leader names its key in the log, with a record if the log had another one.
    mutating func proposeKey(_ log: inout ReplicatedLog, _ turn: inout Turn) {
        guard log.serves else { return keyEntry = .zero }
        guard let keyID, keyID != log.ledger.signingKeyID, keyEntry <= log.ledger.applied
        else { return }
        if let old = log.ledger.signingKeyID {
            var record = FiledRecord(
                "cluster/signing_key", subject: "\(log.identity.nodeID)", writtenBy: "leader")
            record.changes = SettingChanges(
                from: [Setting("log_key_id", SigningStatus.text(ofKey: old))],
                to: [Setting("log_key_id", SigningStatus.text(ofKey: keyID))])
            log.propose(record, by: TokenID(0), &turn)
        }
        keyEntry = log.propose(.signingKey(id: keyID), &turn)
    }

    mutating func note(_ health: NodeHealth, of peer: NodeID, _ turn: inout Turn) {
        let previous: UInt32? = peerKeyIDs[peer]
        peerKeyIDs[peer] = health.keyID
        guard let theirs = health.keyID, let keyID, theirs != keyID, theirs != previous else {
            return
        }
        turn.notices.append(.logKeyDiffers(from: peer))
    }

    /// Whether any member could sign a checkpoint.
    func hasSigner(_ log: ReplicatedLog) -> Bool {
        keyID != nil || !peerKeyIDs.isEmpty && log.peers.contains { peerKeyIDs[$0] != nil }
    }

    // MARK: The newest size

    /// Confirms leadership as for a linearizable read. `advance` responds.
    mutating func requestSize(
        id: UInt64, from client: ClientID, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        guard log.serves, requests.count < log.settings.waitingQueries,
            let ticket = log.requestRead(&turn)
        else { return Self.send(Fetched(id: id, outcome: .damaged), to: client, &turn) }
        requests.append(
            SizeRequest(id: id, client: client, ticket: ticket, index: log.consensus.commitIndex))
        log.carryOut(&turn)
    }

    mutating func confirm(_ ticket: ReadTicket) {
        guard let index = requests.firstIndex(where: { $0.ticket == ticket }) else { return }
        requests[index].ticket = nil
    }

    /// Leadership was lost before it was confirmed.
    mutating func fail(_ ticket: ReadTicket, _ turn: inout Turn) {
        guard let index = requests.firstIndex(where: { $0.ticket == ticket }) else { return }
        let request: SizeRequest = requests.remove(at: index)
        Self.send(Fetched(id: request.id, outcome: .damaged), to: request.client, &turn)
    }

    mutating func forget(_ client: ClientID) { requests.removeAll { $0.client == client } }

    /// Responds to confirmed requests, and notes whether events wait for a checkpoint.
    mutating func advance(_ log: ReplicatedLog, _ turn: inout Turn) {
        let size: UInt64 = log.ledger.checkpoint?.size ?? 0
        let isWaiting: Bool = log.ledger.nextSequence.value > size
        if !isWaiting || size != signedSize { waitingSince = nil }
        if isWaiting, waitingSince == nil { waitingSince = turn.now }
        signedSize = size

        guard !requests.isEmpty else { return }
        let applied: LogIndex = log.ledger.applied
        func isDue(_ request: SizeRequest) -> Bool {
            request.ticket == nil && request.index <= applied
        }
        var bytes: [UInt8] = []
        bytes.append(littleEndian: size)
        for request in requests where isDue(request) {
            Self.send(
                Fetched(id: request.id, outcome: .found, bytes: bytes), to: request.client, &turn)
        }
        requests.removeAll(where: isDue)
    }

    static func send(_ response: Fetched, to client: ClientID, _ turn: inout Turn) {
        turn.send(to: .client(client)) { bytes in
            Frame.append(.fetched, to: &bytes) { response.append(to: &$0) }
        }
    }

    // MARK: Status

    func status(periodNanoseconds period: UInt64, now: Instant) -> SigningStatus {
        let waited: UInt64 = waitingSince.map { now.nanoseconds(since: $0) } ?? 0
        let grace: UInt64 = min(Self.gracePeriods * period, Self.graceNanoseconds)
        return SigningStatus(
            keyID: keyID, unsignedSeconds: UInt32(clamping: waited / 1_000_000_000),
            isStalled: waited > period + grace)
    }
}
