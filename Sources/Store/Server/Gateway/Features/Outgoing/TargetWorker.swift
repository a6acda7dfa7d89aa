import ClusterClient
import Crypto
import Delivery
import Gateway
import HTTPWire
import Ledger
import Linux
import Records

/// Keeps what one loop knows of targets current: its secret files, its key, and the stored secrets
/// that the key decrypts. It also sends test messages.
final class TargetWorker: BackgroundWork {
    /// How often the secrets directory is listed and the key is read, so that neither needs a restart.
    private static let refreshNanoseconds: UInt64 = 1_000_000_000

    /// How long the response to a test waits for the directory to show its outcome.
    private static let recordNanoseconds: UInt64 = 2_000_000_000

    private struct FinishedTest {
        let exchange: ExchangeID
        let status: Int?
        let outcome: TargetOutcome
        /// The target's last delivery before the outcome was reported.
        let earlier: TargetBook.Delivery?
        let deadline: Instant
    }

    /// With this loop's stored secrets.
    let delivery: SinkDelivery
    /// Names this gateway at the end of an error; empty if it is the only one.
    let origin: String
    private var rows: [TargetRow] = []
    private var finishedTests: [FinishedTest] = []
    /// The stored targets whose addresses this gateway may not reach.
    private var forbidden: [String] = []
    private var keyError: String?
    private var nextRefreshAt: Instant = .zero
    /// Whether it has yet to try to make a missing key.
    private var makesKey: Bool

    init(_ configuration: GatewayConfiguration, place: Int) {
        var own = configuration.sinks
        own.stored = Locked([:])
        delivery = own
        let name = "\(configuration.listen) on \(ThisHost.name)".cut(toBytes: 70)
        let isOnly =
            configuration.inProcessPort != nil && configuration.security.certificates.isEmpty
        origin = isOnly ? "" : " (gateway \(name))"
        makesKey = place == 0
    }

    func idleUntil(_ loop: GatewayServer) -> Instant {
        finishedTests.isEmpty ? nextRefreshAt : .zero
    }

    func advance(_ loop: GatewayServer, now: Instant) {
        guard let current = loop.core.state.directory?.targets.rows else { return }
        if now >= nextRefreshAt || current != rows { refresh(loop, now: now) }
        let tests = finishedTests
        finishedTests = []
        for test in tests { respond(to: test, loop, now: now) }
    }

    /// Responds once the list of targets has the outcome, so that the two agree.
    private func respond(to test: FinishedTest, _ loop: GatewayServer, now: Instant) {
        let last = loop.core.state.directory?.targets.lastDelivery(to: test.outcome.name)
        let isListed = last != test.earlier && last?.outcome == test.outcome
        guard isListed || now >= test.deadline else { return finishedTests.append(test) }
        guard let connection = loop.connection(test.exchange), case .thread = connection.exchange
        else { return }
        loop.respond(
            TargetResponse.tested(status: test.status, error: test.outcome.error), on: connection,
            now: now)
    }

    /// Whether there is a key now. `isNew`: `serve` may make one although targets are stored.
    func findKey(isNew: Bool, _ loop: GatewayServer, now: Instant) -> Bool {
        if isNew { makeKey(loop) }
        refresh(loop, now: now)
        return loop.core.state.targetSite.key != nil
    }

    /// Lists the secret files again, and returns whether they have changed.
    func findsOtherFiles(_ loop: GatewayServer, now: Instant) -> Bool {
        let known = loop.core.state.targetSite.files
        if delivery.secrets != nil { refresh(loop, now: now) }
        return loop.core.state.targetSite.files != known
    }

    func refresh(_ loop: GatewayServer, now: Instant) {
        guard let directory = loop.core.state.directory else { return }
        nextRefreshAt = now.advanced(byNanoseconds: Self.refreshNanoseconds)
        if makesKey, directory.secretKeyID == nil { makeKey(loop) }
        var site = loop.core.state.targetSite
        let key = readKey(loop)
        if key != site.key || directory.targets.rows != rows {
            rows = directory.targets.rows
            var secrets: [String: SinkDelivery.Stored] = [:]
            for row in rows { secrets[row.name] = .init(kind: row.kind, text: row.text(key: key)) }
            let published = secrets
            delivery.stored.withLock { $0 = published }
            forbidden = rows.filter { row in
                let secret = published[row.name]?.text.flatMap { try? SinkSecret($0, of: row.kind) }
                return secret?.url.map(delivery.reach.surelyRefuses) ?? false
            }.map(\.name)
        }
        site.key = key
        site.isOnlyGateway = origin.isEmpty
        site.heartbeat = loop.configuration.heartbeat?.name
        if let path = delivery.secrets { site.files = try? SmallFile.names(in: path) }
        let files = Set(site.files ?? [])
        let readable = Set(
            delivery.stored.withLock { $0.filter { $0.value.text != nil }.map(\.key) })
        let unreadable = rows.map(\.name).filter { !readable.contains($0) && !files.contains($0) }
        for name in unreadable where !site.unreadable.contains(name) {
            loop.log.write(
                .warning, "a target is unreadable", [("why", TargetSite.unreadableReason(name))])
        }
        site.unreadable = unreadable
        site.forbidden = forbidden.filter { !files.contains($0) }
        site.genesis = loop.configuration.genesisWord
        loop.core.state.targetSite = site
        loop.features.schedule.wake()
        loop.features.chat.scheduler.names = files.union(readable)
        loop.features.chat.scheduler.forbidden = Set(site.forbidden)
        // Sinks of the other kinds have their secrets only in files.
        loop.features.sinks.desk.names = files.union(
            readable.filter { directory.sink($0)?.sink?.kind.hasSecretURL ?? true })
    }

