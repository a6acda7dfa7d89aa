import ClusterClient
import Gateway
import Linux
import Records

// Requests that take long are checked against the present directory: their client may have lost its
// token, session or permission, or reach fewer events, and the route may have been withdrawn.
// A `Replay` checks this itself.

/// The access that a request under way was granted.
private struct Grant {
    let access: EventAccess
    var surface: Route.Surface = .native
    /// It continues although no leader is heard.
    var isStale: Bool = false

    static func of(_ exchange: ClientConnection.Exchange) -> Grant? {
        switch exchange {
        case .none, .directory, .thread, .event, .command, .cluster, .proof: nil
        case .read(let read): Grant(access: read.access, surface: read.surface, isStale: read.stale)
        case .reader(let read): read.grant.map { Grant(access: $0, surface: read.surface) }
        case .bulk(let bulk):
            // Without a leader no event is recorded, and each line says so.
            Grant(access: bulk.reading.access, isStale: true)
        }
    }
}

extension GatewayServer {
    /// Whether the directory is too old because this process stood still. Requests and responses
    /// then wait for a new status, instead of being checked against it or refused.
    func awaitsNewStatus(now: Instant) -> Bool {
        now.nanoseconds(since: core.state.heardAt) > GatewayState.silenceNanoseconds
            && standstill.isRecent(now: now)
    }

    /// Rechecks the credential for a response that holds no events, such as a piece of a backup.
    /// False if it was refused because its credential is no longer valid.
    func revalidateCredential(_ connection: ClientConnection, now: Instant) -> Bool {
        guard let id = connection.credentialID else { return true }
        do throws(Refusal) {
            try Authorization.requireValid(id, isStale: false, at: moment(now), core.state)
            return true
        } catch {
            breakOff(connection, error, hasBegun: false, now: now)
            return false
        }
    }

    /// False if the request was ended, or was planned again because its reach has changed.
    func reauthorize(_ connection: ClientConnection, now: Instant) -> Bool {
        guard let grant = Grant.of(connection.exchange) else { return true }
        do throws(Refusal) {
            let reach: EventReach = try grant.access.renewedReach(
                isStale: grant.isStale || standstill.isRecent(now: now), at: moment(now), core.state
            )
            guard reach != grant.access.reach else { return true }
            // Pending reads used the old reach. Nothing was sent yet, so start the request again.
            cluster.abandon(connection.exchangeID)
            admit(connection, isOversized: false, now: now)
        } catch {
            breakOff(connection, error, on: grant.surface, hasBegun: false, now: now)
        }
        return false
    }
}
