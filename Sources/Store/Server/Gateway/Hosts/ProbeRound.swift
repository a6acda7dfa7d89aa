import Crypto
import Diagnosis
import HTTPWire
import JSON
import Linux
import Records

/// Looks up the shared name, and probes the ports of each member. It blocks, and connects to no
/// address that is not a member's.
struct ProbeRound: Sendable {
    private static let system: TLSContext? = try? .client(authority: nil)

    /// The check to fill in.
    let check: ClientCheck
    let members: [NodeView]
    /// The address at which this host's gateway listens.
    let listen: String
    let logName: String
    let authorityPath: String
    let names: AddressBook
    let security: PeerSecurity

    func run(key: SecretKey?) -> ClientCheck {
        let local = resolve(Self.host(of: listen))
        let addresses = members.map { resolve(Self.host(of: $0.address)) }
        let isNetworked = zip(members, addresses).contains {
            $0.id != check.node && $1.contains { !$0.isLoopback }
        }
        // An entry of /etc/hosts for this host's own use does not say where clients go.
        let shared = (check.sharedName.map(resolve) ?? []).filter { !isNetworked || !$0.isLoopback }
        let caFile = try? TLSContext.client(authority: authorityPath)
        let probe = PortProbe(
            name: check.sharedName ?? "localhost",
            trusts: [caFile, Self.system].compactMap { $0 ?? (try? .inspecting()) })
        var unclaimed = Set(shared)
        let tasks = zip(members, addresses).map { member, own in
            let isSelf = member.id == check.node
            let listed = shared.filter { address in
                own.contains { $0.number == address.number } || isSelf && ThisHost.has(address)
            }
            unclaimed.subtract(listed)
            return try? BackgroundTask(name: "host-probe") {
                var result = ask(
                    member, at: isSelf ? local : listed.isEmpty ? own : listed, probe, key)
                result.contact.isListed = shared.isEmpty || own.isEmpty ? nil : !listed.isEmpty
                if !isSelf, member.isReachable, let nodes = try? names.addresses(of: member.address)
                {
                    result.contact.isNodePortClosed =
                        !nodes.isEmpty
                        && !nodes.contains { probe.isAccepted(byNodeAt: $0, security) }
                }
                return result
            }
        }
        var filled = check
        filled.probes = tasks.compactMap { $0?.result() }
        filled.route =
            if isNetworked, local.allSatisfy(\.isLoopback) {
                .proxy
            } else if shared.isEmpty {
                .unresolved
            } else {
                unclaimed.isEmpty ? .hostsOnly : unclaimed == Set(shared) ? .proxy : .alsoElsewhere
            }
        return filled
    }

    private static func host(of address: String) -> String {
        String(address[..<(address.lastIndex(of: ":") ?? address.endIndex)])
    }

    /// Clients use one port for all hosts, so it is this host's. Empty if the lookup fails.
    private func resolve(_ host: String) -> [SocketAddress] {
        let text = host.contains(":") && !host.hasPrefix("[") ? "[\(host)]" : host
        return
            (try? names.waitForAddresses(
                of: "\(text):\(check.port)", nanoseconds: PortProbe.timeoutNanoseconds)) ?? []
    }

    /// One address that responds is enough: this host may have no route for the others' family.
    private func ask(
        _ member: NodeView, at addresses: [SocketAddress], _ probe: PortProbe, _ key: SecretKey?
    ) -> ClientCheck.Probe {
        var result = ClientCheck.Probe(of: member.id)
        var errors: [String] = []
        for address in addresses {
            switch probe.ask(address) {
            case .failure(let error): errors.append("\(error)")
            case .success(let reply) where reply.head.value("daybook-log") != logName:
                errors.append("another server responds there")
            case .success(let reply):
                let report = key?.decrypt(reply.body, label: [])
                    .flatMap { try? JSONAnswer(parsing: $0) }.map(HostReport.init)
                // Members that share a machine have ports of their own, which are unknown.
                guard report?.node ?? member.id == member.id else { return result }
                (result.contact.hasResponded, result.report) = (true, report)
                result.certificate = reply.chain.map(Self.certificate)
                return result
            }
        }
        if member.isReachable { result.contact.error = errors.first }
        return result
    }

    private static func certificate(_ chain: PresentedChain) -> ClientCheck.Certificate {
        var certificate = ClientCheck.Certificate()
        (certificate.coversName, certificate.flaw) = (chain.coversName, chain.flaw)
        certificate.start = Timestamp(microseconds: chain.leaf.start * 1_000_000)
        certificate.end = Timestamp(microseconds: chain.leaf.end * 1_000_000)
        (certificate.authority, certificate.authorityKeyID) = (
            chain.authority, chain.authorityKeyID
        )
        certificate.isInCAFile = chain.isTrusted.first == true
        certificate.isTrustedBySystem = chain.isTrusted.last == true
        return certificate
    }
}
