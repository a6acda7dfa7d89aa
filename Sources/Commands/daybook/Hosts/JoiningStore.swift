import CommandLine
import Gateway
import Linux
import Records
import Restoration
import SegmentLog
import StoreCommands

// Invariants:
// - the file `joining` is written first, so the server founds no cluster on a half-made directory
// - an old store's log, or without one its genesis, moves last, so a repeated command finds it and moves the rest
// - the genesis is written last, and marks the installation as complete

/// The data directory of a joining host. Its methods run as the service's user.
struct JoiningStore {
    private static let oldFiles: [String] = [
        StoredFile.genesisName, StoredFile.newGenesisName, StoredFile.tokenName,
        StoredFile.tokenName + ".new", StoredFile.keyCopyName, StoredFile.targetKeyName, "tls",
    ]

    let root: String
    let line: InvitationLine

    private var log: String { "\(root)/\(StoredFile.nodeFolder)" }
    private var markPath: String { "\(root)/\(StoredFile.joiningName)" }
    private var mark: [UInt8] { FirstStart.text(joining: line.node, of: line.cluster) }

    private var identity: DiskIdentity? {
        (try? SmallFile.read("\(log)/\(FileName.identity)", limit: 4_096)).flatMap(
            NodeFiles.identity)
    }

    private var hasInvitersGenesis: Bool {
        (try? GenesisFile(reading: "\(root)/\(StoredFile.genesisName)"))?.genesis.clusterID
            == line.cluster
    }

    /// Whether an earlier run has installed everything for this node.
    var isInstalled: Bool {
        guard hasInvitersGenesis else { return false }
        guard let identity else { return (try? SmallFile.read(markPath, limit: 4_096)) == mark }
        return identity.clusterID == line.cluster && identity.nodeID == line.node
    }

    /// Throws unless the directory has no store, or an unused one. Returns that store's cluster.
    @discardableResult
    func requireUnused() throws -> Identifier? {
        if let identity {
            guard identity.nodeID == Founding.singleMember.id, identity.clusterID != line.cluster
            else { throw refusal("node \(identity.nodeID) of a cluster") }
            let disk = try DirectoryDisk(path: log, isReadOnly: true)
            guard let hasEvents = try? StoredLog(on: disk).hasEvents() else {
                throw refusal("a store that cannot be read")
            }
            guard !hasEvents else { throw refusal("a store with events") }
            guard StoredSetup(readingLogOn: disk, isNode: true)?.members.count == 1 else {
                throw refusal("a store that has invited other hosts")
            }
            return identity.clusterID
        }
        switch try StoreLayout(root) {
        case .new: return nil
        case .found: throw refusal("a store that may have events")
        case .missing(let problem):
            guard !problem.isUnmounted, hasInvitersGenesis || SmallFile.exists(markPath) else {
                throw CommandFailure(.refused, problem.text)
            }
            return nil
        }
    }

    private func refusal(_ contents: String) -> CommandFailure {
        CommandFailure(
            .refused,
            "\(root) holds \(contents), so this host did not join. To join without it, run `systemctl "
                + "stop \(PackagedHost.unit)`, move everything in \(root) elsewhere, and run this "
                + "command again")
    }

    /// Moves the files of an earlier store into a new folder, and returns its path; nil if there are none.
    func clear() throws -> String? {
        let names = Self.oldFiles.filter { SmallFile.exists("\(root)/\($0)") }
        if identity != nil {
            try SmallFile.writeDurably(markPath, mark)
            return try moveAside(names + [StoredFile.nodeFolder])
        }
        return try moveAside(names.reversed())
    }

    private func moveAside(_ names: [String]) throws -> String? {
        guard !names.isEmpty else { return nil }
        var (aside, number) = ("\(root)/before-join", 1)
        while names.contains(where: { SmallFile.exists("\(aside)/\($0)") }) {
            number += 1
            aside = "\(root)/before-join-\(number)"
        }
        try SmallFile.createDirectory(aside)
        for name in names { try Links.rename("\(root)/\(name)", to: "\(aside)/\(name)") }
        return aside
    }

    /// Durable on return.
    func install(_ archive: JoinArchive) throws {
        try SmallFile.writeDurably(markPath, mark)
        for name in JoinArchive.storeFiles {
            guard let contents = archive.members[name] else { continue }
            try SmallFile.createDirectory(SmallFile.parent(of: "\(root)/\(name)"))
            try SmallFile.writeDurably("\(root)/\(name)", contents)
        }
    }
}
