import ClusterClient
import Gateway
import HTTPWire
import Linux
import Records

// The loop's periodic work, four times a second.

extension GatewayServer {
    func sweep(now: Instant) {
        nextSweep = now.advanced(byNanoseconds: Self.sweepNanoseconds)
        standstill.beat(now: now, next: nextSweep)
        listener?.resume(unidentified, token: Self.listenToken, now: now)
        if loops.areSeveral { loops.note(counters, of: place) }
        links.sweep(now: now)
        Supervisor.present.beat(log.source, now: now.nanoseconds)
        tickHeldProofs(now: now)
        standing?.sweep(self, now: now)
        for work in features.all where takesPart { work.sweep(self, now: now) }
        for slot in sweepSchedule.takeDue(now: now) {
            guard let connection = slots[slot] else { continue }
            visit(connection, now: now)
            guard !connection.isClosed else { continue }
            sweepSchedule.schedule(slot, at: nextVisit(of: connection, now: now))
        }
        flushQueued(now: now)
    }

    private func visit(_ connection: ClientConnection, now: Instant) {
        if let progress = features.tails.progress(of: connection.exchangeID) {
            advanceStream(progress, connection, now: now)
        }
        advanceStream(.tick, connection, now: now)
        guard reauthorize(connection, now: now) else { return }
        if connection.stream != nil, let id = connection.credentialID {
            core.noteUse(of: id, at: Self.wall)
        }
        if connection.probeEnd(now: now) { queue(connection) }
        tickProofWait(connection, now: now)
        if connection.isOverdue(now: now) || canGoOn(connection) { waitForTurn(connection) }
    }

    /// Idle connections and the readers that wait for a tail are left alone until their time comes, or
    /// until they are flushed. Replays that have not begun get about a thousand visits a second
    /// together: their access is checked anyway when the slice arrives. All others are visited by
    /// every sweep.
    private func nextVisit(of connection: ClientConnection, now: Instant) -> Instant? {
        guard !connection.isWaiting, connection.socket.isReady else { return .zero }
        let deadline: Instant? = connection.http.deadline().map { Instant(nanoseconds: $0) }
        if case .none = connection.exchange, connection.http.isIdle { return deadline }
        guard let stream = connection.stream else { return .zero }
        if features.tails.has(connection.exchangeID) {
            return [deadline, stream.nextTick].compactMap(\.self).min()
        }
        guard stream.awaitsFirstSlice else { return .zero }
        let pause = UInt64(cluster.queuedQueryCount) * 1_000_000
        return min(now.advanced(byNanoseconds: pause), deadline ?? .never)
    }
}
