import ClusterClient
import Diagnosis
import Gateway
import Linux
import PeerWire
import Records

/// Connects an `OverdueWatch` to the cluster. Only a gateway's first loop does so.
final class OverdueWorker: BackgroundWork {
    /// The pause between two searches.
    private static let pauseNanoseconds: UInt64 = 1_000_000_000

    private var watch: OverdueWatch = .init()
    private var nextStartAt: Instant = .zero
    private var lastExchange: UInt64 = 0

    var owner: ExchangeID.Owner? { .subscriptions }

    func sweep(_ loop: GatewayServer, now: Instant) {
        // The demo has a subscription that nobody reads, to show a reader that is behind.
        guard loop.place == 0, now >= nextStartAt, !watch.isSearching, !loop.isStopping,
            loop.configuration.installation?.isDemo != true
        else { return }
        step(.start(isHead: false), loop, now: now)
    }

    func take(_ result: ClusterResult, _ loop: GatewayServer, now: Instant) {
        guard case .slice(_, let slice) = result else { return step(.sliceFailed, loop, now: now) }
        step(.slice(slice), loop, now: now)
    }

    private func step(_ input: ReadInput, _ loop: GatewayServer, now: Instant) {
        for action in watch.step(input, loop.readerContext(now: now), loop.core.state) {
            switch action {
            case .askUntil(let limit, let consistency, let request):
                lastExchange += 1
                loop.cluster.query(
                    consistency, .slice(request), until: limit,
                    exchange: ExchangeID(lastExchange, of: .subscriptions), now: now)
            case .noteUnread(let marks): loop.core.state.noteUnread(marks)
            default: preconditionFailure("a search without a request performs \(action)")
            }
        }
        guard !watch.isSearching else { return }
        nextStartAt = now.advanced(byNanoseconds: Self.pauseNanoseconds)
        let overdue = watch.overdue
        loop.loops.overdueSubscriptions.withLock { $0 = overdue }
    }
}
