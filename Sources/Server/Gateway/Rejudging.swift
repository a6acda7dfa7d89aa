import ClusterClient
import Gateway
import HTTPWire
import Linux
import PeerWire
import Records

// Answers that take long are held against the directory of now: their reader may have lost the token, the session or a
// permission, or reach fewer events than before, and an administrator may have withdrawn the route.

extension ClientConnection.Exchange {
    /// What an answer that is on its way was admitted by.
    fileprivate struct Admitted {
        let access: EventAccess
        var surface = Route.Surface.native
        /// It goes on by what was heard last of a leader.
        var isStale = false
        var hasBegun = false
    }

    fileprivate var admitted: Admitted? {
        switch self {
        case .none, .directory, .thread, .event, .command, .cluster, .period, .position, .proof: nil
        case .quotes(let search): Admitted(access: search.access)
        case .read(let read):
            Admitted(access: read.access, surface: read.surface, isStale: read.stale)
        case .index(let scan): Admitted(access: scan.access, surface: scan.surface)
        case .bulk(let bulk):
            // Without a leader no event is recorded, and each line says so.
            Admitted(access: bulk.reading.access, isStale: true, hasBegun: bulk.hasBegun)
        case .replay(let replay):
            Admitted(access: replay.access, isStale: replay.stale, hasBegun: replay.hasBegun)
        }
    }
}

extension GatewayServer {
    /// Whether the directory is too old because this process stood still. Requests and responses
    /// then wait for a new status, instead of being judged by it or refused.
    func awaitsNewStatus(now: Instant) -> Bool {
        now.nanoseconds(since: core.heardAt) > GatewayCore.silenceNanoseconds
            && standstill.isRecent(now: now)
    }

    /// For a response that holds no events, such as a piece of a backup. False if it was refused
    /// because its credential is no longer valid.
    func judgeCredentialAgain(_ connection: ClientConnection, now: Instant) -> Bool {
        guard let id = connection.credentialID else { return true }
        do throws(Refusal) {
            try core.judgeStanding(of: id, isStale: false, at: moment(now))
            return true
        } catch {
            breakOff(connection, error, hasBegun: false, now: now)
            return false
        }
    }

    /// False when the connection's request was ended, or goes on with other events than before.
    func judgeAgain(_ connection: ClientConnection, now: Instant) -> Bool {
        guard let admitted = connection.exchange.admitted else { return true }
        do throws(Refusal) {
            let reach = try core.renewedReach(
                of: admitted.access, isStale: admitted.isStale || standstill.isRecent(now: now),
                at: moment(now))
            guard reach != admitted.access.reach else { return true }
            goOn(with: reach, connection, now: now)
        } catch {
            breakOff(
                connection, error, on: admitted.surface, hasBegun: admitted.hasBegun, now: now)
        }
        return false
    }

    /// What is under way was asked for by what the reader reached before: its answer is not waited for.
    private func goOn(with reach: EventReach, _ connection: ClientConnection, now: Instant) {
        cluster.abandon(connection.exchangeID)
        guard case .replay(var replay) = connection.exchange else {
            // Nothing was answered yet.
            admit(connection, isOversized: false, now: now)
            return drive(connection, now: now)
        }
        replay.access.reach = reach
        replay.isAsking = false
        begin(.replay(replay), connection)
        afterFlush(connection, now: now)
    }

    /// Ends the answer: with `refusal` while nothing was answered yet, else so that the client sees that it is
    /// not whole.
    func breakOff(
        _ connection: ClientConnection, _ refusal: Refusal, on surface: Route.Surface = .native,
        hasBegun: Bool, now: Instant
    ) {
        cluster.abandon(connection.exchangeID)
        // Under another name, by which no late answer finds it.
        begin(.none, connection)
        guard hasBegun else {
            respond(
                core.refuse(refusal, on: surface, requestID: connection.requestID),
                on: connection, now: now)
            return drive(connection, now: now)
        }
        connection.http.abortStream(now: now.nanoseconds)
        writeAccess(connection, isWhole: false, now: now)
        queue(connection)
    }
}
