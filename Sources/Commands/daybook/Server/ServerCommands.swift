import Bytes
import CommandLine
import Consensus
import Delivery
import Diagnosis
import Gateway
import Linux
import Records
import Replica
import SegmentLog
import Server
import StoreCommands

/// The commands that run or make parts of a cluster: init, node, gateway.
enum ServerCommands {
    static func required(_ arguments: Arguments, _ flag: String) throws -> String {
        guard let value = arguments.value(flag) else { throw NodeFailure("--\(flag) is missing") }
        return value
    }

    // MARK: init

    static func initializeCluster(_ arguments: Arguments) throws {
        let genesisPath = try required(arguments, "genesis")
        let tokenPath = try required(arguments, "admin-token-file")
        for path in [genesisPath, tokenPath, LogKeyFile.path(beside: genesisPath)]
        where SmallFile.exists(path) {
            throw NodeFailure(
                "\(path) already exists: choose another path for the new cluster")
        }
        let members = try Founding.founders(try required(arguments, "members"))
        let entry = try Founding.writeCluster(members, genesis: genesisPath, token: tokenPath)
        let genesis = try Genesis(entry)
        let keyPath: String = LogKeyFile.path(beside: genesisPath)
        let keyLine: String =
            SmallFile.exists(keyPath)
            ? "signing key: \(keyPath) (secret; copy it to each node with the genesis)\n" : ""
        StandardStream.output.write(
            "cluster \(genesis.clusterID) of \(Counted.text(members.count, "member")): "
                + "\(genesisPath)\n"
                + "administrator's token: \(tokenPath)\n"
                + "\(keyLine)next: init and start the nodes and a gateway, then create the first "
                + "administrator:\n"
                + "  daybook user create EMAIL --cluster-administrator \\\n"
                + "    --password-file FILE --token-file \(tokenPath)\n")
    }

    static func initializeNode(_ arguments: Arguments) throws {
        let genesisPath = try required(arguments, "genesis")
        let file = try GenesisFile(reading: genesisPath)
        let (entry, genesis) = (file.entry, file.genesis)
        guard let number = UInt32(try required(arguments, "node")), number > 0 else {
            throw UsageError("--node takes a node ID: a number from 1")
        }
        let isJoining = arguments.isSet("join")
        if !isJoining { try file.requireEmptyStart(genesisPath) }
        let directory = try required(arguments, "data")
        try NodeDirectory.found(
            directory, genesis: entry, node: NodeID(number),
            incarnation: Identifier.random(), joining: isJoining)
        try LogKeyFile.copy(beside: genesisPath, to: directory)
        LogKeyFile.warnIfMissing(beside: genesisPath, in: directory)
        StandardStream.output.write(
            "node \(number) of cluster \(genesis.clusterID): \(directory)\n"
                + (isJoining
                    ? "next: daybook member add \(number) --address HOST:PORT, and\n"
                        + "      daybook node --data \(directory) --listen HOST:PORT\n" : ""))
    }

    // MARK: node

    static func runNode(_ arguments: Arguments) throws {
        let directory = try required(arguments, "data")
        try UnitChoice.checkNodeOrGateway()
        try StartCheck.prepareNode(directory)
        try StartCheck.advising(on: directory) { try runNode(in: directory, arguments) }
    }

    private static func runNode(in directory: String, _ arguments: Arguments) throws {
        var configuration = NodeConfiguration(directory: directory)
        configuration.listen = arguments.value("listen")
        configuration.unit = UnitChoice.running(Installation.separate.nodeUnit)
        configuration.addresses = try arguments.value("nodes").map(Founding.members) ?? []
        configuration.settings = try replicaSettings(arguments)
        configuration.security = try TLSFlags.security(arguments)
        let web = try TLSFlags.monitorFiles(arguments)
        try ServerSettings.checkBeforeFounding(by: "node", arguments)
        try FirstStart.prepare(configuration.directory, arguments)
        configuration.settings.signer = try LogKeyFile.read(for: configuration.directory)
        _ = try Process.raiseDescriptorLimit()
        let signals = try Signals.Watch()
        signals.onHangUp { [security = configuration.security] in
            CertificateReload.peers([security])
        }
        if let address = arguments.value("http-listen") {
            let monitor = try NodeMonitor(
                listen: address, web: try web.map(TLSContext.web), of: configuration,
                version: Version.text)
            signals.onHangUp { CertificateReload.web(web, monitor.renew) }
            configuration.monitor = monitor
        }
        try NodeServer.run(configuration) { try signals.stop($0) }
    }

