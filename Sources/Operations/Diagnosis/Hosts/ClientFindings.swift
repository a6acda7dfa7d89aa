import Bytes
package import Records

/// Findings about hosts that clients of the shared name cannot use.
struct ClientFindings {
    private let examination: ClusterExamination
    private let clients: ClientsView
    private var name: String { clients.sharedName ?? "the cluster's DNS name" }
    private var installation: Installation { examination.installation }

    init?(_ examination: ClusterExamination) {
        guard let clients = examination.view.clients else { return nil }
        (self.examination, self.clients) = (examination, clients)
    }

    var findings: [Finding] { clients.isAssumed ? [] : all }

    /// Problems that raise no alarm, because clients may not meet the hosts at all, or only some care.
    var warnings: [String] {
        (clients.isAssumed ? all : []).map {
            "Unless a proxy is in front: \($0.problem) \($0.meaning)"
                + ($0.command.isEmpty ? "" : " Run there: \($0.command)")
        } + clients.hosts.compactMap(lifetimeWarning)
    }

    private func lifetimeWarning(_ host: ClientsView.Host) -> String? {
        let days = CertificateView.longestWebDays
        guard host.state == .usable, host.isExternal, let start = host.validFrom,
            let end = host.expiresAt,
            start.advanced(byMicroseconds: Int(days) * 86_400_000_000) < end
        else { return nil }
        return "Apple's devices refuse the certificate of \(label(host.node)), because it is valid "
            + "for more than \(days) days. If they use \(name), get one with a shorter lifetime."
    }

    fileprivate var all: [Finding] {
        clients.hosts.compactMap(finding)
            + [clients.onlyListed.map(singleAddress)].compactMap(\.self)
    }

    private func label(_ id: UInt64) -> String {
        examination.view.node(id).map(examination.host) ?? "the host of node \(id)"
    }

    private func finding(_ host: ClientsView.Host) -> Finding? {
        let label = label(host.node)
        let problem: String
        var (meaning, step) = certificateRemedy(host)
        switch host.state {
        case .usable, .unchecked, .down, .unlisted: return nil
        case .portClosed:
            problem =
                "Another host gets no response from port \(clients.port) of \(label)"
                + (host.error.map { ": \($0)." } ?? ".")
            meaning =
                "If clients of \(name) get none either, it cannot stand in for a lost host. Open the "
                + "port in its firewall, to clients and to the other hosts. If it is open, check that all hosts have the same port in "
                + "\(installation.setting("listen")). The command checks again."
            step = .init(command: "daybook doctor")
        case .nameMissing:
            problem =
                "Clients of \(name) refuse \(label): its certificate lacks that name as a subject alternative name."
        case .unsuitable:
            problem =
                "Browsers refuse \(label) as \(name): \(host.flaw ?? "its certificate is unsuitable")."
        case .outOfDate:
            problem =
                "Clients of \(name) refuse \(label): its certificate has run out or is not yet valid."
        case .otherAuthority:
            let usual = source?.authority.map { "\"\($0)\"" } ?? "another host's CA"
            problem =
                "Clients of \(name) that trust only \(usual) refuse \(label): its certificate is from "
                + "another certificate authority, \"\(host.authority ?? "")\"."
            meaning +=
                " If all clients trust both authorities, append the missing one to "
                + "\(installation.dataDirectory)/tls/ca.pem on each host instead."
        }
        return Finding(
            .hostUnusable, node: "\(host.node)", subject: host.state.rawValue, problem: problem,
            meaning: meaning, host: label, step: step)
    }

    /// The usable host whose certificate lasts longest.
    private var source: ClientsView.Host? {
        clients.hosts.filter { $0.state == .usable }
            .max { $0.expiresAt ?? .absent < $1.expiresAt ?? .absent }
    }

