import ClusterClient
import Gateway
import Linux
import PeerWire
import Records

/// A response that ends with a checkpoint, and waits for the cosignatures of witnesses.
struct HeldProof {
    /// After this time the response is sent with the cosignatures that it has.
    static let waitNanoseconds: UInt64 = 5_000_000_000

    let exchange: ExchangeID
    let item: FetchItem
    let deadline: Instant
    var proof: [UInt8]
    /// A witness has skipped its checkpoint, so the proof is fetched again.
    var isFetching: Bool = false
}

extension GatewayServer {
    /// Takes a node's response to `item`, which ends with a checkpoint. False if it is an error that
    /// is to be delivered as it is.
    func holdForCosignatures(
        _ response: Fetched?, of item: FetchItem, to exchange: ExchangeID, now: Instant
    ) -> Bool {
        let proof: [UInt8]? = response?.outcome == .found ? response?.bytes : nil
        var held: HeldProof
        if let index = witnesses.held.firstIndex(where: { $0.exchange == exchange }) {
            held = witnesses.held.remove(at: index)
            (held.proof, held.isFetching) = (proof ?? held.proof, false)
        } else {
            guard let proof else { return false }
            held = HeldProof(
                exchange: exchange, item: item,
                deadline: now.advanced(byNanoseconds: HeldProof.waitNanoseconds), proof: proof)
        }
        if proof != nil, progress(of: held) != .complete, !isStopping {
            witnesses.held.append(held)
        } else {
            release(held, now: now)
        }
        return true
    }

    /// Sends the responses whose cosignatures have arrived, or whose time is up.
    func releaseHeldProofs(now: Instant) {
        let all: [HeldProof] = witnesses.held
        witnesses.held = []
        for var held in all where connection(held.exchange) != nil {
            let progress: Cosignatures.Progress = progress(of: held)
            if progress == .complete || now >= held.deadline || isStopping {
                release(held, now: now)
                continue
            }
            if progress == .superseded, !held.isFetching {
                held.isFetching = true
                cluster.fetch(held.item, from: nil, exchange: held.exchange, now: now)
            }
            witnesses.held.append(held)
        }
    }

    /// Sends the response of a client that waits no longer. False if none is held for it.
    func releaseHeldProof(of exchange: ExchangeID, now: Instant) -> Bool {
        guard let index = witnesses.held.firstIndex(where: { $0.exchange == exchange }) else {
            return false
        }
        release(witnesses.held.remove(at: index), now: now)
        return true
    }

    private func progress(of held: HeldProof) -> Cosignatures.Progress {
        loops.cosignatures.withLock { $0.progress(of: held.proof) }
    }

    private func release(_ held: HeldProof, now: Instant) {
        guard let connection = connection(held.exchange) else { return }
        // Under a new id, so that the response to a repeated fetch does not find it.
        begin(connection.exchange, connection)
        let bytes: [UInt8] = loops.cosignatures.withLock { $0.added(to: held.proof) }
        deliver(Fetched(id: 0, outcome: .found, bytes: bytes), of: held.item, connection, now: now)
    }
}
