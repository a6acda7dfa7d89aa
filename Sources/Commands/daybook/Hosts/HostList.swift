import Bytes
import CommandLine
import Crypto
import Enrolment
import Gateway
import Linux
import Records
import Server
import StoreCommands

/// The settings `--cluster-hosts` and the cluster's secret.
struct HostList: Sendable {
    static let secretVariable: String = KeySecret.clusterVariable
    static let secretAdvice: String =
        "Make one with `openssl rand -hex 32`, and give it to all hosts in \(secretVariable) or "
        + "--cluster-secret-file"
    /// The names under which a published port is reached.
    static let localNames: [String] = ["localhost", "127.0.0.1"]
    static let flags: [Flag] = [
        .value(
            "cluster-hosts", "HOST,…",
            "form a cluster with these hosts, this one included; needs \(secretVariable)"),
        .credential("cluster-secret-file", "file with the secret, in place of that variable"),
    ]

    let names: [String]
    /// This host's name. A member that was taken off the list has one that is not in `names`.
    let own: String
    /// The port of every host's gateway.
    let port: UInt16
    let nodeListen: String
    private let secret: [UInt8]?

    /// nil without `--cluster-hosts`.
    init?(_ arguments: Arguments) throws {
        guard let text = arguments.value("cluster-hosts") else { return nil }
        names = try SetupHosts.names(in: text)
        guard (AdmissionDecider.leastVoters...Limits.members).contains(names.count) else {
            throw UsageError(
                "--cluster-hosts takes \(AdmissionDecider.leastVoters) to \(Limits.members) hosts, "
                    + "not \(names.count). A single server needs no list")
        }
        own = try Self.ownName(among: names, arguments)
        let listen = ServerCommands.listenAddress(arguments)
        guard let port = HostNetwork.port(of: listen), (1 ..< .max).contains(port) else {
            throw UsageError(
                "--cluster-hosts needs the same port on all hosts, and the next one for the node, "
                    + "so --listen cannot be \(listen)")
        }
        self.port = port
        let interface = listen[..<(listen.lastIndex(of: ":") ?? listen.startIndex)]
        nodeListen = arguments.value("node-listen") ?? "\(interface):\(port + 1)"
        secret = try Self.secret(arguments)
    }

    /// The port of every host's node.
    var nodePort: UInt16 { HostNetwork.port(of: nodeListen) ?? port + 1 }
    var nodeAddress: String { SetupHosts.endpoint(own, port: nodePort) }
    /// The value of `--members` for a cluster that begins on this host.
    var soleMember: String { "1=\(nodeAddress)" }

    /// The route that answers for this host; nil without the secret.
    func makeRoute(volume: VolumeState) -> EnrolmentRoute? {
        guard let secret else { return nil }
        var host = EnrolmentHost(
            name: own, hosts: names, secret: secret, release: Version.text, process: .random())
        host.volume = volume
        return EnrolmentRoute(host, seed: RandomBytes.makeSeed())
    }

    /// A host that serves answers on its gateway's port, and one that waits on its node's.
    func makeClient() -> EnrolmentClient {
        EnrolmentClient { [ports = [port, nodePort]] name in
            ports.map { SetupHosts.endpoint(name, port: $0) }
        }
    }

    /// The part of `ClusterView.sharedSettings`. Its few bits of a hash do not help to find the secret.
    var sharedSettings: [String] {
        let values = [
            ("DAYBOOK_CLUSTER_HOSTS", Array(names.joined(separator: ",").utf8)),
            (Self.secretVariable, secret),
        ]
        return values.compactMap { name, value in value.map { JoinArchive.digest(name, $0) } }
    }

    /// The flag or variable that gives the secret; nil if none does.
    static func secretSource(_ arguments: Arguments) -> String? {
        if arguments.value("cluster-secret-file") != nil { return "--cluster-secret-file" }
        return Environment.value(secretVariable)?.isEmpty == false ? secretVariable : nil
    }

    private static func ownName(among names: [String], _ arguments: Arguments) throws -> String {
        let given = try arguments.value("host-name").map(InviterNames.one)
        let label = { (name: String) in name.prefix { $0 != "." } }
        let machine = String(label(ThisHost.name.lowercased()))
        let matches = names.filter { name in
            given.map { SetupHosts.isSameHost($0, name) } ?? (label(name) == machine)
        }
        if matches.count == 1 { return matches[0] }
        // A shorter list removes nobody, so a member still starts.
        if matches.isEmpty, arguments.value("data").map(StoreDirectory.wasMember) == true {
            return given ?? machine
                + (HostNetwork.hasDomain(names[0]) ? names[0].drop { $0 != "." } : "")
        }
        throw UsageError(
            "this host is \(given ?? machine), which matches \(matches.isEmpty ? "none" : "several") "
                + "of --cluster-hosts. Give the machine or container the name of its entry, or set "
                + "--host-name to that entry")
    }

    /// No error quotes the text, which may be nearly the secret.
    private static func secret(_ arguments: Arguments) throws -> [UInt8]? {
        let path = arguments.value("cluster-secret-file")
        guard let text = try KeySecret.ofCluster(file: path)?.text else { return nil }
        guard let bytes = Hex.decode(text), bytes.count == EnrolmentHost.secretBytes else {
            throw UsageError(
                "\(path ?? secretVariable) must have 64 hexadecimal digits, because a passphrase "
                    + "could be guessed. \(secretAdvice)")
        }
        return bytes
    }
}
