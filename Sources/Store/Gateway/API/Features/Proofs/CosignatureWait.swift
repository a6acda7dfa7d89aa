package import PeerWire
package import Records

// Invariant: the proof is delivered exactly once, at the latest on the first tick after the deadline.

/// A proof that ends with a checkpoint, held back until the witnesses have signed that.
package struct CosignatureWait: Sendable {
    package enum Input: Sendable {
        /// The first input, with the proof; later the reply to `fetch`, nil if that has no proof.
        case fetched([UInt8]?)
        /// Comes when a witness has answered, and several times a second.
        case tick
        /// The client waits no longer.
        case release
    }

    private enum Phase { case waiting, refetching, delivered }

    /// The wait for witnesses. The proof is then delivered with the cosignatures that it has.
    static let waitNanoseconds: UInt64 = 5_000_000_000

    private let item: FetchItem
    private let deadline: Instant
    private var proof: [UInt8] = []
    private var phase: Phase = .waiting

    package init(for item: FetchItem, now: Instant) {
        self.item = item
        deadline = now.advanced(byNanoseconds: Self.waitNanoseconds)
    }

    package var isOver: Bool { phase == .delivered }

    package mutating func step(
        _ input: Input, now: Instant, isStopping: Bool, _ cosignatures: Cosignatures,
        into actions: inout [ExchangeAction]
    ) {
        guard !isOver else { return }
        switch input {
        case .fetched(let fetched?):
            (proof, phase) = (fetched, .waiting)
            guard isStopping || cosignatures.progress(of: proof) == .complete else { return }
        case .fetched(nil), .release: break
        case .tick:
            let progress: Cosignatures.Progress = cosignatures.progress(of: proof)
            if progress == .complete || now >= deadline || isStopping { break }
            // A witness has skipped this checkpoint, so a proof with a later one is needed.
            if progress == .superseded, phase == .waiting {
                phase = .refetching
                actions.append(.fetch(item))
            }
            return
        }
        phase = .delivered
        actions.append(.deliverProof(cosignatures.added(to: proof), of: item))
    }
}
