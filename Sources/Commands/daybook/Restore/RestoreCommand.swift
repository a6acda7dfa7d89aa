import Bytes
import CommandLine
import Diagnosis
import JSON
import Linux
import Records
import Restoration
import SegmentLog
import Server
import StoreCommands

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

                With --replace, NEW is the directory of a stopped `serve`, and may be DIR itself. The store
                that is there is moved aside. Its target key and certificates stay. The command lists what
                that store and other dated backups have beyond the backup, and how to get it back.
                Their erasures, holds and withdrawals of access are repeated before the first start.

                DIR may be s3://BUCKET/PREFIX. The keys and settings there come back too, which needs
                DAYBOOK_BACKUP_SECRET or the cluster's secret. With --until TIME, the command chooses
                among dated backups.

                With DAYBOOK_CLUSTER_HOSTS set, give only DIR: the command replaces this host's store, and
                keeps the tokens unless --keep-tokens=false. The server of an empty host may keep running.

                If a cluster has lost most of its nodes for good, DIR can also be the data directory of
                a surviving node, which must be stopped. --genesis, --node and --members are for
                restoring to several nodes.

                With --json, log_ends_at is the time of the last entry, and damage describes any damage.
                With --replace, set_aside names the old data directory.
                """,
            flags: [
                .value(
                    "data", "NEW",
                    "data directory to create; absent or empty, unless with --replace",
                    isRequired: true),
                Flag.toggle("replace", "put the result in place of the store in NEW")
                    .withoutVariable,
                Flag.toggle(
                    "rehearsal",
                    "only practise: the new store sends nothing, and is never backed up"
                )
                .withoutVariable,
                .value(
                    "until", "SEQ|TIME",
                    "leave out the events from this sequence on, or those recorded since TIME"),
                .toggle("keep-tokens", "keep the tokens in the backup valid"),
                DamagedSource.flag,
            ] + LaterSources.flags + [
                RestoredTargets.flag, RestoredKeys.flag,
                .value("genesis", "FILE", "genesis file of the new cluster, from `init cluster`"),
                .value("node", "ID", "id of the member to restore (default: 1)"),
                .value("members", "ID=HOST:PORT,…", "without --genesis: the new cluster's nodes"),
                .value(
                    "admin-token-file", "FILE", "without --genesis: where to write the new token"),
                .json,
            ],
            examples: [
                "daybook restore /backup/daybook --data ./restored",
                "daybook restore /backup/daybook --data ./trial --rehearsal",
                "daybook restore /backup/daybook --data /var/lib/daybook --replace --keep-tokens",
                "daybook restore /backup/daybook --data ./part --until 46120",
                "daybook restore s3://audit/daybook --data ./part --until '2026-03-01 14:00'",
                "daybook restore /backup/daybook --data /var/lib/daybook/2 --genesis genesis "
                    + "--node 2",
            ], run: run)
    ]

    static func run(_ words: Arguments) throws -> ExitCode {
        let arguments = try ListedRestore.completing(words)
        guard let given = arguments.value("data") else { throw UsageError("--data is missing") }
        let node = NodeID(UInt32(try arguments.number("node", in: 1...UInt64(UInt32.max)) ?? 1))
        let replacement = try replacement(of: given, arguments)
        let root = replacement?.root ?? given
        let genesisPath = arguments.value("genesis") ?? root + "/genesis"
        let keyFile =
            replacement != nil
            ? TargetKeyFile(beside: genesisPath)
            : arguments.value("genesis").map(TargetKeyCommand.standardFile(genesis:))
                ?? TargetKeyFile(path: TargetKeyPath.ofRestore(into: root))
        let targets = try RestoredTargets(
            arguments, file: keyFile, former: replacement?.oldTargetKey)
        let data = replacement?.staging ?? root
        let source = try RestoreSource(
            arguments.positional[0], arguments, output: data, replacing: replacement)
        defer { source.close() }
        defer { replacement?.discard() }
        try replacement?.begin(from: source)
        let isSalvage = replacement?.isOwn(source.directory) == true
        let isRehearsal = arguments.isSet("rehearsal") || isSalvage && source.directory.isRehearsal
        if isRehearsal { try replacement?.requireSpare() }
        if replacement != nil, !isRehearsal { try source.askAboutTokens(arguments) }
        let handover = try Handover(of: data, like: replacement?.oldLog)
        let (restored, genesis) = try build(
            data, as: node, from: source, isRehearsal: isRehearsal, arguments)
        let keys = try source.installKeys(
            in: root, targetKey: keyFile, replacing: replacement, isRehearsal: isRehearsal,
            owner: handover?.owner, arguments)
        try targets.install(for: restored, from: source, owner: handover?.owner)
        if replacement == nil, Installation.local.isContainer { try PlainHTTP.mark(root) }
        try handover?.perform()
        let aside = try replacement?.install(owner: handover?.owner)
        let keyPath = TargetKeyPath.standard(genesis: genesisPath)
        let token = arguments.value("admin-token-file") ?? root + "/admin-token"
        let checklist = RestoreChecklist(
            restored, from: source, hasNewTLS: false, keys: keys,
            targetKey: targets.installed, keyPlace: "to \(keyPath)", isRehearsal: isRehearsal,
            oldStores: isRehearsal || isSalvage
                ? OldStores()
                : OldStores(
                    beside: try? StoreDirectory(root), in: root, backups: source.otherBackups,
                    named: source.later.named,
                    omitsEvents: restored.parent.droppedEvents > 0,
                    flags: (arguments.value("genesis") == nil
                        ? " --token-file \(ShellWord.quoted(token))" : "")))
        if arguments.isSet("json") {
            StandardStream.output.write(
                json(restored, genesis, checklist, from: source, aside: aside))
            return .done
        }
        let files = arguments.value("genesis") == nil ? (genesisPath, token) : nil
        let lines = [
            source.summary, keys?.text,
            targets.installed.map { _ in "target key: \(keyPath)\n" }, handover?.text,
            aside.map {
                "the old store is in \($0). Erasures do not reach it: remove it once you have what you need from it\(Installation.local.isContainer ? "." : "")\(Installation.local.deletionHint)\n"
            },
            replacement.map { _ in ListedRestore.nextStep(isRehearsal: isRehearsal) },
        ]
        StandardStream.output.write(
            text(restored, genesis, root, files, node) + lines.compactMap(\.self).joined()
                + checklist.text)
        return .done
    }

    /// nil for a restore into a new directory.
    private static func replacement(of data: String, _ arguments: Arguments) throws
        -> StoreReplacement?
    {
        guard let flag = ["replace", "rehearsal"].first(where: { arguments.isSet($0) }) else {
            return nil
        }
        guard arguments.value("genesis") == nil else {
            throw UsageError(
                "--\(flag) makes a store for `serve`, with its own genesis: leave out --genesis")
        }
        let hasMembers = arguments.value("members") != nil
        guard !hasMembers || !arguments.isSet("rehearsal") else {
            throw UsageError("a rehearsal is a single server: leave out --members")
        }
        return try StoreReplacement(data, hasMembers: hasMembers)
    }

    /// Makes `data` the directory of a node of the new cluster.
    private static func build(
        _ data: String, as node: NodeID, from source: RestoreSource, isRehearsal: Bool,
        _ arguments: Arguments
    ) throws -> (Restored, Genesis) {
        let genesisPath = arguments.value("genesis") ?? data + "/genesis"
        let target = try create(data)
        let file = try founding(arguments, data, leftover: source.leftover)
        guard file.genesis.members.contains(where: { $0.id == node }) else {
            throw CommandFailure(
                .local,
                "node \(node) is not a member of the new cluster. Without --genesis, its only node is 1"
            )
        }
        let restored = try source.restore(into: target, founding: file.entry)
        if arguments.value("genesis") != nil {
            try requireMatch(file, at: genesisPath, restored, data)
        } else {
            var named = try GenesisFile(file.entry, restore: restored.name)
            named.isRehearsal = isRehearsal
            try named.write(to: genesisPath)
            // Whichever settings this command has seen, a listed host treats the store as a founding.
            if !isRehearsal, file.genesis.members.count == 1 {
                try SmallFile.writeDurably("\(data)/\(StoredFile.newClusterName)", [])
            }
        }
        try LogKeyFile.copy(beside: genesisPath, to: data)
        do throws(DiskError) {
            try RestoreSource.identify(target, as: node, restored.manifest)
        } catch { throw source.failure(.target(error), writing: target) }
        return (restored, file.genesis)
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
        /// `former`: the directory of a replaced log, whose owner counts in a directory of root's.
        init?(of data: String, like former: String?) throws(SystemError) {
            guard SystemUser.isRoot else { return nil }
            let place = SmallFile.exists(data) ? data : RestoreSource.existingDirectory(above: data)
            model = try SmallFile.owner(of: place) == 0 ? former ?? place : place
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
                .local, "\(path) is not empty: restore into a new directory, or add --replace")
        }
        return disk
    }

    /// The genesis of the new cluster, which is made with its token unless a flag names one.
    private static func founding(
        _ arguments: Arguments, _ data: String, leftover: String
    ) throws -> GenesisFile {
        if let path = arguments.value("genesis") { return try GenesisFile(reading: path) }
        let members =
            try arguments.value("members").map(Founding.founders) ?? [Founding.singleMember]
        let genesis = data + "/genesis"
        let token = arguments.value("admin-token-file") ?? data + "/admin-token"
        guard !SmallFile.exists(token) else {
            throw CommandFailure(
                .local, "\(token) already exists: choose another --admin-token-file")
        }
        do {
            let restore = GenesisFile.unfinishedRestore
            let entry = try Founding.writeCluster(
                members, genesis: genesis, token: token, restore: restore,
                isTokenOnHost: members.count == 1 && arguments.value("admin-token-file") == nil)
            return try GenesisFile(entry, restore: restore)
        } catch let error as SystemError {
            throw CommandFailure(.local, "\(error)" + RestoreSource.incomplete(leftover))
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
                + "and --keep-tokens, and the same newer backups and --old-store"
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
        if !restored.parent.loss.isEmpty {
            text += "less what is lost: \(restored.parent.loss.summary)\n"
        }
        if let files {
            text += "genesis: \(files.genesis)\nadministrator's token: \(files.token)\n"
        }
        if genesis.members.count > 1 {
            text +=
                "restore the other members from the same backups, with the same options. Give them "
                + "a copy of each old store as --old-store\n"
        }
        if files == nil {
            text += "use this genesis for no other restore: two logs would sign under one name\n"
        }
        return text
    }

    private static func json(
        _ restored: Restored, _ genesis: Genesis, _ checklist: RestoreChecklist,
        from source: RestoreSource, aside: String?
    ) -> [UInt8] {
        let (parent, stores) = (restored.parent, checklist.oldStores)
        var object: JSONObject = [
            "cluster_id": "\(genesis.clusterID)", "parent_cluster_id": "\(parent.clusterID)",
            "parent_size": restored.size.value, "parent_state_sha256": "\(parent.state)",
            "log_ends_at": restored.lastRecordedAt, "damage": restored.cut,
            "parent_log": parent.logName, "parent_root": parent.root,
        ]
        object += parent.loss.json
        if let end = source.copyEnd { object += end.json(after: restored) }
        let backups = Set(source.otherBackups.map(\.name))
        func summaries(areBackups: Bool) -> [JSONObject] {
            stores.summaries.filter { backups.contains($0.path) == areBackups }
                .map { $0.json(command: stores.command) }
        }
        object += [
            "dropped_events": parent.droppedEvents, "repeated": checklist.repeated,
            "checklist": checklist.items, "old_stores": summaries(areBackups: false),
            "other_backups": summaries(areBackups: true), "source": source.chosenPath,
            "set_aside": aside, "until_time": source.moment?.time,
            "until_sequence": source.moment?.cut.until.value, "keys_saved_at": source.keys?.savedAt,
        ]
        return object.jsonLine
    }
}
