import CommandLine
import Diagnosis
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

    /// The name of a single container that is given none, as in the guide.
    private static let containerName: String = "daybook"

    /// The host's name, and then the shared one; empty if the host does not certify itself.
    let names: [String]
    /// Further names for the certificate, as far as its authority permits them.
    let localNames: [String]
    let nodeListen: String?
    let hostList: HostList?
    /// The administrator's certificate for HTTPS.
    let configuredWeb: TLSFiles?
    let plainHTTP: PlainHTTP
    let plainClients: GatewayConfiguration.PlainClients

    /// The name that clients are given. A host's certificate may list further ones.
    static func sharedName(_ arguments: Arguments) -> String? {
        arguments.value("shared-name").flatMap { try? SetupHosts.names(in: $0).first }
    }

    /// The names that neighbouring containers use, whatever the shared name is: the short one of the
    /// shipped files, and the full one of a Kubernetes Service.
    private static func namesInContainers(_ arguments: Arguments) -> [String] {
        guard Installation.local.isContainer else { return [] }
        let service = sharedName(arguments).flatMap { $0.hasSuffix(".svc") ? $0 : nil }
        return [containerName] + (service.map { ["\($0).cluster.local"] } ?? [])
    }

    init(_ arguments: Arguments) throws {
        hostList = try HostList(arguments)
        nodeListen = hostList?.nodeListen ?? arguments.value("node-listen")
        let (given, shared) = (
            hostList?.own ?? arguments.value("host-name"), arguments.value("shared-name")
        )
        guard given != nil || shared == nil && nodeListen == nil else {
            throw UsageError("--shared-name and --node-listen need --host-name or --cluster-hosts")
        }
        if let nodeListen { _ = try SocketAddress.numeric(nodeListen) }
        let (web, plain) = (try TLSFlags.files("tls", arguments), PlainHTTP(arguments))
        (configuredWeb, plainHTTP) = (web, plain)
        let isSingleContainer = Installation.local.isContainer && nodeListen == nil
        let isMarked = arguments.value("data").map(PlainHTTP.isMarked) == true
        let certifiesItself = isSingleContainer && web == nil && (plain == .refused || isMarked)
        names = [given ?? (certifiesItself ? Self.containerName : nil), shared].compactMap(\.self)
        localNames =
            isSingleContainer || hostList != nil
            ? Self.namesInContainers(arguments) + HostList.localNames : []
        guard !names.isEmpty else {
            if plain != .inherited { _ = try ServerCommands.webFiles(arguments) }
            plainClients = .nobody
            return
        }
        // Those clients go on that had plain HTTP before the host got its name.
        plainClients = web == nil && plain != .refused ? .all : .loopback
    }
}
