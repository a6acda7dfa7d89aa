import ClusterClient
import Gateway
import HTTPWire
import PeerWire
import Records

/// A request that waits until a checkpoint has its event.
struct ProofExchange {
    enum Purpose {
        case proof
        /// What a post is answered with, proven or not.
        case post(Receipt, EventAdmission, isMailLate: Bool)
        /// The event is the last one of its period.
        case export(PeriodAdmission)
    }

    let sequence: Sequence
    let deadline: Instant
    let purpose: Purpose
    var isAsking = false
}

extension GatewayServer {
    /// Whether the client prefers to wait for the proof of that event; then it does from now on.
    func awaitsProof(
        of sequence: Sequence, for purpose: @autoclosure () -> ProofExchange.Purpose,
        _ connection: ClientConnection, now: Instant
    ) -> Bool {
        guard let seconds = PreferredWait.seconds(connection.http.head, connection.http.bytes.span),
            seconds > 0, !isStopping
        else { return false }
        let deadline = now.advanced(byNanoseconds: seconds * 1_000_000_000)
        begin(
            .proof(ProofExchange(sequence: sequence, deadline: deadline, purpose: purpose())),
            connection)
        advanceProof(connection, now: now)
        return true
    }

    /// Asks for the proof once a node has the checkpoint, and answers without it when the time is over.
    func advanceProof(_ connection: ClientConnection, now: Instant) {
        guard case .proof(var waiting) = connection.exchange else { return }
        guard now < waiting.deadline, !isStopping else {
            if releaseHeldProof(of: connection.exchangeID, now: now) { return }
            guard case .proof = waiting.purpose else {
                return finish(waiting, Fetched(id: 0, outcome: .absent), connection, now: now)
            }
            // Only the cluster knows whether the event is unsigned, or its proof unavailable.
            begin(.cluster, connection)
            return cluster.fetch(
                .tree(.inclusion(waiting.sequence)), from: nil, exchange: connection.exchangeID,
                now: now)
        }
        guard !waiting.isAsking,
            cluster.nodes.contains(where: {
                $0.status?.checkpointSize ?? 0 > waiting.sequence.value
            })
        else { return }
        waiting.isAsking = true
        connection.exchange = .proof(waiting)
        cluster.fetch(
            .tree(.inclusion(waiting.sequence)), from: nil, exchange: connection.exchangeID,
            now: now)
    }

    /// A node's answer. Without a proof the next sweep asks again.
    func take(
        _ found: Fetched?, for waiting: ProofExchange, _ connection: ClientConnection, now: Instant
    ) {
        if let found, found.outcome == .found {
            return finish(waiting, found, connection, now: now)
        }
        var waiting = waiting
        waiting.isAsking = false
        connection.exchange = .proof(waiting)
    }

    private func finish(
        _ waiting: ProofExchange, _ found: Fetched, _ connection: ClientConnection, now: Instant
    ) {
        // Under another name, by which no late answer finds it.
        begin(.none, connection)
        switch waiting.purpose {
        case .export(var period):
            period.hasWaited = true
            return ask(for: period, connection, now: now)
        case .post(let receipt, let event, let isMailLate):
            respond(
                to: receipt, of: event, isMailLate: isMailLate,
                proof: found.outcome == .found ? found.bytes : nil, on: connection, now: now)
        case .proof:
            let item = FetchItem.tree(.inclusion(waiting.sequence))
            respond(
                core.answer(found, to: item, requestID: connection.requestID), on: connection,
                now: now)
        }
        drive(connection, now: now)
    }
}
