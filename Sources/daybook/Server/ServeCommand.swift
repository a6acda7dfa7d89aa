import CommandLine
import Diagnosis
import Linux
import Records
import Replica
import Server
import StoreCommands

/// `daybook serve`: a node and its gateway in one process, alone or as a member of a cluster.
struct ServeCommand {
    private let arguments: Arguments
    private let directory: String
    private let flags: MemberFlags
    private let gatewayFlags: GatewayFlags
    private let replicaSettings: ReplicaSettings
    private let store: (path: String, node: NodeID)
    private let certificates: HostCertificates
    private let renewal: CertificateRenewal
    private let local: LocalServer = .init()

    static func run(_ arguments: Arguments) throws {
        let greeting = ServeGreeting(directory: try ServerCommands.required(arguments, "data"))
        let signals = try Signals.Watch()
        try ServeCommand(arguments).serve(signals, greeting)
    }

    /// Checks the flags, and only then prepares the store and the certificates.
    private init(_ arguments: Arguments) throws {
        self.arguments = arguments
        directory = try ServerCommands.required(arguments, "data")
        let isMember = arguments.value("node-listen") != nil
        try UnitChoice.checkServe(directory, isMember: isMember)
        flags = try MemberFlags(arguments)
        let certifiedNames = flags.configuredWeb == nil ? flags.names : []
        _ = try certifiedNames.flatMap(SetupHosts.names)
        if let files = flags.configuredWeb { _ = try TLSContext.web(files) }
        gatewayFlags = try GatewayFlags(arguments)
        _ = try TargetKeyCommand.givenKey(arguments)
        replicaSettings = try ServerCommands.replicaSettings(arguments)
        _ = try SocketAddress.numeric(ServerCommands.listenAddress(arguments))
        store = try StartCheck.prepareServe(directory, isMember: isMember)
        certificates = HostCertificates(data: directory)
        renewal = try CertificateRenewal(
            certificates, names: certifiedNames, node: isMember ? store.node : nil,
            external: flags.configuredWeb)
    }

    private var web: TLSFiles? {
        flags.configuredWeb ?? (flags.names.isEmpty ? nil : certificates.web)
    }

    private func serve(_ signals: Signals.Watch, _ greeting: ServeGreeting) throws {
        let gateway = try gateway()
        var node = NodeConfiguration(directory: store.path)
        node.listen = flags.nodeListen
        node.security = try security(certificates.node)
        // Only a leader checks the token, and a member may never lead.
        if flags.nodeListen == nil { node.tokenCheck = greeting.makeTokenCheck() }
        node.settings = replicaSettings
        let peers = [node.security, gateway.security]
        try StartCheck.advising(on: directory) {
            node.settings.signer = try LogKeyFile.read(for: store.path)
            try EmbeddedServer.run(node, gateway) { port, stopper, renewer in
                try signals.stop(stopper)
                let url = ServerCommands.url(of: gateway, port: port)
                local.publish(url: url, gateway.web)
                let reload: @Sendable () -> Void = { [web, local] in
                    CertificateReload.web(web, renewer, publishing: local)
                    CertificateReload.peers(peers)
                }
                signals.onHangUp { [renewal] in
                    renewal.look()
                    reload()
                }
                try renewal.start(reload: reload)
                if let log = gateway.accessLog { signals.onHangUp { log.reopen() } }
                greeting.print(url: url)
            }
        }
        // The handler of SIGHUP keeps the server published.
        withExtendedLifetime(signals) {}
    }

    private func gateway() throws -> GatewayConfiguration {
        let genesisPath = "\(directory)/\(StoredFile.genesisName)"
        let file = try GenesisFile(reading: genesisPath)
        let genesis = file.genesis
        // The node tells the gateway all members and their present addresses.
        let own =
            genesis.members.first { $0.id == store.node } ?? Member(id: store.node, address: "")
        var configuration = try ServerCommands.gatewayConfiguration(
            arguments, clusterID: genesis.clusterID, members: [own], web: web, flags: gatewayFlags)
        configuration.share(descriptors: try Process.raiseDescriptorLimit())
        configuration.fitToHost(loops: 1)
        configuration.isRehearsal = file.isRehearsal
        configuration.fileSystem = FileSystemType.identity(of: store.path)
        configuration.plainClients = flags.plainClients
        configuration.security = try security(certificates.gateway)
        configuration.renewal = renewal.state
        configuration.targetKey = try TargetKeyCommand.file(arguments, genesis: genesisPath)
        configuration.genesisWord = TargetKeyCommand.word(genesisPath)
        configuration.installation = UnitChoice.installation(data: directory)
        configuration.host = host
        if flags.nodeListen != nil {
            configuration.hostSecrets = JoinArchive.secrets(
                of: directory, log: store.path, targetKey: configuration.targetKey?.path,
                web: externalWeb, arguments)
        }
        return configuration
    }

    /// The certificate for HTTPS, unless the host issues it itself.
    private var externalWeb: TLSFiles? {
        web.flatMap { files in
            renewal.state.withLock { $0.files.contains(files.certificate) } ? nil : files
        }
    }

    private var host: HostConfiguration {
        var host = HostConfiguration()
        host.isMember = flags.nodeListen != nil
        host.tokenPath = "\(directory)/\(StoredFile.tokenName)"
        host.authorityPath = certificates.webAuthority
        host.setup.sharedName = MemberFlags.sharedName(arguments)
        host.setup.sharedSettings = JoinArchive.sharedSettings(arguments)
        host.setup.certificateFile = externalWeb?.certificate ?? ""
        host.setup.keyFile = externalWeb?.key ?? ""
        host.reportKey = certificates.reportKey
        host.onListen = { [local] address in
            let name = ServerCommands.reachableHost(of: address)
            local.publish(url: "https://\(name):\(HostNetwork.port(of: address) ?? 0)")
        }
        return host
    }

    private func security(_ files: TLSFiles) throws(TLSFailure) -> PeerSecurity {
        flags.nodeListen == nil ? .plain : .mutual(try PeerCertificates(files))
    }
}
