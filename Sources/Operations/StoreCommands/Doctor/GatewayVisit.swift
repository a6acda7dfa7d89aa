import Bytes
import CommandLine
import Diagnosis
import HTTPWire
import JSON
import Linux
import Records

/// The gateway checks of `daybook doctor`: which gateways respond, and their cluster's status.
struct GatewayVisit {
    /// How long an election, a missed heartbeat or a lag may last before it counts as trouble.
    private static let settleNanoseconds: UInt64 = 5_000_000_000
    private static let pauseNanoseconds: UInt64 = 250_000_000
    /// Longest silence of a gateway that is asked whether it is ready.
    private static let silenceNanoseconds: UInt64 = 8_000_000_000
    /// Days before a token's expiry at which warnings begin, as in the console.
    private static let expiryWarningDays: Int = 14

    private let arguments: Arguments
    private let gateways: Gateways
    private let security: TLSContext?
    /// The last answer to `GET /v1/cluster`; nil while there was none.
    private(set) var cluster: ClusterView?

    init(_ arguments: Arguments) throws {
        self.arguments = arguments
        gateways = try Gateways(arguments)
        security = try gateways.security()
    }

    mutating func diagnosis() throws -> DoctorReport {
        let endpoints = gateways.endpoints
        let states = endpoints.map { ($0, Self.state(of: $0, security)) }
        func silent(_ installation: Installation?) -> [Finding] {
            states.compactMap { endpoint, state in
                guard case .silent(let silence) = state else { return nil }
                return Self.finding(for: endpoint, silence, installation)
            }
        }
        let answering =
            states.filter { $0.1 == .ready }.map(\.0)
            + states.filter { if case .unready = $0.1 { true } else { false } }.map(\.0)
        guard let first = answering.first else {
            return DoctorReport(
                serves: false, lookedAt: endpoints.map { "\($0.url), which does not answer" },
                findings: silent(nil))
        }
        let client = try HTTPClient(
            answering, token: gateways.token, security: security)
        let view = try settled(client)
        cluster = view
        let examination = ClusterExamination(
            view, flags: Gateways.flags(arguments), now: Timestamp.now)
        var diagnosis = DoctorReport(
            serves: examination.takesEvents, findings: examination.findings,
            warnings: examination.warnings)
        if let warning = LinkText.olderGatewayWarning(view) { diagnosis.warnings.append(warning) }
        // The rest would be waited for in vain.
        if diagnosis.serves { try askFurther(examination, &diagnosis) }
        if diagnosis.serves, view.isClientSecretReadable == true {
            for (endpoint, state) in states where state == .ready {
                lookAtSignIn(from: endpoint, examination, &diagnosis)
            }
        }
        diagnosis.findings +=
            silent(view.installation) + unready(states, diagnosis.serves, view.installation)
        for (endpoint, state) in states where state == .ready && endpoint.url != first.url {
            lookAtFurther(endpoint, view, &diagnosis)
        }
        if let retention = view.retention, retention.schedule.rule.policy != nil {
            diagnosis.lookedAt.append("retention: \(RetentionLines.summary(retention))")
        }
        diagnosis.unseen += [LinkText.unknownLinks(view), view.uncheckedClients].compactMap(\.self)
        diagnosis.lookedAt.insert("\(first.url): \(examination.seen)", at: 0)
        return diagnosis
    }

    /// Runs the checks that need additional requests.
    private func askFurther(
        _ examination: ClusterExamination, _ diagnosis: inout DoctorReport
    ) throws {
        diagnosis.warnings +=
            mailWarnings(examination) + (BackupFindings(examination)?.advice ?? [])
        let backups = BackupLines.lines(examination.view)
        diagnosis.lookedAt +=
            backups.isEmpty ? ["backups: not checked, `daybook doctor BACKUP` does that"] : backups
        let limits = LimitWarnings(examination.view)
        do {
            let tokens: TokenSurvey = try surveyTokens(now: Timestamp.now)
            diagnosis.warnings += tokens.warnings
            if tokens.administrators == 1 {
                diagnosis.warnings += Self.singleToken(
                    isAtLimit: limits.isAtTokenLimit, examination)
            }
        } catch let failure as CommandFailure {
            diagnosis.unseen.append("tokens (\(failure))")
        }
        diagnosis.unseen += limits.unseen
    }

