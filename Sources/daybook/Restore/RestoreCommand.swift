import Bytes
import ClientCommands
import JSON
import Linux
import Records
import Restoration
import SegmentLog
import Server

/// `daybook restore DIR --data NEW`: a new cluster on the events of a backup, or of a node whose cluster is
/// lost.
enum RestoreCommand {
    static let commands: [Command] = [
        Command(
            words: ["restore"], operands: "DIR", operandCount: 1,
            summary: "make a new data directory from a backup",
            details: """
                DIR is the backup, and is not changed. Afterwards, start `daybook serve --data NEW`.
                There is a new administrator's token, and old tokens stop working without --keep-tokens.

                If a cluster has lost most of its nodes for good, DIR can also be the data directory of
                a surviving node, which must be stopped. --genesis, --node and --members are for
                restoring to several nodes.
                """,
            flags: [
                .value(
                    "data", "NEW", "data directory to create; must be absent or empty",
                    isRequired: true),
                .value("until", "SEQ", "leave out the events from this sequence number on"),
                .toggle("keep-tokens", "keep the tokens in the backup valid"),
                DamagedSource.flag,
                RestoredTargets.flag,
                .value("genesis", "FILE", "genesis file of the new cluster, from `init cluster`"),
                .value("node", "ID", "id of the member to restore (default: 1)"),
                .value("members", "ID=HOST:PORT,…", "without --genesis: the new cluster's nodes"),
                .value(
                    "admin-token-file", "FILE", "without --genesis: where to write the new token"),
                .json,
            ],
            examples: [
                "daybook restore /backup/daybook --data ./restored",
                "daybook restore /backup/daybook --data ./part --until 46120",
                "daybook restore /backup/daybook --data /var/lib/daybook/2 --genesis genesis "
                    + "--node 2",
            ], run: run)
    ]

    static func run(_ arguments: Arguments) throws -> ExitCode {
        guard let data = arguments.value("data") else { throw UsageError("--data is missing") }
        let node = NodeID(UInt32(try arguments.number("node", in: 1...UInt64(UInt32.max)) ?? 1))
        let genesisPath = arguments.value("genesis") ?? data + "/genesis"
        let keyFile =
            arguments.value("genesis").map(TargetKeyCommand.standardFile(genesis:))
            ?? TargetKeyFile(outside: data)
        let targets = try RestoredTargets(arguments, file: keyFile)
        let source = try RestoreSource(arguments.positional[0], arguments, output: data)
        defer { source.close() }
        let handover = try Handover(of: data)
        let target = try create(data)
        let (file, files) = try founding(arguments, data)
        guard file.genesis.members.contains(where: { $0.id == node }) else {
            throw CommandFailure(
                .local,
                "node \(node) is not a member of the new cluster. Without --genesis, its only node is 1"
            )
        }
        let restored = try source.restore(into: target, founding: file.entry)
        if files == nil {
            try requireMatch(file, at: genesisPath, restored, data)
        } else {
            try GenesisFile(file.entry, restore: restored.name)
                .write(to: genesisPath)
        }
        try LogKeyFile.copy(beside: genesisPath, to: data)
        try targets.install(for: restored, from: source, owner: handover?.owner)
        do throws(DiskError) {
            try RestoreSource.identify(target, as: node, restored.manifest)
        } catch { throw source.failure(.target(error), writing: target) }
        try handover?.perform()
        let checklist = RestoreChecklist(
            restored, lostNode: source.lostNode, hasNewTLS: false,
            targetKey: targets.installed, keyPlace: "to \(keyFile.path)")
        if arguments.isSet("json") {
            StandardStream.output.write(json(restored, file.genesis, checklist))
        } else {
            StandardStream.output.write(
                text(restored, file.genesis, data, files, node) + (handover?.text ?? "")
                    + checklist.text)
        }
        return .done
    }

    // MARK: Directories

    /// Root restores for the service: the new files go to whoever owns the directory they are made in.
    private struct Handover {
        let owner: FileOwner
        /// The directory whose owner counts.
        private let model: String
        /// The data directory, and those above it that are new.
        private var directories: [String]

