import Bytes
import CommandLine
import Crypto
import Diagnosis
import Linux
import Records
import Restoration
import Server
import StoreCommands

/// `daybook setup`: a new cluster for several hosts, with an archive for each of them.
enum SetupCommand {
    private static let standardDirectory = "daybook-setup"
    private static let standardPort: UInt16 = 7400

    static func run(_ arguments: Arguments) throws -> ExitCode {
        let port = UInt16(
            try arguments.number("port", in: 1...UInt64(UInt16.max - 1))
                ?? UInt64(standardPort))
        let days = Int(try arguments.number("days", in: 1...3_650) ?? TLSCommand.standardDays)
        let shared = try arguments.value("shared-name").map(SetupHosts.names)
        if let names = arguments.value("add-host") {
            return try AddHosts.run(
                names, in: arguments.value("out") ?? standardDirectory,
                port: arguments.value("port") == nil ? nil : port, days: days, shared: shared,
                arguments)
        }
        guard arguments.origins["node"] != .flag else {
            throw UsageError("--node needs --add-host")
        }
        let asks = arguments.value("hosts") == nil && StandardStream.input.isTerminal
        let hosts =
            try asks
            ? ask("Hosts of the cluster, three or five, separated by commas: ") {
                text throws(UsageError) in try SetupHosts(text)
            } : SetupHosts(hosts(in: arguments))
        let directory =
            try asks && arguments.value("out") == nil
            ? ask("Directory for its files [\(standardDirectory)]: ") { text throws(UsageError) in
                let path = text.isEmpty ? standardDirectory : text
                try refuseExisting(path)
                return path
            } : arguments.value("out") ?? standardDirectory
        try refuseExisting(directory)
        let targets = try RestoredTargets(
            arguments, file: TargetKeyFile(beside: "\(directory)/genesis"))
        let source = try backup(in: arguments, for: directory)
        defer { source?.close() }
        let restored: (log: Restored, oldStores: OldStores)?
        do {
            restored = try make(
                hosts, in: directory, port: port, days: days, shared: shared ?? [], from: source,
                targets)
        } catch let error as SystemError {
            throw CommandFailure(
                .local,
                "\(directory) cannot be written: \(error)"
                    + (SmallFile.exists(directory)
                        ? ". Remove it before you run the command again" : ""))
        }
        StandardStream.output.write(next(hosts, directory, port, restored?.log))
        HostFiles.warnIfPrivileged(port)
        if let restored, let source {
            let checklist = RestoreChecklist(
                restored.log, from: source, hasNewTLS: true,
                targetKey: targets.installed,
                keyPlace: "beside the genesis file of each gateway",
                oldStores: restored.oldStores)
            StandardStream.output.write(
                source.summary + checklist.text)
        }
        return .done
    }

    /// Opens the backup that `--restore` names; nil for a cluster that begins empty.
    private static func backup(
        in arguments: Arguments, for directory: String
    ) throws -> RestoreSource? {
        if let path = arguments.value("restore") {
            return try RestoreSource(
                path, arguments, output: directory,
                oldStores: OldStores.list(in: Installation.local.dataDirectory))
        }
        guard arguments.origins["target-key"] != .flag else {
            throw UsageError("--target-key needs --restore")
        }
        for flag in [DamagedSource.flag, RestoredKeys.flag] + LaterSources.flags
        where arguments.value(flag.name) ?? "false" != "false" {
            throw UsageError("--\(flag.name) needs --restore")
        }
        guard arguments.value("until") == nil, !arguments.isSet("keep-tokens") else {
            throw UsageError("--until and --keep-tokens need --restore")
        }
        return nil
    }

    private static func hosts(in arguments: Arguments) throws(UsageError) -> String {
        guard let text = arguments.value("hosts") else { throw UsageError("--hosts is missing") }
        return text
    }

    private static func refuseExisting(_ directory: String) throws(UsageError) {
        guard !SmallFile.exists(directory) else {
            throw UsageError(
                "\(directory) already exists: name a new directory with --out")
        }
    }

    /// Asks until the answer is good.
    private static func ask<Answer>(
        _ question: String, _ read: (String) throws(UsageError) -> Answer
    ) throws -> Answer {
        while true {
            StandardStream.error.write(question)
            guard let line = readLine() else { throw UsageError("--hosts is missing") }
            do throws(UsageError) { return try read(line) } catch {
                StandardStream.error.write(Printable.text("\(error)") + "\n")
            }
        }
    }