    /// Has the gateway ask the provider of sign-in for its discovery document.
    private func lookAtSignIn(
        from endpoint: Endpoint, _ examination: ClusterExamination, _ diagnosis: inout DoctorReport
    ) {
        guard let client = try? HTTPClient([endpoint], token: gateways.token, security: security),
            let answer = try? JSONAnswer(
                client.answer(to: HTTPRequest(target: "/v1/sso?check=true")))
        else { return diagnosis.unseen.append("sign-in at \(endpoint.url)") }
        if let warning = CarriedLinkLines.warning(answer), !diagnosis.warnings.contains(warning) {
            diagnosis.warnings.append(warning)
        }
        guard let problem = answer.optionalText("problem", answer.document.root) else {
            return diagnosis.lookedAt.append(
                "sign-in: the provider answers \(endpoint.url) (only `daybook sso test` checks "
                    + "the client secret)")
        }
        diagnosis.findings.append(
            Finding(
                name: "provider-unusable",
                problem: "Nobody can sign in at \(endpoint.url). \(problem)",
                meaning: "Sessions and tokens go on working, and so do the passwords of cluster "
                    + "administrators.",
                command: examination.daybook("sso test")))
    }

    /// Nothing if an administrator user stands in for the only token.
    private static func singleToken(isAtLimit: Bool, _ examination: ClusterExamination) -> [String]
    {
        let view = examination.view
        guard view.access?.administrators.count ?? 0 == 0, !view.isRehearsal,
            !view.installation.isDemo
        else { return [] }
        let create = examination.daybook(
            "token create --kind admin --name spare --out admin-token-2")
        return [
            "The cluster has only one administrator token, and no administrator user. If the token "
                + "is lost, only `daybook token reset` on a server gives a new one. "
                + (isAtLimit
                    ? "The limit of tokens does not allow a second one yet."
                    : "Keep a second one elsewhere: `\(create)`.")
        ]
    }

    // MARK: Warnings

    /// Mail rules or monitors without a gateway to send their mail. Gateways that were not named are
    /// unknown.
    private func mailWarnings(_ examination: ClusterExamination) -> [String] {
        guard examination.view.mail?.needsMailServer == true,
            gateways.endpoints.allSatisfy(lacksMailServer)
        else { return [] }
        return [
            "Alert rules or monitors send mail, but none of the checked gateways has a mail server. "
                + "Unless another gateway has one, no alert is sent: run `daybook mail set`."
        ]
    }

    /// False if the gateway does not say.
    private func lacksMailServer(_ endpoint: Endpoint) -> Bool {
        guard let client = try? HTTPClient([endpoint], token: gateways.token, security: security),
            let status = try? ClusterView(asking: client)
        else { return false }
        return status.sendsMail == false && status.mailProblem == nil
    }

    // MARK: Gateways

    private enum State: Equatable {
        case ready
        /// It answers and has no cluster that serves: why.
        case unready(String)
        case silent(Silence)
    }

    /// Why a gateway gave no usable response.
    private struct Silence: Equatable {
        let reason: String
        var tlsFailures: [TLSSessionFailure.Kind] = []
        /// Whether the port behaved as a TLS port does after a plain request.
        var mayExpectTLS: Bool = false
    }

    /// Probes the gateway's readiness, which needs no token.
    private static func state(of endpoint: Endpoint, _ security: TLSContext?) -> State {
        do {
            let client = try HTTPClient([endpoint], token: nil, security: security)
            let head = try client.send(
                HTTPRequest(target: "/health/ready"), idleNanoseconds: Self.silenceNanoseconds)
            let body = try client.collectBody(limit: 65_536)
            guard head.status != 200 else { return .ready }
            let text = String(decoding: body.prefix(500), as: UTF8.self)
            // This response comes from another process, and has no `reason` that tells it apart.
            guard text.contains("expects HTTPS") else { return .unready(text) }
            return .silent(Silence(reason: "it expects HTTPS", mayExpectTLS: true))
        } catch {
            var silence = Silence(reason: "\(error)")
            for cause in (error as? HTTPFailure)?.causes ?? [] {
                switch cause {
                case .tls(let kind): silence.tlsFailures.append(kind)
                case .closed, .notHTTP: silence.mayExpectTLS = true
                }
            }
            return .silent(silence)
        }
    }

