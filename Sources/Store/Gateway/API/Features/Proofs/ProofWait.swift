package import PeerWire
package import Records

// Invariants:
// - the proof is fetched only once a node has signed the event, and by one fetch at a time
// - the request is finished or handed on exactly once; after that no input has any effect

/// A request with `Prefer: wait` that waits until a checkpoint has its event.
package struct ProofWait: Sendable {
    package enum Purpose: Sendable {
        /// The client asked for the proof.
        case proof
        /// The client posted the event, and gets this receipt with or without a proof.
        case post(Receipt, EventPlan, isMailLate: Bool)
        /// The request goes on with this plan, whether or not the event is signed in time.
        case resume(RequestPlan)
    }

    package enum Input: Sendable {
        /// Comes at the start and several times a second. `signedSize`: the largest checkpoint of any
        /// node.
        case tick(signedSize: UInt64, isStopping: Bool)
        /// The proof has come, and a `CosignatureWait` has it until it is `fetched`.
        case proofHeld
        /// nil if no node answered.
        case fetched(Fetched?)
    }

    private enum Phase { case awaitingCheckpoint, fetching, awaitingCosignatures, finished }

    package let sequence: Sequence
    private let purpose: Purpose
    private let deadline: Instant
    private let requestID: String
    private var phase: Phase = .awaitingCheckpoint

    package init(for sequence: Sequence, purpose: Purpose, deadline: Instant, requestID: String) {
        self.sequence = sequence
        self.purpose = purpose
        self.deadline = deadline
        self.requestID = requestID
    }

    private var item: TreeItem { .inclusion(sequence) }

    package mutating func step(
        _ input: Input, now: Instant, _ state: GatewayState, into actions: inout [ExchangeAction]
    ) {
        guard phase != .finished else { return }
        switch input {
        case .tick(_, let isStopping) where now >= deadline || isStopping:
            let isHeld: Bool = phase == .awaitingCosignatures
            actions.append(isHeld ? .releaseHeldProof : finish(with: nil, state))
        case .tick(let signedSize, _):
            guard phase == .awaitingCheckpoint, signedSize > sequence.value else { return }
            phase = .fetching
            actions.append(.fetch(.tree(item)))
        case .proofHeld: phase = .awaitingCosignatures
        case .fetched(let proof?) where proof.outcome == .found || proof.isExpired:
            actions.append(finish(with: proof, state))
        case .fetched:
            // The next tick asks again.
            phase = .awaitingCheckpoint
        }
    }

    private mutating func finish(with proof: Fetched?, _ state: GatewayState) -> ExchangeAction {
        phase = .finished
        switch purpose {
        case .proof:
            // Only the cluster knows whether the event is unsigned, or its proof unavailable.
            guard let proof else { return .forward(.tree(item)) }
            return .respond(
                ClusterResponse.response(proof, to: .tree(item), requestID: requestID, state))
        case .post(let receipt, let event, let isMailLate):
            do throws(Refusal) {
                return .respond(
                    try ReceiptResponse.response(
                        receipt, event, isMailLate: isMailLate,
                        proof: proof?.outcome == .found ? proof?.bytes : nil,
                        requestID: requestID))
            } catch {
                return .respond(state.refuse(error, on: .compatible, requestID: requestID))
            }
        case .resume(let plan): return .carryOut(plan)
        }
    }
}
