import ClusterClient
import Gateway
import HTTPWire
import Linux
import Records

// What the loop does by the clock, four times a second.

extension GatewayServer {
    func sweep(now: Instant) {
        nextSweep = now.advanced(byNanoseconds: Self.sweepNanoseconds)
        standstill.beat(now: now, next: nextSweep)
        listener?.resume(unidentified, token: Self.listenToken, now: now)
        if loops.areSeveral { loops.note(counters, of: place) }
        dropSilentLinks(now: now)
        reportNoNode(now: now)
        Supervisor.present.beat(log.source, now: now.nanoseconds)
        if place == 0 {
            certificateWatch.look(at: ownCertificates, now: now, wall: Self.wall, log)
        }
        tellUnknownZones()
        advanceWitnesses(now: now)
        for slot in sweepSchedule.takeDue(now: now) {
            guard let connection = slots[slot] else { continue }
            visit(connection, now: now)
            guard !connection.isClosed else { continue }
            sweepSchedule.schedule(slot, at: nextVisit(of: connection, now: now))
        }
        flushQueued(now: now)
    }

    private func visit(_ connection: ClientConnection, now: Instant) {
        for index in tails.indices {
            guard let progress = tails[index].progress(of: connection.exchangeID) else { continue }
            advanceReplay(progress, connection, now: now)
        }
        advanceReplay(.tick, connection, now: now)
        guard reauthorize(connection, now: now) else { return }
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
        switch connection.exchange {
        case .none where connection.http.isIdle: return deadline
        case .replay(let replay) where tails.contains(where: { $0.has(connection.exchangeID) }):
            return [deadline, replay.value.nextTick].compactMap { $0 }.min()
        case .replay(let replay) where replay.value.awaitsFirstSlice:
            let pause: UInt64 = UInt64(cluster.queuedQueryCount) * 1_000_000
            return min(now.advanced(byNanoseconds: pause), deadline ?? Instant(nanoseconds: .max))
        default: return .zero
        }
    }
}
