import Synchronization

/// The hosts of a cluster. Requests go to one host until it fails, and then to the next.
final class Gateways: Sendable {
    let urls: [String]
    let report: @Sendable (DaybookError) -> Void
    private let token: String
    private let transport: Transport
    private let preferred: Atomic<Int> = .init(0)

    init(_ settings: Settings, report: @escaping @Sendable (DaybookError) -> Void) throws {
        urls = settings.urls
        token = settings.token
        transport = try Transport(authorityFile: settings.authorityFile)
        self.report = report
    }

    func send(_ request: Request, to host: Int) async throws -> Response {
        try Task.checkCancellation()
        var request = request
        request.headers["Authorization"] = "Bearer \(token)"
        request.headers["User-Agent"] = "daybook-swift"
        return try await transport.send(request, to: urls[host])
    }

    /// Sends `request` until `read` accepts a response.
    func call<Value>(
        _ request: Request, for timeout: Duration?, read: (Response) async throws -> Value
    ) async throws -> Value {
        try await retrying(for: timeout) { try await read(send(request, to: $0)) }
    }

    /// Calls `attempt` with one host after the other, and pauses after each round. It gives up
    /// `timeout` after the first failure. Without one it never gives up, and reports each failure.
    func retrying<Value>(for timeout: Duration?, _ attempt: (_ host: Int) async throws -> Value)
        async throws -> Value
    {
        var firstFailure: ContinuousClock.Instant?
        var pause = Duration.milliseconds(50)
        while true {
            var failures: [DaybookError] = []
            let first = preferred.load(ordering: .relaxed)
            for host in urls.indices.map({ (first + $0) % urls.count }) {
                do {
                    return try await attempt(host)
                } catch let error as DaybookError
                    where error.kind == .unavailable || error.kind == .untrusted
                {
                    firstFailure = firstFailure ?? .now
                    passOver(host)
                    failures.append(error.prefixed(urls[host]))
                    if timeout == nil { report(error.prefixed("retrying after \(urls[host])")) }
                }
            }
            // A request that is too large stays so. Only endless attempts wait for a proxy's limit to change.
            if timeout != nil, let error = failures.first(where: { $0.code == 413 }) { throw error }
            // A server's own words say more than a failed connection does.
            let curable = failures.filter { $0.kind == .unavailable }
            guard let error = curable.first(where: { $0.status != nil }) ?? curable.first else {
                throw failures[0]
            }
            var wait = max(pause * Double.random(in: 0.5...1), error.retryAfter ?? .zero)
            if let timeout { wait = min(wait, timeout - (.now - (firstFailure ?? .now))) }
            guard wait > .zero else { throw error }
            try await Task.sleep(for: wait)
            pause = min(pause * 2, .seconds(2))
        }
    }

    /// Makes the next request begin at the host after this one.
    func passOver(_ host: Int) { preferred.store((host + 1) % urls.count, ordering: .relaxed) }

    /// Tells the error handler why a read may lack events, unless `reported` shows that it knows.
    func report(mayLack reasons: [String], in read: String, reported: inout Set<String>) {
        let new = reasons.filter { reported.insert($0).inserted }
        guard !new.isEmpty else { return }
        let causes = new.joined(separator: " or ")
        report(DaybookError(.mayLack(new), "\(read) may lack revisions that were \(causes)"))
    }
}
