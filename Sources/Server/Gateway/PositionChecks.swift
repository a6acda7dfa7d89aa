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
            return refuse(Refusal(.notReady), on: .native, connection, now: now)
        }
        core.state.logEnd = max(core.state.logEnd, head.end)
        if let refusal = check.refusal(logEnd: core.state.logEnd) {
            return refuse(refusal, on: .native, connection, now: now)
        }
        admit(connection, isOversized: false, now: now)
    }
}
