import ClusterClient
import Gateway
import Ledger
import Linux
import PeerWire
import Records

// Carries the questions of a `PeriodPlan` to the cluster, until it knows what to replay.

extension GatewayServer {
    /// Asks what the export has to know next.
    func ask(for period: PeriodPlan, _ connection: ClientConnection, now: Instant) {
        let rules: LogRules? = cluster.nodes.compactMap { $0.status?.rules.version }.max()
        let refusal: Refusal? = if let rules { period.refusal(under: rules) } else { nil }
        if let refusal { return breakOff(connection, refusal, hasBegun: false, now: now) }
        begin(.period(period), connection)
        if let read = period.nextRead {
            cluster.query(.linearizable, .slice(read), exchange: connection.exchangeID, now: now)
        } else {
            cluster.fetch(
                .tree(period.question), from: nil, exchange: connection.exchangeID, now: now)
        }
    }

    /// `take` hands a node's reply to the export.
    func advance(
        _ period: PeriodPlan, _ connection: ClientConnection, now: Instant,
        take: (inout PeriodPlan) throws(Refusal) -> ReplayPlan?
    ) {
        var period: PeriodPlan = period
        do throws(Refusal) {
            guard let replay = try take(&period) else {
                return ask(for: period, connection, now: now)
            }
            beginReplay(replay, connection, now: now)
        } catch {
            if error.status == .notReady, awaitsSignature(of: period, connection, now: now) {
                return
            }
            refuse(error, on: .native, connection, now: now)
        }
    }

    /// Lets the export wait for a checkpoint, once, if its client prefers that. True if it waits.
    func awaitsSignature(of period: PeriodPlan, _ connection: ClientConnection, now: Instant)
        -> Bool
    {
        !period.hasWaited
            && awaitsProof(of: period.awaited, for: .export(period), connection, now: now)
    }
}
