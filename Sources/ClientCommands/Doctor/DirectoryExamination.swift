import Bytes
import Diagnosis
import JSON
import Linux
import Maintenance
import Records
import SegmentInspection
import SegmentLog

/// What a node's directory shows of trouble, by a look of seconds at most. Changes nothing.
struct DirectoryExamination {
    private let given: String
    /// The cluster that the same command looked at.
    private let cluster: JSONAnswer?
    private let flags: String
    /// Where the log is: `serve` keeps it one level down.
    private var path: String
    private var findings: [Finding] = []

    init(_ path: String, _ cluster: JSONAnswer?, _ flags: String) {
        given = path
        self.cluster = cluster
        self.flags = flags
        let isNested =
            !InspectedDirectory.holdsLog(path) && InspectedDirectory.holdsLog(path + "/node")
        self.path = isNested ? path + "/node" : path
    }

    mutating func diagnosis() throws(CommandFailure) -> DoctorReport {
        guard SmallFile.exists(given) else {
            throw CommandFailure(.local, "there is no directory \(given)")
        }
        if let backup = BackupExamination(given) { return try backup.diagnosis(now: Timestamp.now) }
        guard InspectedDirectory.holdsLog(path) else {
            throw CommandFailure(
                .local, "\(given) is neither a node's directory nor a backup")
        }
        var seen = "\(path): "
        do throws(SystemError) {
            try lookAtOwners()
            seen += try isLocked() ? "a node runs on it; " : "no node runs on it; "
            let type = try FileSystemType(of: path)
            seen += "file system \(type)"
            seen +=
                type.isCopyOnWrite
                ? " (copy-on-write: a node may not start once it is full, and snapshots keep "
                    + "erased events); " : "; "
        } catch { throw .local(error) }
        let disk: DirectoryDisk
        do throws(SystemError) {
            disk = try DirectoryDisk(path: path, isReadOnly: true)
        } catch { throw .local(error) }
        do throws(DiskError) {
            try lookAtIdentity(disk)
            try lookAtRoom(disk)
            lookAtDifference()
            lookAtFilesOfServe()
            try lookAtFiles(disk)
        } catch {
            let cause = SystemError(
                call: "\(error.operation) \(path)/\(error.file)", code: error.code)
            throw CommandFailure(.local, "\(cause)")
        }
        seen +=
            "owners, identity, room, and the beginnings and sizes of its files (every byte: "
            + "`daybook segment verify --data \(ShellWord.quoted(given))`)"
        return DoctorReport(lookedAt: [seen], findings: findings)
    }

    private mutating func lookAtDifference() {
        guard SmallFile.exists(path + "/" + FileName.difference) else { return }
        findings.append(
            Finding(
                name: "events-differ",
                problem: "\(path) has events that differ from those of the majority of the nodes.",
                meaning:
                    "The node serves nothing until it has copied the log from the other nodes, "
                    + "which must be running. Its journal names the first event that differs.",
                command: "journalctl -u daybook-node --grep majority"))
    }

    // MARK: Owners

    /// Files that the node's user could not open, as after a command of root.
    private mutating func lookAtOwners() throws(SystemError) {
        let parent = SmallFile.parent(of: given)
        let outer = try SmallFile.owner(of: parent)
        // In a directory of a user, all is that user's; in one of root, such as /var/lib, the node's own
        // directory says whose it is.
        let (owner, model) =
            outer == 0 ? (try SmallFile.owner(of: given), given) : (outer, parent)
        var foreign: [String] = []
        var closed: [String] = []
        for name in try SmallFile.names(in: path) + ["."] {
            let file = path + "/" + name
            // A running node removes files.
            guard let found = try? SmallFile.owner(of: file),
                let mode = try? SmallFile.mode(of: file)
            else { continue }
            if found != owner { foreign.append(name) }
            if mode & 0o600 != 0o600 { closed.append(name) }
        }
        if let first = foreign.first {
            findings.append(
                Finding(
                    name: "owner-wrong",
                    problem:
                        "\(Counted.text(foreign.count, "file")) in \(path) must have the same "
                        + "owner as \(model), for example \(first).",
                    meaning: "A node that runs as that user cannot open them, and does not start.",
                    command:
                        "chown -R --reference=\(ShellWord.quoted(model)) \(ShellWord.quoted(path))")
            )
        }
        if let first = closed.first {
            findings.append(
                Finding(
                    name: "mode-wrong",
                    problem:
                        "\(Counted.text(closed.count, "file")) in \(path) cannot be read or written by "
                        + "the owner, such as \(first).",
                    meaning: "The node does not start, or stops when it needs them.",
                    command: "chmod -R u+rwX \(ShellWord.quoted(path))"))
        }
        if try SmallFile.mode(of: given) & 0o005 != 0, try SmallFile.mode(of: path) & 0o005 != 0 {
            findings.append(
                Finding(
                    name: "mode-open", problem: "Every user of this host can read \(given).",
                    meaning: "It holds all events and the secrets of the cluster.",
                    command: "chmod o-rwx \(ShellWord.quoted(given))"))
        }
    }

    /// Whether a node runs on it.
    private func isLocked() throws(SystemError) -> Bool {
        // Taking the lock would make the file.
        guard SmallFile.exists(path + "/lock") else { return false }
        do throws(SystemError) {
            _ = try FileLock(path + "/lock")
            return false
        } catch {
            if error.isInUse { return true }
            // A user who may not write here learns the rest.
            return false
        }
    }

    // MARK: Identity