    private func certificateRemedy(_ host: ClientsView.Host) -> (String, Installation.Step) {
        let effect = "Most clients try no other host after that. "
        if let copy = copy(to: host) { return (effect + copy.text, copy.step) }
        if host.state == .otherAuthority {
            return (
                effect + "Give all hosts certificates of one CA, each with its whole chain: "
                    + "see \(Installation.guides)/tls.md.", installation.restart(.gateway)
            )
        }
        if isSelfIssued(host), host.state == .nameMissing, installation.joinsByList {
            guard host.setup?.sharedName != name else {
                let directory = ShellWord.quoted("\(installation.dataDirectory)/tls")
                return (
                    effect + "Its CA does not permit the name. After the command, give all "
                        + "clients the output of `daybook tls show-ca`.",
                    .init(command: "daybook tls renew --dir \(directory) --permit \(name)")
                )
            }
            return (
                effect + "Set \(installation.setting("shared-name")) to \(name).",
                installation.restart(.gateway)
            )
        }
        guard !isSelfIssued(host) else {
            return host.state == .nameMissing
                ? (
                    effect + "The command adds the name.",
                    .init(command: "daybook host invite --name \(ShellWord.quoted(name))")
                )
                : (effect + "The host issues it by its own clock.", .init(command: "timedatectl"))
        }
        let files = host.setup.map { "\($0.certificateFile) and \($0.keyFile)" } ?? "its files"
        return (
            effect
                + "Get a certificate for \(name) from its issuer, put it into \(files), and run the "
                + "command.", installation.systemctl("reload", .gateway)
        )
    }

    private func isSelfIssued(_ host: ClientsView.Host) -> Bool {
        host.setup.map(\.certificateFile.isEmpty) ?? !host.isExternal
    }

    /// The advice for this host's certificate near its end, if another host has a later one.
    var renewal: (text: String, step: Installation.Step)? {
        guard let own = clients.hosts.first(where: { $0.node == clients.node }),
            own.expiresAt ?? .absent < source?.expiresAt ?? .absent
        else { return nil }
        return copy(to: own)
    }

    /// The copy goes where later renewals will: into the host's present files, or those of the guide.
    private func copy(to host: ClientsView.Host) -> (text: String, step: Installation.Step)? {
        guard installation.isPackaged, let source, let from = source.setup, !isSelfIssued(source),
            let own = host.setup
        else { return nil }
        let hasFiles = own.certificateFile != own.keyFile
        let files =
            hasFiles
            ? [own.certificateFile, own.keyFile].map { ShellWord.quoted($0) }
            : ["pem", "key"].map { "\(Installation.settingsDirectory)/public.\($0)" }
        // The present key may exist nowhere else.
        var commands = hasFiles ? files.map { "cp --backup=numbered \($0) \($0).old" } : []
        commands += zip([from.certificateFile, from.keyFile], files).map {
            "scp \(ShellWord.quoted("\(label(source.node)):\($0)")) \($1)"
        }
        if !hasFiles {
            commands.append(
                "printf '\\n%s\\n' DAYBOOK_TLS_CERTIFICATE=\(files[0]) DAYBOOK_TLS_KEY=\(files[1]) >> "
                    + installation.settingsFile)
        }
        commands.append(installation.systemctl(hasFiles ? "reload" : "restart", .gateway).command)
        return (
            "The command installs the certificate of \(label(source.node)). First make sure that all "
                + "clients trust its CA, and that it has each name that they use for this host. Do "
                + "one host at a time.",
            .init(command: commands.joined(separator: " && "))
        )
    }

    private func singleAddress(_ node: UInt64) -> Finding {
        Finding(
            .sharedNameIncomplete, problem: "\(name) leads only to \(label(node)).",
            meaning: "If that host is lost, clients of this name find no other. In DNS, give the "
                + "name the addresses of all hosts. The command shows those that it has.",
            command: "getent ahosts \(ShellWord.quoted(name))")
    }
}

extension ClusterView {
    /// The sentences that say why clients could not post without this node, or without any one.
    package func clientProblems(without lost: UInt64? = nil, now: Timestamp) -> [String] {
        guard let clients else { return [] }
        // After a wrong certificate it is unknown which authority the clients trust, whichever host stops.
        let matters =
            clients.hosts.contains {
                $0.state.isFaulty && ($0.node != lost || $0.state != .portClosed)
            }
            || clients.onlyListed.map { $0 == lost ?? $0 } ?? false
        if matters {
            return ClientFindings(ClusterExamination(self, now: now))?.all.map(\.problem) ?? []
        }
        guard clients.unchecked == nil,
            !clients.hosts.contains(where: { $0.node != lost && $0.state == .usable })
        else { return [] }
        return ["The cluster's DNS name leads to no other host that runs."]
    }

    /// The part of the check of clients that could not be made, as a phrase.
    package var uncheckedClients: String? {
        guard isServe, nodes.count > 1 || clients?.sharedName != nil, exclusion == nil,
            let reason = clients == nil ? "this host has not checked that" : clients?.unchecked
        else { return nil }
        return "whether clients can use each host is unchecked (\(reason))"
    }
}
