import Bytes
import Consensus
import Crypto
import Linux
import Maintenance
package import Records
import Replica
import RevisionTables
import SegmentLog

/// A node's directory from the outside: founding it, locking it, recovering it.
package enum NodeDirectory {
    /// Takes the directory for this process until the lock ends.
    static func lock(_ path: String) throws -> FileLock {
        do {
            return try FileLock(path + "/lock")
        } catch {
            if error.isInUse { throw NodeFailure("\(path) is in use by another process") }
            if error.isAbsent {
                throw NodeFailure(
                    "\(path) is not a data directory: create it with `daybook init node`")
            }
            throw NodeFailure(
                "\(path) cannot be used: \(error). The node's user needs write access")
        }
    }

    /// Makes the directory of a member: identity, and a log that holds the genesis entry. One that is
    /// `joining` gets the rest of its log from the cluster, once that has added it; others found it.
    ///
    /// May be run again when it was cut short. Durable on return.
    package static func found(
        _ path: String, genesis entry: Entry, node: NodeID, incarnation: Identifier,
        joining: Bool = false
    ) throws {
        let genesis = try Genesis(entry)
        guard joining || genesis.members.contains(where: { $0.id == node }) else {
            throw NodeFailure(
                "node \(node) is not among the founders in the genesis file: use --join to add it "
                    + "to an existing cluster")
        }
        try SmallFile.createDirectory(path)
        let lock = try lock(path)
        let disk = try DirectoryDisk(path: path)
        let identity = DiskIdentity(
            clusterID: genesis.clusterID, nodeID: node, incarnation: incarnation,
            isJoining: joining)
        if try disk.byteCount(of: FileName.identity) == nil, !hasSegments(path) {
            try LogDirectory.initialize(disk: disk, identity: identity)
        }
        let recovered: Recovered
        do {
            recovered = try LogDirectory.recover(disk: disk, clusterID: genesis.clusterID)
        } catch { throw failure(error, in: path) }
        guard recovered.catalogue.isEmpty, recovered.identity.nodeID == node else {
            throw NodeFailure(
                "\(path) holds node \(recovered.identity.nodeID) of cluster "
                    + "\(recovered.identity.clusterID) already")
        }
        var catalogue = recovered.catalogue
        var writer = LogWriter(disk: disk, settings: LogSettings(), recovered: recovered)
        var persist = PersistWriter(disk: disk, recovered: recovered)
        try writer.perform(
            [.append(entry.bytes, at: catalogue.append(entry.header))], marking: &persist)
        _ = consume lock
    }

    /// Whether there may be events in the directory, whatever else it has lost.
    private static func hasSegments(_ path: String) -> Bool {
        (try? SmallFile.names(in: path))?.contains { FileName.segment(named: $0) != nil } ?? false
    }

    /// Whether a founding was cut short: the directory has an identity, and its log no genesis entry.
    package static func lacksGenesis(_ path: String) throws -> Bool {
        let disk = try DirectoryDisk(path: path)
        return (try? LogDirectory.inspect(disk: disk))?.catalogue.isEmpty ?? false
    }

    /// Throws a FaultyTail when peers may have what is damaged, else a NodeFailure.
    static func recover(_ path: String, settings: LogSettings) throws -> Recovered {
        let disk = try DirectoryDisk(path: path)
        let recovered: Recovered
        do {
            recovered = try LogDirectory.recover(disk: disk, settings: settings)
        } catch .faulty(let faulty) {
            // Others may have it (`RepairServer`).
            throw faulty
        } catch {
            throw failure(error, in: path)
        }
        guard !recovered.catalogue.isEmpty else {
            throw NodeFailure(
                "\(path) has no genesis entry: run `daybook init node` again")
        }
        return recovered
    }

    /// Opens the tables of the index, and makes those that are missing or damaged again.
    static func openIndex(
        _ path: String, of recovered: Recovered, _ log: ServerLog
    ) throws -> IndexTables {
        let archive = recovered.catalogue.archive
        let count = Counted.text(archive.segments.count, "archived segment")
        Supervisor.present.works(on: "opens the index of \(count)")
        defer { Supervisor.present.works(on: "reads the state of the log") }
        let bytes = RandomBytes.make(count: RevisionKey.byteCount)
        let seed = RevisionKey.Seed(
            high: bytes.span.littleEndian(at: 0), low: bytes.span.littleEndian(at: 8))
        let start = try IndexTables.start(
            archive, disk: try DirectoryDisk(path: path), seed: seed,
            format: StateTable.indexFormat(recovered.state))
        for damage in start.damaged {
            log.write(.warning, "removed a damaged index table", [("found", "\(damage)")])
        }
        for range in start.rebuilt {
            log.write(
                .info, "built the index again",
                [("first", "\(range.lowerBound)"), ("next", "\(range.upperBound)")])
        }
        return start.tables
    }

    /// How a node comes back whose directory is not good for anything any more.
    package static func comeback(of node: NodeID?) -> String {
        let id = node.map { "\($0)" } ?? "ID"
        return "To rejoin with an empty directory and copy the log from the other nodes: "
            + "`daybook member remove \(id)`, `daybook init node --node \(id) --join`, "
            + "`daybook member add \(id)`, start the node, `daybook member promote \(id)`. "
            + "For a member that runs `daybook serve`: `daybook host invite --replace HOST` on another, "
            + "or with --cluster-hosts just an empty directory"
    }

    /// Why a log cannot be opened. The command adds the remedy from the directory's inspection.
    static func failure(_ failure: RecoveryFailure, in path: String) -> NodeFailure {
        switch failure {
        case .notInitialized where !hasSegments(path):
            NodeFailure(
                "\(path) is not initialized: run `daybook init node`. If it replaces a member's lost disk, "
                    + "remove that member first, and add --join")
        case .notInitialized:
            NodeFailure("\(path)/\(FileName.identity) is missing. Nothing was changed")
        case .corrupt(let file, let offset, let defect):
            NodeFailure(
                "\(path)/\(file) is damaged at offset \(offset): \(defect.text). Nothing was changed"
            )
        case .faulty(let faulty): Self.failure(faulty, in: path)
        case .disk(let error):
            NodeFailure(
                "\(error.operation) of \(path)/\(error.file) failed with errno \(error.code)")
        case .foreign(let expected, let found):
            NodeFailure("\(path) belongs to cluster \(found), not to \(expected)")
        }
    }

    /// What to tell an operator of the failure of a start.
    static func explained(_ failure: any Error, in path: String) -> any Error {
        switch failure {
        case let tail as FaultyTail: Self.failure(tail, in: path)
        case let failure as RecoveryFailure: Self.failure(failure, in: path)
        case let error as DiskError: Self.failure(.disk(error), in: path)
        case let failure as ReadFailure: Self.failure(RecoveryFailure(failure), in: path)
        case ReplicaFailure.unreadable(let failure):
            Self.failure(RecoveryFailure(failure), in: path)
        case ReplicaFailure.storage(let found):
            NodeFailure("\(path): \(found). Nothing was changed. \(comeback(of: nil))")
        default: failure
        }
    }

    static func failure(_ faulty: FaultyTail, in path: String) -> NodeFailure {
        NodeFailure(
            "\(path)/\(faulty.file) is damaged at offset \(faulty.offset): "
                + "\(faulty.defect.text). "
                + "Entries from \(faulty.firstIndex) to \(faulty.lastPosition.index) were durable "
                + "here and cannot all be read. Nothing was changed. No other node has them")
    }
}
