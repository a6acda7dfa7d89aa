import ClusterClient
import Records

/// Work that a loop does beside its requests, such as delivering to sinks. Each kind owns its
/// state.
protocol BackgroundWork: AnyObject {
    /// The owner of the exchanges whose replies go to this work.
    var owner: ExchangeID.Owner? { get }
    /// Whether something is on its way to somebody. A loop that is told to stop waits for that.
    var isDelivering: Bool { get }

    /// When `advance` has something to do although nothing arrives.
    func deadline(_ loop: GatewayServer, now: Instant) -> Instant?
    /// Until when `advance` may be skipped, unless the `WorkSchedule` is woken; zero while work is
    /// under way.
    func idleUntil(_ loop: GatewayServer) -> Instant
    /// Does what is due.
    func advance(_ loop: GatewayServer, now: Instant)
    /// Called four times a second.
    func sweep(_ loop: GatewayServer, now: Instant)
    func take(_ result: ClusterResult, _ loop: GatewayServer, now: Instant)
    /// The loop was told to stop, so nothing new begins.
    func close()
    /// The loop ends.
    func stop(_ loop: GatewayServer, now: Instant)
}

extension BackgroundWork {
    var owner: ExchangeID.Owner? { nil }
    var isDelivering: Bool { false }

    func deadline(_ loop: GatewayServer, now: Instant) -> Instant? { nil }
    func idleUntil(_ loop: GatewayServer) -> Instant { .never }
    func advance(_ loop: GatewayServer, now: Instant) {}
    func sweep(_ loop: GatewayServer, now: Instant) {}
    func take(_ result: ClusterResult, _ loop: GatewayServer, now: Instant) {}
    func close() {}
    func stop(_ loop: GatewayServer, now: Instant) {}
}