    private mutating func lookAtIdentity(_ disk: DirectoryDisk) throws(DiskError) {
        guard let bytes = try disk.smallFile(FileName.identity),
            let identity = NodeFiles.identity(bytes)
        else {
            findings.append(
                Finding(
                    name: "identity-missing",
                    problem: "The file identity in \(path) is missing or not readable.",
                    meaning:
                        "No node starts here. Never copy the file from another node: remove the "
                        + "node from the cluster and let it join with an empty directory. "
                        + "For a single node: \(DamageAdvice.copying(path))",
                    command: "daybook member list\(flags)"))
            return
        }
        if let copy = RestoredCopy.leftover(beside: path, of: identity.clusterID) {
            findings.append(
                Finding(
                    name: "restored-leftover",
                    problem: "\(copy) is an unused copy of the restored log.",
                    meaning: "Erasures and retention do not reach its events.",
                    command: "rm -r \(ShellWord.quoted(copy))"))
        }
        guard let cluster else { return }
        let root = cluster.document.root
        guard cluster.text("cluster_id", root) == "\(identity.clusterID)" else {
            findings.append(
                Finding(
                    name: "cluster-foreign", node: "\(identity.nodeID)",
                    problem: "\(path) belongs to a different cluster than the gateway.",
                    meaning: "Its node cannot join this cluster. Neither cluster's events are "
                        + "affected.",
                    command: "daybook status\(flags)"))
            return
        }
        let member = cluster.elements("nodes", root).first {
            cluster.text("id", $0) == "\(identity.nodeID)"
        }
        guard let member, case let known = cluster.text("incarnation", member), known != "-",
            known != "\(identity.incarnation)"
        else { return }
        findings.append(
            Finding(
                name: "disk-unknown", node: "\(identity.nodeID)",
                problem: "\(path) is not the disk that the cluster has on record for node "
                    + "\(identity.nodeID).",
                meaning:
                    "This directory does not hold what the node acknowledged, so its vote does not "
                    + "count. Remove the node and add it again.",
                command: "daybook member remove \(identity.nodeID)\(flags)"))
    }

    // MARK: Files

    private mutating func lookAtRoom(_ disk: DirectoryDisk) throws(DiskError) {
        let (free, total) = try disk.room()
        let watermark = RoomBudget(LogSettings()).watermark(total: total)
        guard total > 0, free < watermark else { return }
        if case let count = try disk.files.freeFileCount(), count < DirectoryFiles.fewFiles {
            return findings.append(
                Finding(
                    name: "disk-full",
                    problem: "The file system of \(path) is out of inodes: \(count) are free.",
                    meaning:
                        "The node accepts no events until other files are removed. Nothing is lost.",
                    command: "df -i \(ShellWord.quoted(path))"))
        }
        findings.append(
            Finding(
                name: "disk-full",
                problem: "\(path) is low on disk space: \(ByteText.text(Int(free))) free, "
                    + "\(ByteText.text(Int(watermark))) required with default settings.",
                meaning:
                    "The node starts, but accepts no events until space is freed. Nothing is lost.",
                command: "df -h \(ShellWord.quoted(path))"))
    }

    static func stray(_ file: String, in directory: String) -> Finding {
        Finding(
            name: "files-damaged", problem: "\(directory)/\(file) is not one of Daybook's files.",
            meaning: "Move it out of the directory, or give it back its name if it was renamed.",
            command: "ls -l \(ShellWord.quoted(directory))")
    }

    /// Only a directory of `serve` has any of these files, and it needs the genesis.
    private mutating func lookAtFilesOfServe() {
        let own: [String] = ["admin-token", "genesis", "genesis.\(FileName.logKey)"]
        guard own.contains(where: { SmallFile.exists("\(given)/\($0)") }) else { return }
        if let fault = GenesisFile.fault(at: given + "/genesis") {
            findings.append(
                Finding(
                    name: "files-damaged", problem: "\(given)/genesis is \(fault).",
                    meaning: "`serve` does not start without it, and says how to keep the events.",
                    command: "daybook serve --data \(ShellWord.quoted(given))"))
        }
        let (key, copy) = ("\(path)/\(FileName.logKey)", "\(given)/genesis.\(FileName.logKey)")
        guard !SmallFile.exists(key), SmallFile.exists(copy) else { return }
        findings.append(
            Finding(
                name: "files-damaged", problem: "\(key) is missing.",
                meaning: "New events are stored but not signed. Copy the key, and restart Daybook.",
                command: "cp -p \(ShellWord.quoted(copy)) \(ShellWord.quoted(key))"))
    }

    private mutating func lookAtFiles(_ disk: DirectoryDisk) throws(DiskError) {
        var damaged: [FileReport] = []
        var verification = Verification(disk: disk)
        try verification.runQuickly { report in
            // Said already.
            if !report.damage.isEmpty, report.file != FileName.identity { damaged.append(report) }
        }
        if let stray = damaged.first(where: \.isStray) {
            findings.append(Self.stray(stray.file, in: path))
            damaged.removeAll(where: \.isStray)
        }
        guard let first = damaged.first else { return }
        let reason = first.damage.first.map { SegmentVerifyCommand.text($0) } ?? ""
        let others = damaged.count > 1 ? ", and \(damaged.count - 1) more" : ""
        let advice = DamageAdvice.text(
            for: damaged.map(\.file), in: path, on: disk,
            withPeers: "A node with peers tries to repair its files when it starts, and says what "
                + "to do if it cannot.")
        findings.append(
            Finding(
                name: "files-damaged",
                problem: "\(path)/\(first.file) is damaged (\(reason))\(others).",
                meaning: "\(advice) The command lists all damage.",
                command: "daybook segment verify --data \(ShellWord.quoted(given))"))
    }
}