    /// `installation` is that of a gateway which responds; nil if none does.
    private static func finding(
        for endpoint: Endpoint, _ silence: Silence, _ installation: Installation?
    ) -> Finding {
        let reason = silence.reason
        let remedy = TLSRemedy(silence.tlsFailures, at: endpoint) {
            guard let system = try? TLSContext.client(authority: nil) else { return false }
            if case .silent = state(of: endpoint, system) { return false }
            return true
        }
        if let remedy {
            return Finding(
                name: "gateway-silent",
                problem:
                    "The gateway \(endpoint.url) accepts connections, but TLS fails: \(reason).",
                meaning: remedy.advice, host: remedy.host, command: remedy.command)
        }
        if silence.mayExpectTLS, let secure = secureEndpoint(insteadOf: endpoint) {
            return Finding(
                name: "gateway-silent",
                problem: "The gateway \(endpoint.url) expects TLS on this port.",
                meaning: "Use https://, with --ca if its certificate is from a private CA.",
                host: nil, command: "daybook doctor --to \(ShellWord.quoted(secure.url))")
        }
        if let installation {
            return Finding(
                name: "gateway-silent",
                problem: "The gateway \(endpoint.url) does not answer: \(reason).",
                meaning: "Clients that use only this gateway cannot post.",
                host: endpoint.host, step: installation.restart(.gateway))
        }
        let restart: (advice: String, command: String) = Self.restart(of: endpoint)
        return Finding(
            name: "gateway-silent",
            problem: "Daybook does not answer at \(endpoint.url): \(reason).",
            meaning: "No events can be sent there, and nothing else can be checked."
                + restart.advice,
            host: endpoint.host, command: restart.command)
    }

    /// How to start what should answer there. Only on this machine is it known which service that is.
    private static func restart(of endpoint: Endpoint) -> (advice: String, command: String) {
        if Installation.local.isContainer {
            return (" Read its container's log, and start it.", "")
        }
        guard ["localhost", "127.0.0.1", "::1", "[::1]"].contains(endpoint.host) else {
            return (
                " In a cluster from `daybook setup`, the service is daybook-gateway. If you started "
                    + "Daybook by hand, start it that way again.",
                Installation.serve.restart(.gateway).command
            )
        }
        let isEnabled = { (unit: String) in
            SmallFile.exists("/etc/systemd/system/multi-user.target.wants/\(unit).service")
        }
        let enabled = [Installation.separate, .serve].map(\.gatewayUnit).first(where: isEnabled)
        if enabled == nil, isEnabled(Installation.separate.nodeUnit) {
            return (
                " This host has a node, but no enabled gateway: name a gateway's address.",
                "daybook doctor --to URL"
            )
        }
        let service: String? =
            enabled
            ?? (SmallFile.exists("/run/\(Installation.serve.gatewayUnit)")
                ? Installation.serve.gatewayUnit : nil)
        return service.map {
            (
                " If it does not start, `journalctl -u \($0) -n 20` names the remedy.",
                "systemctl restart \($0)"
            )
        } ?? (
            " Start it as you did before, with the same data directory.", "daybook serve --data DIR"
        )
    }

    /// The same address with https://, if it presents a certificate.
    private static func secureEndpoint(insteadOf endpoint: Endpoint) -> Endpoint? {
        guard !endpoint.isSecure,
            let secure = try? Endpoint.list("https://" + endpoint.authority + endpoint.path).first,
            let system = try? TLSContext.client(authority: nil)
        else { return nil }
        guard case .silent(let silence) = state(of: secure, system) else { return secure }
        return silence.tlsFailures.contains(where: \.isAboutCertificate) ? secure : nil
    }

    /// Gateways that do not reach the cluster, while others do.
    private func unready(
        _ states: [(Endpoint, State)], _ serves: Bool, _ installation: Installation
    ) -> [Finding] {
        guard serves, states.count > 1 else { return [] }
        return states.compactMap { endpoint, state in
            guard case .unready(let reason) = state else { return nil }
            return Finding(
                name: "gateway-unready",
                problem: "The gateway \(endpoint.url) is not ready: \(Self.reasons(in: reason)).",
                meaning: "Its clients cannot post, while other gateways reach the cluster.",
                host: endpoint.host, step: installation.journal(.gateway))
        }
    }