    /// Writes all files. The archives come last: they are of no use without the others.
    private static func make(
        _ hosts: SetupHosts, in directory: String, port: UInt16, days: Int, shared: [String],
        from source: RestoreSource?, _ targets: RestoredTargets
    ) throws -> (log: Restored, oldStores: OldStores)? {
        let authority = try CertificateAuthority.make(name: "daybook cluster")
        let files = hosts.names.enumerated().map { place, host in
            HostFiles(node: NodeID(UInt32(place + 1)), host: host, port: port, sharedNames: shared)
        }
        try SmallFile.createDirectory(directory)
        try TLSCommand.write(authority, TLSCommand.paths(directory, "ca"))
        let genesisPath = "\(directory)/genesis"
        let entry = try Founding.writeCluster(
            files.map {
                Member(id: $0.node, address: SetupHosts.endpoint($0.host, port: $0.nodePort))
            }, genesis: genesisPath, token: "\(directory)/admin-token",
            restore: source.map { _ in GenesisFile.unfinishedRestore })
        let restored = try source.map { try restore($0, founding: entry, in: directory) }
        let file = try GenesisFile(entry, restore: restored?.log.name)
        if restored != nil { try file.write(to: genesisPath) }
        if let restored, let source { try targets.install(for: restored.log, from: source) }
        let targetKey = TargetKeyFile(beside: genesisPath)
        if !targetKey.exists, restored?.log.losses.needsTargetKey != true {
            try targetKey.write(.random())
        }
        for host in files {
            try host.write(
                in: directory, genesis: file, by: authority, days: days,
                firstStart: FirstStart.text(node: host.node, of: file.genesis.clusterID))
        }
        return restored
    }

    private static func restore(
        _ source: RestoreSource, founding genesis: Entry, in directory: String
    ) throws -> (log: Restored, oldStores: OldStores) {
        let path = "\(directory)/\(RestoredArchive.folder)"
        try SmallFile.createDirectory(path)
        let restored = try source.restore(into: DirectoryDisk(path: path), founding: genesis)
        let oldStores = OldStores(
            beside: try? StoreDirectory(path), in: Installation.local.dataDirectory,
            backups: source.otherBackups, named: source.later.named,
            omitsEvents: restored.parent.droppedEvents > 0, flags: " --token-file ADMIN-TOKEN")
        try RestoredArchive.pack(in: directory)
        return (restored, oldStores)
    }

    private static func next(
        _ hosts: SetupHosts, _ directory: String, _ port: UInt16, _ restored: Restored?
    ) -> String {
        var archives = hosts.names.map { "\(directory)/\(HostFiles.folder(of: $0)).tar" }
        var (contents, unpack) = ("", "")
        if let restored {
            archives.append("\(directory)/\(RestoredArchive.fileName)")
            contents =
                ", with the \(Counted.text(restored.size, "event")) of \(restored.parent.logName)"
            unpack = "\n  tar -xf \(RestoredArchive.fileName) -C \(HostFiles.data)"
        }
        let first = SetupHosts.endpoint(hosts.names[0], port: port)
        let even =
            hosts.names.count.isMultiple(of: 2)
            ? "note: \(hosts.names.count) hosts tolerate no more failures than "
                + "\(hosts.names.count - 1)\n" : ""
        return """
            a cluster of \(hosts.names.count) hosts is in \(directory)\(contents)
            \(even)next, on each host as root, with the package installed and that host's archive:
              daybook tls unpack \(HostFiles.folder(of: hosts.names[0])).tar\(unpack)
              systemctl enable --now daybook-node daybook-gateway
            then, from here:
              daybook status --to https://\(first) --ca \(directory)/ca.pem \\
                --token-file \(directory)/admin-token
            Keep \(directory) in a safe place off these hosts: its keys give full access to the
            cluster, and replacing a host needs them. Delete the archives once they are unpacked:
              rm \(archives.joined(separator: " "))

            """
    }
}

extension SetupCommand {
    static let commands: [Command] = [
        Command(
            words: ["setup"],
            summary: "create a cluster for several hosts, with an archive for each",
            details:
                "Writes the genesis file, an administrator token, certificates, and HOST.tar for "
                + "each host.\n"
                + "On a terminal, prompts for the hosts if --hosts is not given. With "
                + "--restore, also writes\n"
                + "restored.tar for all hosts and lists what the backup does not restore.",
            flags: [
                .value("hosts", "HOST,…", "names or addresses of the hosts, three or five"),
                .value(
                    "shared-name", "NAME",
                    "a name for all hosts, which their HTTPS certificates include"),
                .value("out", "DIR", "output directory to create (default: daybook-setup)"),
                .value(
                    "port", "N",
                    "gateway port; nodes use the next one (default: 7400)"),
                .value(
                    "days", "N",
                    "days that certificates are valid (default: \(TLSCommand.standardDays))"),
                .value(
                    "add-host", "HOST,…", "create archives for new hosts of the cluster in --out"),
                .value("node", "ID", "with --add-host: node id of the first new host"),
                .value("restore", "BACKUP", "start the cluster from this backup"),
                .value(
                    "until", "SEQ|TIME",
                    "with --restore: leave out events from this sequence or time on"),
                .toggle("keep-tokens", "with --restore: keep the old cluster's tokens valid"),
                DamagedSource.flag,
                RestoredTargets.flag, RestoredKeys.flag,
            ] + LaterSources.flags,
            examples: [
                "daybook setup --hosts db1.example.com,db2.example.com,db3.example.com --out setup",
                "daybook setup --hosts 10.0.0.1,10.0.0.2,10.0.0.3 --port 8400",
                "daybook setup --add-host db4.example.com --out setup",
                "daybook setup --hosts 10.0.0.1,10.0.0.2,10.0.0.3 --restore /backup/daybook",
            ], run: SetupCommand.run)
    ]
}