    static func replicaSettings(_ arguments: Arguments) throws -> ReplicaSettings {
        var settings = ReplicaSettings()
        let timeout = try milliseconds(arguments, "election-timeout-ms", default: 500)
        settings.consensus.electionTimeoutNanoseconds = timeout
        settings.consensus.heartbeatNanoseconds = timeout / 5
        settings.statusNanoseconds = min(timeout / 5, settings.statusNanoseconds)
        settings.compactionSchedule = try schedule(arguments)
        settings.findsOldestEvent = true
        settings.uncompressedSegments =
            arguments.value("uncompressed-segments") == "all"
            ? Int.max : Int(try arguments.number("uncompressed-segments", in: 0...1_000_000) ?? 2)
        try settings.sizeReaders(arguments)
        settings.erasurePauseNanoseconds = 1_000_000_000
        if let bytes = try arguments.number("segment-bytes", in: 65_536...1 << 30) {
            settings.segmentBytes = Int(bytes)
        }
        if let seconds = try arguments.seconds(
            "scrub-period-s", in: 1...31_536_000, allowsNumber: true)
        {
            settings.scrubPeriodNanoseconds = seconds * 1_000_000_000
        }
        if let seconds = try arguments.seconds(
            "checkpoint-every-s", in: 1...86_400, allowsNumber: true)
        {
            settings.checkpointNanoseconds = seconds * 1_000_000_000
            settings.treeNanoseconds = min(
                settings.treeNanoseconds, settings.checkpointNanoseconds / 4)
        }
        if let rate = try arguments.number("fetch-mib-per-s", in: 1...10_000) {
            settings.fetchBytesPerSecond = rate * 1_024 * 1_024
        }
        return settings
    }

    /// When the leader compacts by itself.
    static func schedule(_ arguments: Arguments) throws(UsageError) -> CompactionSchedule? {
        let policy = arguments.value("compact-policy") ?? "latest"
        guard let order = CompactionOrder(policy, sealsFirst: false) else {
            throw UsageError(
                "--compact-policy takes \(CompactionOrder.policySyntax), not \"\(policy)\"")
        }
        let range = 60...UInt64(RetentionSetting.intervalSeconds.upperBound)
        guard let seconds = try arguments.seconds("compact-every", in: range) else { return nil }
        return CompactionSchedule(periodMicroseconds: seconds * 1_000_000, order: order)
    }

    private static func milliseconds(
        _ arguments: Arguments, _ flag: String, default standard: UInt64
    ) throws -> UInt64 {
        guard let text = arguments.value(flag) else { return standard * 1_000_000 }
        guard let value = UInt64(text), (10...600_000).contains(value) else {
            throw NodeFailure("--\(flag) takes milliseconds from 10 to 600000")
        }
        return value * 1_000_000
    }

    // MARK: gateway

    static func runGateway(_ arguments: Arguments) throws {
        // In front of all else: the access log has a thread.
        let signals = try Signals.Watch()
        try UnitChoice.checkNodeOrGateway()
        var configuration = try separateGateway(arguments)
        configuration.settingFindings = IgnoredSettings(of: "gateway", arguments)
            .findings(on: ThisHost.name)
        let server = try GatewayServer(configuration)
        try signals.stop(server.stopper)
        let local = LocalServer()
        defer { withExtendedLifetime(local) {} }
        local.publish(url: url(of: configuration, port: try server.localPort()), configuration.web)
        let (web, renewer) = (try webFiles(arguments), server.renewer)
        signals.onHangUp { CertificateReload.web(web, renewer, publishing: local) }
        signals.onHangUp { [security = configuration.security] in
            CertificateReload.peers([security])
        }
        if let log = configuration.accessLog { signals.onHangUp { log.reopen() } }
        Supervisor.present.ready("listens on \(configuration.listen)")
        try server.run()
    }