    /// The reasons in the body of `/health/ready`, of a gateway whose cluster serves.
    private static func reasons(in body: String) -> String {
        let reasons = body.split(separator: "\n").filter { $0.hasPrefix("- ") }.map { line in
            line.hasPrefix("- no node leads") ? "it reaches no leader" : line.dropFirst(2)
        }
        return reasons.isEmpty ? "it gives no reason" : reasons.joined(separator: "; ")
    }

    /// Checks the parts that are specific to an additional gateway, such as links and witnesses.
    private func lookAtFurther(
        _ endpoint: Endpoint, _ first: ClusterView, _ diagnosis: inout DoctorReport
    ) {
        guard let client = try? HTTPClient([endpoint], token: gateways.token, security: security),
            let view = try? ClusterView(asking: client)
        else { return }
        let gateway = (endpoint.url, endpoint.host)
        // The first gateway has these already, if it got this one's report.
        if first.clients?.hosts.first(where: { $0.node == view.clients?.node })?.setup == nil {
            diagnosis.findings +=
                ClusterExamination(view, now: Timestamp.now).gatewayFindings(at: gateway)
                + first.differences(from: view.sharedSettings, of: gateway)
        }
        diagnosis.findings += [missedNodes(of: endpoint, view, first)].compactMap(\.self)
        diagnosis.warnings += view.restartObstacles.warnings(about: "The gateway \(endpoint.url)")
    }

    /// Nodes that the first gateway reaches, and this further one does not.
    private func missedNodes(
        of endpoint: Endpoint, _ view: ClusterView, _ first: ClusterView
    ) -> Finding? {
        let missed = view.nodes.filter {
            !$0.isReachable && $0.answersLeader != false && first.node($0.id)?.isReachable == true
        }
        guard !missed.isEmpty else { return nil }
        return Finding(
            name: "gateway-misses-nodes",
            problem: "The gateway \(endpoint.url) does not reach "
                + "\(LinkText.nodes(missed.map(\.id))), which another gateway does.",
            meaning: "Its clients cannot post while the leader is a node that it cannot reach. "
                + "Check the network between them.",
            host: endpoint.host, step: view.installation.journal(.gateway))
    }

    // MARK: The cluster

    /// The cluster's state, after what may pass by itself: an election, a start, a short lag.
    private func settled(_ client: HTTPClient) throws -> ClusterView {
        let end = Clock.monotonicNanoseconds() + Self.settleNanoseconds
        var first: ClusterView?
        while true {
            var view = try ClusterView(asking: client)
            let motionless = view.motionless(since: first ?? view)
            first = first ?? view
            let examination = ClusterExamination(view, now: Timestamp.now)
            let isChecked = view.clients?.isSettled ?? (view.uncheckedClients == nil)
            if examination.isSteady, view.isSettled, isChecked, motionless.isEmpty { return view }
            if Clock.monotonicNanoseconds() >= end {
                view.markStalled(motionless, milliseconds: Self.settleNanoseconds / 1_000_000)
                return view
            }
            client.pause(nanoseconds: Self.pauseNanoseconds)
        }
    }

    private struct TokenSurvey {
        /// Administrator tokens that are neither revoked nor expired.
        var administrators: Int = 0
        /// One for each token that expires soon.
        var warnings: [String] = []
    }

    private func surveyTokens(now: Timestamp) throws -> TokenSurvey {
        let soon: Timestamp = now.advanced(
            byMicroseconds: Self.expiryWarningDays * 86_400 * 1_000_000)
        var survey = TokenSurvey()
        try DirectoryCall.pages("tokens", arguments) { answer, rows in
            for row in rows where answer.text("revoked_at", row) == "-" {
                let time: String = answer.text("expires_at", row)
                if let expiry = RFC3339.timestamp(time), expiry < soon {
                    guard now < expiry else { continue }
                    let name: String = answer.optionalText("name", row) ?? ""
                    survey.warnings.append(
                        "The token \(answer.text("id", row))\(name.isEmpty ? "" : " (\(name))") "
                            + "expires on \(time.prefix(10)) (UTC). If it is still needed, replace "
                            + "it with `daybook token create`.")
                }
                // The backup's token cannot stand in for a lost one.
                let onlyBacksUp = answer.texts("permissions", row) == ["cluster/backup"]
                if answer.text("kind", row) == "admin", !onlyBacksUp { survey.administrators += 1 }
            }
        }
        return survey
    }
}
