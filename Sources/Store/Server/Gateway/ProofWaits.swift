import ClusterClient
import Gateway
import HTTPWire
import Linux
import PeerWire
import Records

// Hands `ProofWait` and `CosignatureWait` their inputs.

/// A proof that waits for cosignatures, and the request that it is for.
struct HeldProof {
    let exchange: ExchangeID
    var wait: CosignatureWait
}

extension GatewayServer {
    /// Lets the request wait for the proof of that event, if its client prefers that. True if it waits.
    func awaitsProof(
        of sequence: Sequence, for purpose: @autoclosure () -> ProofWait.Purpose,
        _ connection: ClientConnection, now: Instant
    ) -> Bool {
        guard let seconds = PreferredWait.seconds(connection.http.head, connection.http.bytes.span),
            seconds > 0, !isStopping
        else { return false }
        let wait = ProofWait(
            for: sequence, purpose: purpose(),
            deadline: now.advanced(byNanoseconds: seconds * 1_000_000_000),
            requestID: connection.requestID)
        begin(.proof(Box(wait)), connection)
        tickProofWait(connection, now: now)
        return true
    }

    /// Does nothing for other requests.
    func tickProofWait(_ connection: ClientConnection, now: Instant) {
        guard case .proof(let wait) = connection.exchange else { return }
        let signedSize: UInt64 = cluster.nodes.reduce(0) { max($0, $1.status?.checkpointSize ?? 0) }
        if signedSize <= wait.value.sequence.value { cluster.requestCheckpoint(now: now) }
        advanceProofWait(
            .tick(signedSize: signedSize, isStopping: isStopping), connection, now: now)
    }

    /// Does nothing for other requests.
    func advanceProofWait(_ input: ProofWait.Input, _ connection: ClientConnection, now: Instant) {
        guard case .proof(let wait) = connection.exchange else { return }
        perform(on: connection, now: now) {
            wait.value.step(input, now: now, core.state, into: &$0)
        }
    }

    // MARK: Cosignatures

    /// Takes a node's reply to `item`, which ends with a checkpoint. False if it is an error that is to
    /// be delivered as it is.
    func holdForCosignatures(
        _ reply: Fetched?, of item: FetchItem, _ connection: ClientConnection, now: Instant
    ) -> Bool {
        let proof: [UInt8]? = reply?.outcome == .found ? reply?.bytes : nil
        if advanceHeldProof(.fetched(proof), of: connection, now: now) { return true }
        guard proof != nil else { return false }
        advanceProofWait(.proofHeld, connection, now: now)
        step(CosignatureWait(for: item, now: now), .fetched(proof), connection, now: now)
        return true
    }

    /// False if no proof is held for the connection's request.
    @discardableResult
    func advanceHeldProof(
        _ input: CosignatureWait.Input, of connection: ClientConnection, now: Instant
    ) -> Bool {
        guard let index = heldProofs.firstIndex(where: { $0.exchange == connection.exchangeID })
        else { return false }
        step(heldProofs.remove(at: index).wait, input, connection, now: now)
        return true
    }

    func tickHeldProofs(now: Instant) {
        let all: [HeldProof] = heldProofs
        heldProofs = []
        for held in all {
            guard let connection = connection(held.exchange) else { continue }
            step(held.wait, .tick, connection, now: now)
        }
    }

    /// `wait` is not in `heldProofs`, and is put there unless it is over.
    private func step(
        _ wait: CosignatureWait, _ input: CosignatureWait.Input, _ connection: ClientConnection,
        now: Instant
    ) {
        var wait: CosignatureWait = wait
        let cosignatures: Cosignatures = loops.cosignatures.withLock { $0 }
        perform(on: connection, now: now) { actions in
            wait.step(input, now: now, isStopping: isStopping, cosignatures, into: &actions)
        }
        if !wait.isOver {
            heldProofs.append(HeldProof(exchange: connection.exchangeID, wait: wait))
        }
    }
}
