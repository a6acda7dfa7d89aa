import ClusterClient
import Gateway
import HTTPWire
import Linux
import PeerWire
import Records

// Hands a connection's `Replay` its inputs.

extension GatewayServer {
    func beginReplay(_ plan: ReplayPlan, _ connection: ClientConnection, now: Instant) {
        begin(.replay(Box(Replay(plan, cluster: clusterName, now: now))), connection)
        step(.start(isHead: connection.http.head.method == .head), connection, now: now)
    }

    /// Does nothing for other requests.
    func advanceReplay(_ input: Replay.Input, _ connection: ClientConnection, now: Instant) {
        step(input, connection, now: now)
        offerRoom(connection, now: now)
    }

    func deliver(_ slice: Slice, toReplayOf connection: ClientConnection, now: Instant) {
        if connection.http.pendingOutput == 0 {
            step(.sliceWhileDrained(slice), connection, now: now)
        } else {
            step(.slice(slice), connection, now: now)
        }
        if !hasHeldRows(connection) { offerRoom(connection, now: now) }
        // Also if nothing was written: `flushQueued` continues the replay, and counts what it holds.
        queue(connection)
    }

    /// Lets a replay write the rows that it held back until its next request was sent.
    func writeHeldRows(_ connection: ClientConnection, now: Instant) {
        if hasHeldRows(connection) { step(.querySent, connection, now: now) }
    }

    private func hasHeldRows(_ connection: ClientConnection) -> Bool {
        guard case .replay(let replay) = connection.exchange else { return false }
        return replay.value.awaitsQuerySent
    }

    /// Tells a replay if its connection has room for another slice. True if it has asked for one.
    @discardableResult
    func offerRoom(_ connection: ClientConnection, now: Instant) -> Bool {
        connection.http.pendingOutput < GatewayLimits.replayOutputBytes
            && step(.outputDrained, connection, now: now)
    }

    func replayContext(now: Instant) -> Replay.Context {
        Replay.Context(
            time: moment(now), wasPaused: standstill.isRecent(now: now),
            leaderEnd: leaderStatus?.nextSequence)
    }

    /// True if the input led to an action.
    @discardableResult
    private func step(_ input: Replay.Input, _ connection: ClientConnection, now: Instant) -> Bool {
        guard case .replay(let replay) = connection.exchange else { return false }
        let context: Replay.Context = replayContext(now: now)
        var hasActed: Bool = false
        perform(on: connection, now: now) { actions in
            replay.value.step(input, context, core.state, into: &actions)
            hasActed = !actions.isEmpty
        }
        return hasActed
    }
}
