import Bytes
import CommandLine
import Diagnosis
import Linux
import Restoration
import SegmentLog
import StoreCommands

// Invariants:
// - the old store is not touched before the new one is complete, and none of its files is deleted
// - after a crash, `serve` finds the old store, the new one, or refuses; it never starts empty

/// `restore --replace`: builds a store in the layout of `serve`, and puts it in place of the old one.
final class StoreReplacement {
    /// The files beside the folder `node` that belong to one log. Target key and certificates stay.
    private static let companions: [String] = [
        StoredFile.tokenName, StoredFile.keyCopyName, StoredFile.newClusterName,
        StoredFile.genesisName,
    ]

    /// The directory that `serve --data` names.
    let root: String
    private let old: StoreDirectory?
    private let volumeLock: VolumeLock?
    private var lock: FileLock?
    private var isBuilding: Bool = false
    private let hasMembers: Bool

    /// The directory in which the new log and its companions are made.
    var staging: String { "\(root)/\(StoredFile.stagingFolder)" }
    private var node: String { "\(root)/\(StoredFile.nodeFolder)" }

    /// The place of the old store's target key.
    var oldTargetKey: String {
        TargetKeyPath.standard(genesis: "\(root)/\(StoredFile.genesisName)")
    }

    var oldLog: String? { old?.disk.path }

    /// Whether `source` is the store that is replaced, as in a salvage.
    func isOwn(_ source: StoreDirectory) -> Bool {
        oldLog.map { Links.areSame($0, source.disk.path) } ?? false
    }

    /// The stores that may know more than `source`, the newest first.
    func oldStores(beside source: StoreDirectory) -> [StoreDirectory] {
        ([old].compactMap(\.self).filter { !$0.isRehearsal } + OldStores.list(in: root))
            .filter { !Links.areSame($0.disk.path, source.disk.path) }
    }

    /// Throws unless a rehearsal may take the old store's place.
    func requireSpare() throws(CommandFailure) {
        guard let old, !old.isRehearsal, (try? StoredLog(on: old.disk).hasEvents()) != false else {
            return
        }
        throw CommandFailure(
            .refused,
            "\(root) may have real events, and a rehearsal replaces only an unused store or another "
                + "rehearsal. Nothing was changed. Start Daybook again if you stopped it, and give --data a new directory"
        )
    }

    /// `hasMembers`: the command names the new cluster's nodes.
    init(_ data: String, hasMembers: Bool) throws {
        self.hasMembers = hasMembers
        volumeLock = try VolumeLock.take(data)
        switch try StoreLayout(data) {
        case .missing(let problem) where problem.isUnmounted:
            throw CommandFailure(.local, problem.text)
        case .new, .missing: (old, root) = (nil, data)
        case .found(let found): (old, root) = (found, found.serveRoot ?? found.home)
        }
        guard old?.isBackup != true else {
            throw CommandFailure(.local, "\(data) is a backup: give --data the server's directory")
        }
        if let old, !hasMembers,
            let setup = StoredSetup(readingStateOn: old.disk)
                ?? StoredSetup(readingLogOn: old.disk, isNode: true),
            setup.members.count > 1
        {
            throw CommandFailure(
                .local,
                "\(data) is one of \(setup.members.count) nodes, and a restore would take it out of its "
                    + "cluster. `daybook doctor` on it names the repair. If the cluster is lost, add --members"
            )
        }
        guard let target = try? Paths.resolved(node),
            try target != Paths.resolved(root) + "/\(StoredFile.nodeFolder)"
                || BackupLocation.isMountPoint(node)
        else { return }
        throw CommandFailure(
            .local,
            "\(node) is a link or a mount point, which --replace cannot move: restore into a new "
                + "directory on that disk, and start Daybook on it")
    }

    /// Keeps a server off the old store, and removes what an interrupted attempt left.
    func begin(from source: RestoreSource) throws {
        guard !Links.areSame(staging, source.directory.disk.path) else {
            throw CommandFailure(.local, "\(staging) is an unfinished restore: use its source")
        }
        if let old, !isOwn(source.directory) {
            lock = try RestoreSource.lock(old)
        }
        if SmallFile.exists(staging) { try Links.removeTree(staging) }
        isBuilding = true
    }

    /// Removes the new store, unless `install` has begun.
    func discard() {
        if isBuilding { try? Links.removeTree(staging) }
    }

    /// Returns where the old store is now; nil if there was none. Durable on return.
    func install(owner: FileOwner?) throws(SystemError) -> String? {
        isBuilding = false
        let aside = try setAside(owner: owner)
        for name in Self.companions where SmallFile.exists("\(staging)/\(name)") {
            try Links.rename("\(staging)/\(name)", to: "\(root)/\(name)")
        }
        if aside == nil, hasMembers || Installation.local.joinsByList {
            try PlainHTTP.mark(root, owner: owner)
        }
        try Links.rename(staging, to: node)
        return aside
    }

    private func setAside(owner: FileOwner?) throws(SystemError) -> String? {
        let present = try SmallFile.names(in: root)
        // A restore without --replace puts the log's files into the directory itself.
        let loose = present.filter {
            let kind = StoredFile(named: $0)
            return kind != .setAside && kind?.belongs(in: .node) == true
        }
        let others = ([StoredFile.nodeFolder, StoredFile.newGenesisName] + Self.companions)
            .filter(present.contains)
        guard !loose.isEmpty || !others.isEmpty else { return nil }
        let aside = "\(root)/\(SetAsideStore.unusedName(in: root))"
        try SmallFile.createDirectory(aside)
        try owner?.take(file: aside)
        // With links, one of the two directories has the whole log at every moment.
        for name in loose { try? Links.link("\(root)/\(name)", as: "\(aside)/\(name)") }
        for name in others + loose {
            try Links.rename("\(root)/\(name)", to: "\(aside)/\(name)")
            // Renaming a file onto its own link leaves both names.
            if SmallFile.exists("\(root)/\(name)") { try Links.remove("\(root)/\(name)") }
        }
        return aside
    }
}
