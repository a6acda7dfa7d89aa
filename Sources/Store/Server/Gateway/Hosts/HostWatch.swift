import ClusterClient
import Crypto
import Diagnosis
import Gateway
import JSON
import Linux
import Records

/// Repeats the `ClientCheck` of a host that has a shared name or peers, and keeps its `HostReport`.
final class HostWatch: BackgroundWork {
    /// The pause after a round whose result is settled, and after any other.
    private static let pauseNanoseconds: (long: UInt64, short: UInt64) = (
        5_000_000_000, 1_000_000_000
    )

    private var last: (check: ClientCheck, startedAt: Instant)?
    /// `never` while a round is under way.
    private var nextRoundAt: Instant = .zero
    /// The nodes that were running when the last round began.
    private var running: [NodeID] = []

    func sweep(_ loop: GatewayServer, now: Instant) {
        guard let host = loop.configuration.host, host.isMember || host.setup.sharedName != nil,
            let node = loop.configuration.inProcessPort?.node, nextRoundAt != .never,
            !loop.isStopping
        else { return }
        let present = loop.cluster.nodes.filter { $0.status != nil }.map(\.id)
        guard now >= nextRoundAt || present != running, let port = try? loop.localPort() else {
            return
        }
        running = present
        var check = ClientCheck(by: UInt64(node.value), port: UInt64(port), sharedName: name(host))
        check.joinsByList = loop.configuration.installation?.joinsByList == true
        let round = ProbeRound(
            check: check,
            members: loop.status(true).nodes, listen: loop.configuration.listen,
            logName: loop.core.state.settings.logName, authorityPath: host.authorityPath,
            names: loop.configuration.names, security: loop.configuration.security)
        let inbox = loop.inbox
        let task = try? BackgroundTask(name: "host-check") {
            let key = host.reportKey()
            let check = round.run(key: key)
            inbox.put { loop, _ in loop.features.hosts.take(check, startedAt: now, key, loop) }
        }
        if task != nil { nextRoundAt = .never }
    }

    /// The shared name of any host is the cluster's.
    private func name(_ host: HostConfiguration) -> String? {
        host.setup.sharedName ?? last?.check.probes.compactMap(\.report?.setup.sharedName).first
    }

    private func take(
        _ new: ClientCheck, startedAt: Instant, _ key: SecretKey?, _ loop: GatewayServer
    ) {
        guard let host = loop.configuration.host else { return }
        var (check, report) = (new, HostReport())
        (report.node, report.setup) = (check.node, host.setup)
        for (index, probe) in check.probes.enumerated() {
            if probe.contact.node == check.node { check.probes[index].report = report }
            guard probe.certificate == nil else { continue }
            // The clients of a host that is down still trust only its authority.
            check.probes[index].certificate =
                last?.check.probes.first { $0.contact.node == probe.contact.node }?.certificate
        }
        last = (check, startedAt)
        let view = loop.status(true, true)
        (report.route, report.contacts) = (check.route, check.probes.map(\.contact))
        report.findings = ClusterExamination(view, now: GatewayServer.wall).findingsForOtherHosts
        let nonce = RandomBytes.make(count: SecretKey.nonceByteCount)
        loop.core.state.hostReport = key?.encrypt(report.jsonBytes, label: [], nonce: nonce) ?? []
        let isSettled = view.clients?.isSettled == true && name(host) == check.sharedName
        nextRoundAt = GatewayServer.now.advanced(
            byNanoseconds: isSettled ? Self.pauseNanoseconds.long : Self.pauseNanoseconds.short)
    }

    func complete(_ view: inout ClusterView, showsDetails: Bool) {
        guard let (check, startedAt) = last else { return }
        var clients = check.view(of: view.nodes, now: GatewayServer.wall)
        clients.ageMilliseconds = GatewayServer.now.nanoseconds(since: startedAt) / 1_000_000
        view.clients = showsDetails ? clients : clients.redacted
        if showsDetails {
            view.findingsOfHosts = check.probes.flatMap { $0.report?.findings ?? [] }
        }
    }
}