    /// The configuration that the flags of `daybook gateway` give.
    static func separateGateway(_ arguments: Arguments) throws -> GatewayConfiguration {
        let file = try GenesisFile(reading: try required(arguments, "genesis"))
        let genesis = file.genesis
        let given = try arguments.value("nodes").map { try nodes($0, of: genesis) }
        var configuration = try gatewayConfiguration(
            arguments, clusterID: genesis.clusterID, members: given ?? genesis.members,
            web: try webFiles(arguments), flags: try GatewayFlags(arguments))
        configuration.addresses = given ?? []
        configuration.isRehearsal = file.isRehearsal
        configuration.installation = UnitChoice.installation(data: nil)
        configuration.unit = UnitChoice.running(Installation.separate.gatewayUnit)
        configuration.targetKey = try TargetKeyCommand.file(
            arguments, genesis: try required(arguments, "genesis"))
        configuration.genesisWord = TargetKeyCommand.word(try required(arguments, "genesis"))
        configuration.security = try TLSFlags.security(arguments)
        for member in given ?? genesis.members {
            try configuration.security.check(member.address)
        }
        configuration.share(descriptors: try Process.raiseDescriptorLimit())
        configuration.fitToHost(loops: try arguments.number("loops", in: 1...64).map { Int($0) })
        return configuration
    }

    /// Changes where `serve` and `gateway` listen by default. The image sets it: DAYBOOK_LISTEN would
    /// move nodes too, and override a configuration file.
    static let defaultListenVariable: String = "DAYBOOK_DEFAULT_LISTEN"

    static var defaultListenAddress: String {
        Environment.value(defaultListenVariable).flatMap { $0.isEmpty ? nil : $0 }
            ?? "127.0.0.1:7400"
    }

    static func listenAddress(_ arguments: Arguments) -> String {
        arguments.value("listen")
            ?? (arguments.value("cluster-hosts") == nil ? defaultListenAddress : "*:7400")
    }

    static func webFiles(_ arguments: Arguments) throws -> TLSFiles? {
        try TLSFlags.webFiles(arguments, listen: listenAddress(arguments))
    }

    /// Reads `ID=HOST:PORT,…`, any members, or the addresses of all founders in the order of their ids.
    private static func nodes(_ text: String, of genesis: Genesis) throws -> [Member] {
        guard !text.contains("=") else { return try Founding.members(text) }
        let addresses = text.split(separator: ",").map(String.init)
        guard addresses.count == genesis.members.count else {
            throw NodeFailure(
                "--nodes names \(Counted.text(addresses.count, "address", "addresses")) for "
                    + "\(Counted.text(genesis.members.count, "founder")); "
                    + "write ID=HOST:PORT,… to name other members")
        }
        return zip(genesis.members, addresses).map { Member(id: $0.id, address: $1) }
    }

    static func gatewayConfiguration(
        _ arguments: Arguments, clusterID: Identifier, members: [Member], web: TLSFiles?,
        flags: GatewayFlags
    ) throws -> GatewayConfiguration {
        var configuration = GatewayConfiguration(
            listen: listenAddress(arguments), clusterID: clusterID,
            members: members, version: Version.text)
        configuration.zones = ZoneDatabase.machinePath
        configuration.web = try web.map { files throws(TLSFailure) in
            try .web(files)
        }
        flags.apply(to: &configuration)
        configuration.accessLog = try arguments.value("access-log").map { try AccessLog($0) }
        return configuration
    }

    static func gatewaySettings(_ arguments: Arguments) throws -> GatewaySettings {
        var settings = GatewaySettings()
        settings.requestDeadlineNanoseconds = try milliseconds(
            arguments, "request-deadline-ms", default: 5_000)
        settings.clientRegistrationURL = arguments.value("client-registration-url")
        settings.consoleApplication = arguments.value("console-application")
        settings.consoleURL = try arguments.value("console-url").map {
            text throws(UsageError) in
            guard (try? ServiceAddress(text)) != nil else {
                throw UsageError(
                    "--console-url takes a URL, such as https://daybook.example.com/console/")
            }
            return text.hasSuffix("/") ? text : text + "/"
        }
        try AbuseFlags.read(arguments, into: &settings)
        return settings
    }

    static func url(of gateway: GatewayConfiguration, port: UInt16) -> String {
        "\(gateway.web == nil ? "http" : "https")://\(reachableHost(of: gateway.listen)):\(port)"
    }

    /// The host part of a URL at which this machine reaches a server that listens on `address`.
    static func reachableHost(of address: String) -> Substring {
        switch address[..<(address.lastIndex(of: ":") ?? address.endIndex)] {
        case "*", "0.0.0.0": "127.0.0.1"
        case "[::]": "[::1]"
        case let host: host
        }
    }
}