        /// nil if the files can stay with the user who runs the command.
        init?(of data: String) throws(SystemError) {
            guard SystemUser.isRoot else { return nil }
            model = SmallFile.exists(data) ? data : RestoreSource.existingDirectory(above: data)
            owner = try FileOwner(of: model)
            guard owner.user != 0 else { return nil }
            // With the dot, `data` may be a symbolic link to another disk.
            directories = [SmallFile.exists(data) ? data + "/." : data]
            var parent: String = SmallFile.parent(of: data)
            while !SmallFile.exists(parent) {
                directories.append(parent)
                parent = SmallFile.parent(of: parent)
            }
        }

        func perform() throws(SystemError) {
            for directory in directories { try owner.take(directory: directory) }
        }

        var text: String { "the files belong to the owner of \(model)\n" }
    }

    private static func create(_ path: String) throws(CommandFailure) -> DirectoryDisk {
        let disk: DirectoryDisk
        do throws(SystemError) {
            try SmallFile.createDirectory(path)
            disk = try DirectoryDisk(path: path)
        } catch { throw .local(error) }
        let names: [String]
        do throws(DiskError) {
            names = try disk.list()
        } catch { throw CommandFailure(.local, "\(error.operation) \(path): errno \(error.code)") }
        guard names.isEmpty else {
            throw CommandFailure(
                .local, "\(path) is not empty: restore into a new directory")
        }
        return disk
    }

    /// The genesis of the new cluster, and where it and its token are when they were made here.
    private static func founding(
        _ arguments: Arguments, _ data: String
    ) throws -> (GenesisFile, (genesis: String, token: String)?) {
        if let path = arguments.value("genesis") { return (try GenesisFile(reading: path), nil) }
        let members = try Founding.founders(arguments.value("members") ?? "1=127.0.0.1:7401")
        let genesis = data + "/genesis"
        let token = arguments.value("admin-token-file") ?? data + "/admin-token"
        guard !SmallFile.exists(token) else {
            throw CommandFailure(
                .local, "\(token) already exists: choose another --admin-token-file")
        }
        do {
            let restore = GenesisFile.unfinishedRestore
            let entry = try Founding.writeCluster(
                members, genesis: genesis, token: token, restore: restore)
            return (try GenesisFile(entry, restore: restore), (genesis, token))
        } catch let error as SystemError {
            throw CommandFailure(.local, "\(error)" + RestoreSource.incomplete(data))
        }
    }

    private static func requireMatch(
        _ file: GenesisFile, at path: String, _ restored: Restored, _ data: String
    ) throws(CommandFailure) {
        guard let restore = file.restore, !file.names(restored.manifest) else { return }
        throw CommandFailure(
            .refused,
            "\(path) belongs to a restore \(restore), but this is a restore "
                + "\(restored.name). All members need the same backup, --until "
                + "and --keep-tokens"
                + RestoreSource.incomplete(data))
    }

    // MARK: Answers

    private static func text(
        _ restored: Restored, _ genesis: Genesis, _ data: String,
        _ files: (genesis: String, token: String)?, _ node: NodeID
    ) -> String {
        var text =
            "\(data): node \(node) of cluster \(genesis.clusterID), with the "
            + "\(Counted.text(restored.size, "event")) of cluster \(restored.parent.clusterID)\n"
        if let files {
            text += "genesis: \(files.genesis)\nadministrator's token: \(files.token)\n"
        }
        if genesis.members.count > 1 {
            text += "restore the other members from the same backup, with the same options\n"
        }
        if files == nil {
            text += "use this genesis for no other restore: two logs would sign under one name\n"
        }
        return text
    }

    private static func json(
        _ restored: Restored, _ genesis: Genesis, _ checklist: RestoreChecklist
    ) -> [UInt8] {
        var output: [UInt8] = []
        var object = JSONObjectWriter(to: &output)
        object.member("cluster_id", "\(genesis.clusterID)", to: &output)
        object.member("parent_cluster_id", "\(restored.parent.clusterID)", to: &output)
        object.member("parent_size", restored.size.value, to: &output)
        object.member("parent_state_sha256", "\(restored.parent.state)", to: &output)
        if let end = restored.lastRecordedAt {
            object.member("log_ends_at", RFC3339.text(end), to: &output)
        }
        if let cut = restored.cut { object.member("damage", cut, to: &output) }
        object.member("parent_log", restored.parent.logName, to: &output)
        if let root = restored.parent.root { object.member("parent_root", root, to: &output) }
        restored.parent.loss.addMembers(to: &object, &output)
        object.member("dropped_events", restored.parent.droppedEvents, to: &output)
        object.member("checklist", checklist.items, to: &output)
        object.close(to: &output)
        return output + [0x0A]
    }
}
