import ClusterClient
import Gateway
import HTTPWire
import Records

/// The time in which a stopping loop finishes the requests under way.
struct Drain {
    /// Requests that take longer are cut off. It leaves time for an election.
    static let limitNanoseconds: UInt64 = 3_000_000_000
    /// A new connection has this long to begin its request, because clients repeat a request only if
    /// they sent it on a reused connection.
    static let firstRequestNanoseconds: UInt64 = 250_000_000

    let deadline: Instant

    init(now: Instant) { deadline = now.advanced(byNanoseconds: Self.limitNanoseconds) }

    func isOver(_ connections: [ClientConnection?], _ cluster: ClusterClient, now: Instant) -> Bool
    {
        let mayElect = cluster.nodes.count(where: \.isOpen) * 2 > cluster.nodes.count
        guard now < deadline, cluster.leader != nil || mayElect else { return true }
        return !connections.contains { $0.map { Self.isBusy($0, now: now) } ?? false }
    }

    private static func isBusy(_ connection: ClientConnection, now: Instant) -> Bool {
        guard connection.http.isIdle, let since = connection.http.awaitsSince else {
            return connection.stream?.follows != true && !connection.http.shouldEndOutput
        }
        return !connection.isIdentified && now.nanoseconds < since + firstRequestNanoseconds
    }
}