    /// Logs why a file that exists cannot be used, once for each reason.
    private func readKey(_ loop: GatewayServer) -> SecretKey? {
        guard let file = loop.configuration.targetKey, file.exists else { return nil }
        do { return try file.read() } catch {
            if keyError != "\(error)" {
                loop.log.write(.warning, "cannot read the target key", [("why", "\(error)")])
            }
            keyError = "\(error)"
            return nil
        }
    }

    /// Only a single server makes one: several would each make their own.
    private func makeKey(_ loop: GatewayServer) {
        guard loop.links.isOneProcess, let file = loop.configuration.targetKey, !file.exists else {
            return
        }
        do throws(SystemError) {
            try file.write(.random())
        } catch {
            makesKey = false
            loop.log.write(.warning, "cannot create the target key", [("why", "\(error)")])
        }
    }

    /// Has the outcome of a request put into the directory. It is lost if no leader takes it.
    func report(_ outcome: TargetOutcome, _ loop: GatewayServer) { report([outcome], loop) }

    func report(_ outcomes: [TargetOutcome], _ loop: GatewayServer) {
        loop.cluster.report(outcomes.map(MailReport.target))
    }

    /// Sends a test message on a thread of its own, and responds to the request with the outcome.
    func test(_ target: ChatTarget, for exchange: ExchangeID, _ loop: GatewayServer) {
        let finish: @Sendable (Int?, String?) -> Void = { [inbox = loop.inbox] status, error in
            inbox.put { loop, now in
                let outcome = TargetOutcome(name: target.name, error: error)
                loop.features.targets.report(outcome, loop)
                if error == nil, loop.core.state.directory?.mail.keepsNotices == true {
                    loop.cluster.report([MailReport.targetTested(target.name)])
                }
                loop.features.targets.finishedTests.append(
                    FinishedTest(
                        exchange: exchange, status: status, outcome: outcome,
                        earlier: loop.core.state.directory?.targets.lastDelivery(to: target.name),
                        deadline: now.advanced(byNanoseconds: Self.recordNanoseconds)))
            }
        }
        let client = SecretURLClient(delivery: delivery, version: loop.configuration.version)
        let (cluster, console) = (loop.core.state.clusterName, loop.core.state.settings.consoleURL)
        let mail = Self.testMessage(to: target, at: GatewayServer.wall)
        do throws(SystemError) {
            let thread = try Thread.start(name: "target-test") { [origin] in
                let outcome = client.post(to: target.name, kind: target.kind) { secret in
                    ChatEncoder.request(
                        [mail], kind: target.kind, secret, cluster: cluster, console: console,
                        context: NoticeContext(), at: GatewayServer.wall)
                }
                switch outcome {
                case .response(let response):
                    let judged = ChatEncoder.outcome(
                        response.head, response.body, kind: target.kind, at: GatewayServer.wall)
                    finish(response.head.status, judged.reason)
                case .failed(let reason): finish(nil, reason + origin)
                case .withdrawn: finish(nil, "it was not sent")
                }
            }
            _ = consume thread
        } catch {
            finish(nil, "\(error)")
        }
    }

    /// A monitor's test without a monitor. Its id is the time, so that no receiver drops it as a repeat.
    private static func testMessage(to target: ChatTarget, at time: Timestamp) -> OwedMail {
        let incident = Incident(
            id: 0, key: IncidentKey(monitor: 0, problem: .failing, subject: 0), monitorName: "",
            cause: IncidentCause(run: nil), openedAt: time)
        let item = IncidentNotice.Item(.test, incident, includesNotes: false, isOfHost: false)
        let order = MailOrder(
            recipient: "\(target.kind.slug):\(target.name)",
            subject: .incidents(IncidentNotice(sender: "", [item])))
        return .unlogged(order, id: UInt64(clamping: time.microseconds), at: time)
    }
}
