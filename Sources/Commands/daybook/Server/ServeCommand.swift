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
    private let local: LocalServer
    private let admission: HostAdmission?
    private let backup: NightlyBackup?
    private let volumeLock: VolumeLock?

    static func run(_ arguments: Arguments) throws {
        let greeting = ServeGreeting(
            directory: try ServerCommands.required(arguments, "data"),
            makesToken: arguments.value("cluster-hosts") != nil)
        let signals = try Signals.Watch()
        try ServeCommand(arguments, signals).serve(signals, greeting)
    }

    /// Checks the flags, and only then prepares the store and the certificates.
    private init(_ arguments: Arguments, _ signals: Signals.Watch) throws {
        self.arguments = arguments
        directory = try ServerCommands.required(arguments, "data")
        let isMember = ["node-listen", "cluster-hosts"].contains { arguments.value($0) != nil }
        try UnitChoice.checkServe(directory, isMember: isMember)
        try ServerSettings.checkBeforeFounding(by: "serve", arguments)
        flags = try MemberFlags(arguments)
        let certifiedNames = flags.configuredWeb == nil ? flags.names : []
        _ = try certifiedNames.flatMap(SetupHosts.names)
        if let files = flags.configuredWeb { _ = try TLSContext.web(files) }
        gatewayFlags = try GatewayFlags(arguments)
        _ = try TargetKeyCommand.givenKey(arguments)
        replicaSettings = try ServerCommands.replicaSettings(arguments)
        _ = try SocketAddress.numeric(ServerCommands.listenAddress(arguments))
        // A server with a store starts all the same, and its failed backup becomes a finding.
        if let destination = arguments.value(NightlyBackup.flag.name),
            case .new? = try? StoreLayout(directory)
        {
            try BackupLocation.refuseUnusable(destination, dataDirectory: directory)
        }
        let backsUp = arguments.value(NightlyBackup.flag.name) != nil
        local = LocalServer(fallback: backsUp ? "\(directory)/address" : nil)
        backup = try NightlyBackup(arguments, addressFile: local.path)
        let listed = flags.hostList.map { [directory] in
            (list: $0, survey: CopySurvey($0, root: directory, arguments))
        }
        let filled = try listed.map { [local] in
            try VacantVolume.fill($0.list, arguments, signals, local, $0.survey)
        }
        let founds = filled?.founds
        volumeLock = filled?.lock
        store = try StartCheck.prepareServe(directory, isMember: isMember && founds != true) {
            [directory, flags] in
            if founds == nil { try HostBackups(root: directory, arguments).checkBeforeFounding() }
            guard Installation.local.isContainer, flags.plainHTTP == .refused else { return }
            try PlainHTTP.mark(directory)
        }
        certificates = HostCertificates(data: directory)
        renewal = try CertificateRenewal(
            certificates, names: certifiedNames, node: isMember ? store.node : nil,
            external: flags.configuredWeb, listed: flags.hostList?.names ?? [],
            local: flags.localNames)
        admission = try listed.map { [directory, store, local] in
            try HostAdmission(
                $0.list, root: directory, node: store.node, local: local, survey: $0.survey)
        }
    }

    private var plainClients: GatewayConfiguration.PlainClients {
        flags.plainClients == .all && flags.hostList != nil && PlainHTTP.isMarked(directory)
            ? .loopback : flags.plainClients
    }

    private var web: TLSFiles? {
        flags.configuredWeb ?? (flags.names.isEmpty ? nil : certificates.web)
    }

    private func serve(_ signals: Signals.Watch, _ greeting: ServeGreeting) throws {
        let gateway = try gateway()
        var node = NodeConfiguration(directory: store.path)
        node.listen = flags.nodeListen
        node.unit = UnitChoice.running(Installation.serve.nodeUnit)
        node.security = try security(certificates.node)
        // Only a leader checks the token, and a member may never lead.
        if flags.nodeListen == nil { node.tokenCheck = greeting.makeTokenCheck() }
        node.settings = replicaSettings
        let peers = [node.security, gateway.security]
        try StartCheck.advising(on: directory) {
            node.settings.signer = try LogKeyFile.read(for: store.path)
            try EmbeddedServer.run(node, gateway) { server in
                try signals.stop { [backup, stopper = server.stopper] in
                    backup?.stop()
                    stopper()
                }
                let url = ServerCommands.url(of: gateway, port: try server.localPort())
                local.publish(url: url, gateway.web)
                let reload: @Sendable () -> Void = { [web, local, renewer = server.renewer] in
                    CertificateReload.web(web, renewer, publishing: local)
                    CertificateReload.peers(peers)
                }
                signals.onHangUp { [renewal] in
                    renewal.look()
                    reload()
                }
                try renewal.start(reload: reload)
                if let log = gateway.accessLog { signals.onHangUp { log.reopen() } }
                try backup?.start(cluster: gateway.clusterID, inspect: server.inspector)
                try admission?.start(inspect: server.inspector)
                greeting.print(url: url)
            }
        }
        // The handler of SIGHUP keeps the server published.
        withExtendedLifetime((signals, volumeLock)) {}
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
        configuration.plainClients = plainClients
        configuration.settingFindings = IgnoredSettings(of: "serve", arguments)
            .findings(on: flags.names.first ?? ThisHost.name)
        configuration.security = try security(certificates.gateway)
        configuration.renewal = renewal.state
        configuration.targetKey = try TargetKeyCommand.file(arguments, genesis: genesisPath)
        configuration.genesisWord = TargetKeyCommand.word(genesisPath)
        configuration.installation = UnitChoice.installation(data: directory)
        configuration.installation?.hasHostList = flags.hostList != nil
        configuration.installation?.makesBackups = backup != nil
        var host = host
        if !file.isRehearsal {
            let keys = try KeyUpload.check(arguments, on: flags.names.first ?? ThisHost.name)
            host.setupFindings = { [others = host.setupFindings] in others($0) + keys() }
        }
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
        host.setup.sharedSettings =
            JoinArchive.sharedSettings(arguments) + (flags.hostList?.sharedSettings ?? [])
        host.enrolment = admission?.status
        let check = SetupCheck(
            flags, data: directory, backups: arguments.value(NightlyBackup.flag.name),
            takesPlainHTTP: plainClients == .all,
            listen: ServerCommands.listenAddress(arguments), renewal: renewal.state)
        host.setupFindings = { check.findings(in: $0) }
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
