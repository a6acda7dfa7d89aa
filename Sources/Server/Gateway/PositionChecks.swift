import ClusterClient
import Gateway
import Linux
import PeerWire
import Records

// Requests that wait for the leader to say where the log ends.

extension GatewayServer {
    func begin(_ check: PositionCheck, _ connection: ClientConnection, now: Instant) {
        begin(.position(check), connection)
        cluster.query(
            .linearizable, .slice(PositionCheck.question), anywhere: false,
            exchange: connection.exchangeID, now: now)
    }

    func finish(
        _ check: PositionCheck, _ head: RowsHead, _ connection: ClientConnection, now: Instant
    ) {
        guard head.outcome == .found else {
            return failNativeRead(Refusal(.notReady), connection, now: now)
        }
        core.logEnd = max(core.logEnd, head.end)
        if let refusal = check.refusal(logEnd: core.logEnd) {
            return failNativeRead(refusal, connection, now: now)
        }
        admit(connection, isOversized: false, now: now)
        drive(connection, now: now)
    }

    func failNativeRead(_ refusal: Refusal, _ connection: ClientConnection, now: Instant) {
        respond(
            core.refuse(refusal, on: .native, requestID: connection.requestID), on: connection,
            now: now)
        drive(connection, now: now)
    }
}
