import Bytes
import CommandLine
import Crypto
import Linux
import Records
import Server
import StoreCommands

/// `daybook setup --add-host`: archives for further hosts of a cluster that exists.
///
/// Each host gets a folder like those of the founders, so `daybook tls renew` and its timer reach it.
/// Its node joins and never founds: it has no vote until `daybook member promote`.
struct AddHosts {
    /// In the folder of an added host: its gateway's port. The genesis has those of the founders.
    private static let portFile = "port"

    private let directory: String
    private let file: GenesisFile
    private var genesis: Genesis { file.genesis }
    private let port: UInt16
    /// Hosts that have a folder already.
    private let known: [HostFiles]

    /// `port`: nil for that of the first host that exists. `shared`: nil for the names that all have.
    static func run(
        _ names: String, in directory: String, port: UInt16?, days: Int, shared: [String]?,
        _ arguments: Arguments
    ) throws -> ExitCode {
        for flag in ["hosts", "restore", "until", "keep-tokens", "drop-damaged", "target-key"]
        where arguments.origins[flag] == .flag {
            throw UsageError("--\(flag) is for a new cluster and cannot be used with --add-host")
        }
        let setup = try AddHosts(directory, port: port)
        let first = try arguments.number("node", in: 1...UInt64(UInt32.max))
        let hosts = try setup.plan(
            try SetupHosts.names(in: names), from: first, shared: shared ?? setup.sharedNames)
        try setup.write(hosts, days: days)
        StandardStream.output.write(Printable.lines(setup.nextSteps(hosts)))
        HostFiles.warnIfPrivileged(setup.port)
        return .done
    }

    private init(_ directory: String, port: UInt16?) throws {
        for name in ["genesis", "ca.pem", "ca.key"] where !SmallFile.exists("\(directory)/\(name)")
        {
            throw UsageError(
                "\(directory)/\(name) is missing: --out must be the directory that `daybook setup` "
                    + "created")
        }
        self.directory = directory
        file = try GenesisFile(reading: "\(directory)/genesis")
        let founders = file.genesis.members
        var known: [HostFiles] = []
        for name in try SmallFile.names(in: directory) {
            let folder = "\(directory)/\(name)"
            guard let node = Self.node(certifiedBy: "\(folder)/node.pem") else { continue }
            let founder = founders.first { $0.id == node } ?? founders.first
            guard let own = try Self.port(in: folder) ?? Self.port(of: founder) ?? port else {
                throw UsageError("--port is missing")
            }
            let web = try? TLSCertificate(reading: "\(folder)/web.pem")
            known.append(
                HostFiles(
                    node: node, host: web?.hosts.first?.lowercased() ?? name, port: own,
                    sharedNames: Array((web?.hosts ?? []).dropFirst())))
        }
        let first = known.min { $0.node < $1.node }
        guard let port = port ?? first?.port ?? Self.port(of: founders.first) else {
            throw UsageError("--port is missing")
        }
        self.port = port
        self.known = known
    }

    /// The gateway's port of an added host; nil for a founder.
    private static func port(in folder: String) throws -> UInt16? {
        let path = "\(folder)/\(portFile)"
        guard SmallFile.exists(path) else { return nil }
        let text = String(decoding: try SmallFile.read(path, limit: 64), as: UTF8.self)
        guard let port = UInt16(text.filter { !$0.isWhitespace }), (1..<UInt16.max).contains(port)
        else { throw UsageError("\(path) must hold the port of that host's gateway") }
        return port
    }

    /// The gateway's port of a founder: the one before its node's.
    private static func port(of founder: Member?) -> UInt16? {
        let nodePort = founder?.address.split(separator: ":").last.flatMap { UInt16($0) }
        return nodePort.flatMap { $0 > 1 ? $0 - 1 : nil }
    }

