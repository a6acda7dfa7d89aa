/// A client of one Daybook cluster, which posts and reads audit events.
///
/// ```swift
/// let daybook = try Client()
/// try await daybook.post(Event(script: "Import orders", file: "Orders.fmp12"))
/// ```
///
/// Make one and share it between tasks: it keeps its connections, and knows which host works.
/// Requests that fail are repeated at all hosts, and never have a second effect.
/// Methods throw ``DaybookError``, or `CancellationError` when their task is cancelled.
public struct Client: Sendable {
    let gateways: Gateways
    let outbox: Outbox?
    let timeout: Duration
    let leases: Leases = .init()

    /// Creates a client. It connects with its first request.
    ///
    /// - Parameters:
    ///   - urls: The cluster's hosts, such as `https://audit1.example:7400`. The default is
    ///     `DAYBOOK_TO`, or else `http://127.0.0.1:7400`.
    ///   - token: The default is the content of `DAYBOOK_TOKEN_FILE`, or else `DAYBOOK_TOKEN`.
    ///   - ca: A PEM file with the only authorities to trust. The default is `DAYBOOK_CA`, or else
    ///     the system's authorities.
    ///   - spool: A folder in which events wait while the cluster cannot take them.
    ///   - spoolLimit: The bytes that may wait there. Beyond it, posts throw.
    ///   - timeout: How long a request is repeated after its first failure. Every host is tried.
    ///   - onError: Gets the problems that no call throws, such as a lost connection of a followed
    ///     replay. By default they are written to standard error.
    public init(
        urls: [String]? = nil, token: String? = nil, ca: String? = nil, spool: String? = nil,
        spoolLimit: Int = 1 << 30, timeout: Duration = .seconds(30),
        onError: (@Sendable (DaybookError) -> Void)? = nil
    ) throws {
        let settings = try Settings(urls: urls, token: token, ca: ca)
        gateways = try Gateways(settings, report: onError ?? { $0.writeToStandardError() })
        outbox = try spool.map { Outbox(try Spool($0, settings, byteLimit: spoolLimit)) }
        self.timeout = timeout
    }
}

extension Client: CustomStringConvertible, CustomReflectable {
    /// The client's hosts.
    public var description: String { "Client(\(gateways.urls.joined(separator: ", ")))" }

    /// A mirror without the token, which `dump` and debuggers would otherwise show.
    public var customMirror: Mirror { Mirror(self, children: ["urls": gateways.urls]) }
}
