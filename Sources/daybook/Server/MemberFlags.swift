import CommandLine
import Linux
import Server

/// The settings by which `serve` certifies itself, and is a member of a cluster.
struct MemberFlags {
    static let all: [Flag] = [
        .value(
            "host-name", "NAME",
            "serve HTTPS under this name, with a certificate that renews itself unless --tls-certificate is set"
        ),
        .value("shared-name", "NAME", "a second name for that certificate, which all hosts share"),
        .value(
            "node-listen", "ADDRESS",
            "with several servers: address to listen on for the others; `host invite` and `host join` set it"
        ),
    ]

    /// The host's name, and then the shared one; empty if the host does not certify itself.
    let names: [String]
    let nodeListen: String?
    let hostList: HostList?
    /// The administrator's certificate for HTTPS.
    let configuredWeb: TLSFiles?
    let plainClients: GatewayConfiguration.PlainClients

    /// The name that clients are given. A host's certificate may list further ones.
    static func sharedName(_ arguments: Arguments) -> String? {
        arguments.value("shared-name").flatMap { try? SetupHosts.names(in: $0).first }
    }

    init(_ arguments: Arguments) throws {
        hostList = try HostList(arguments)
        let own = hostList?.own ?? arguments.value("host-name")
        names = [own, arguments.value("shared-name")].compactMap(\.self)
        nodeListen = hostList?.nodeListen ?? arguments.value("node-listen")
        guard own != nil else {
            guard names.isEmpty, nodeListen == nil else {
                throw UsageError(
                    "--shared-name and --node-listen need --host-name or --cluster-hosts")
            }
            configuredWeb = try TLSFlags.webFiles(
                arguments, listen: ServerCommands.listenAddress(arguments))
            plainClients = .nobody
            return
        }
        if let nodeListen { _ = try SocketAddress.numeric(nodeListen) }
        configuredWeb = try TLSFlags.files("tls", arguments)
        // Those clients go on that had plain HTTP before the host got its name.
        plainClients =
            configuredWeb == nil && arguments.isSet("insecure-plain-http") ? .all : .loopback
    }
}