    /// nil unless the file is the certificate of a node.
    private static func node(certifiedBy path: String) -> NodeID? {
        guard let name = try? TLSCertificate(reading: path).name,
            let number = name.split(separator: " ").last.flatMap({ UInt32($0) }),
            name == PeerSecurity.name(of: NodeID(number))
        else { return nil }
        return NodeID(number)
    }

    private var sharedNames: [String] {
        Set(known.flatMap(\.sharedNames)).sorted().filter { name in
            known.allSatisfy { $0.host == name || $0.sharedNames.contains(name) }
        }
    }

    /// Numbers the hosts from `first`, or after the highest number that the directory knows.
    private func plan(_ names: [String], from first: UInt64?, shared: [String]) throws
        -> [HostFiles]
    {
        guard (1...Limits.members).contains(names.count) else {
            throw UsageError("--add-host takes 1 to \(Limits.members) hosts")
        }
        let issued = try SmallFile.names(in: directory).filter { $0.hasSuffix(".pem") }
            .compactMap { Self.node(certifiedBy: "\(directory)/\($0)") }
        let highest = (genesis.members.map(\.id) + known.map(\.node) + issued).max()?.value ?? 0
        return try names.enumerated().map { offset, name in
            guard let number = UInt32(exactly: (first ?? UInt64(highest) + 1) + UInt64(offset))
            else { throw UsageError("there is no node number left: give a lower --node") }
            let host = HostFiles(node: NodeID(number), host: name, port: port, sharedNames: shared)
            for path in [folder(of: host), folder(of: host) + ".tar"] where SmallFile.exists(path) {
                throw UsageError(
                    "\(path) already exists: remove it to create the host's files again")
            }
            if let other = known.first(where: { $0.node == host.node }) {
                throw UsageError(
                    "node \(number) is on \(other.host): remove \(folder(of: other)) if that host "
                        + "is gone")
            }
            return host
        }
    }

    private func folder(of host: HostFiles) -> String {
        "\(directory)/\(HostFiles.folder(of: host.host))"
    }

    private static func member(_ host: HostFiles) -> Member {
        Member(id: host.node, address: SetupHosts.endpoint(host.host, port: host.nodePort))
    }

    private func write(_ hosts: [HostFiles], days: Int) throws {
        let authority = try TLSCommand.authority(in: directory)
        let members = (known + hosts).map(Self.member).sorted { $0.id < $1.id }
        // Servers start from the founders' addresses, and that of `daybook serve` is loopback.
        let reachesFounder = genesis.members.contains { founder in
            members.contains { $0.address == founder.address }
        }
        let nodes = members.suffix(Limits.members).map { "\($0.id)=\($0.address)" }
        for host in hosts {
            try host.write(
                in: directory, genesis: file, by: authority, days: days,
                firstStart: FirstStart.text(joining: host.node, of: genesis.clusterID),
                nodes: reachesFounder ? nil : nodes.joined(separator: ","))
            try SmallFile.writeDurably(
                "\(folder(of: host))/\(Self.portFile)", Array("\(host.port)\n".utf8))
        }
    }

    private func nextSteps(_ hosts: [HostFiles]) -> String {
        hosts.map { host in
            let address = ShellWord.quoted(Self.member(host).address)
            // A founder, such as the node of `daybook serve`, is a member already.
            let isFounder = genesis.members.contains { $0.id == host.node }
            let hint = isFounder ? " (`member move` if it keeps its data)" : ""
            return """
                node \(host.node) on \(host.host): \(folder(of: host)).tar
                  here: daybook member add \(host.node) --address \(address)\(hint)
                  on the host: daybook tls unpack \(HostFiles.folder(of: host.host)).tar
                    systemctl enable --now daybook-node daybook-gateway
                  here, once it has caught up: daybook member promote \(host.node)

                """
        }.joined()
            + "Settings that you added to other hosts' .conf files are not in the archives. Delete\n"
            + "the archives once they are unpacked. Keep a copy of \(directory) off the cluster's hosts:\n"
            + "without its ca.key, no host can be replaced and no certificate renewed.\n"
    }
}
