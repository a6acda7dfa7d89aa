import CommandLine
import Diagnosis
import Linux
import Server
import StoreCommands

/// The problems of a host's set-up that only its own `serve` can see.
struct SetupCheck: Sendable {
    private let host: String
    private let list: HostList?
    private let renewal: Locked<RenewalState>
    private let certificates: HostCertificates
    /// The problems that last until a restart.
    private var fixed: [Finding] = []

    /// Logs the problems that last until a restart.
    init(
        _ flags: MemberFlags, data: String, backups: String?, takesPlainHTTP: Bool,
        listen: String,
        renewal: Locked<RenewalState>
    ) {
        (host, list, self.renewal) = (flags.names.first ?? "this host", flags.hostList, renewal)
        certificates = HostCertificates(data: data)
        for (path, contents) in [(data, "events"), (backups, "backups")] {
            guard Installation.local.isContainer, let path, !Bucket.isURL(path),
                let kind = MountEntry.holding(path)?.temporaryKind
            else { continue }
            fixed.append(SetupFindings.temporary(contents, in: path, kind: kind, on: host))
        }
        let isInherited = flags.plainHTTP == .inherited
        if isInherited, flags.names.isEmpty, flags.configuredWeb == nil,
            !SocketAddress.isLoopback(listen)
        {
            fixed.append(SetupFindings.noHTTPS(on: host))
        }
        let plain = takesPlainHTTP ? [SetupFindings.plainHTTP(on: host)] : []
        for finding in fixed + plain {
            ServerLog.announce("daybook: warning: \(finding.problem) \(finding.meaning)\n")
        }
        // Otherwise the administrator has asked for plain HTTP beside HTTPS.
        if list != nil || isInherited { fixed += plain }
    }

    /// A listed name that is no member's may be a typing error, which the authority must not get.
    func findings(in view: ClusterView) -> [Finding] {
        let refused = renewal.withLock { $0.refusedNames }.filter { name in
            list?.names.contains(name) != true
                || view.nodes.contains {
                    $0.address.hasPrefix(SetupHosts.endpoint(name, port: 0).dropLast())
                }
        }
        guard !refused.isEmpty else { return fixed }
        return fixed + [
            SetupFindings.refusedNames(refused, on: host, directory: certificates.directory)
        ]
    }
}
