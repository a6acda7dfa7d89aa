import CommandLine
import Linux
import Records
import SegmentLog
import Server
import StoreCommands

/// The first start of a node that `daybook setup` made: the node founds its directory itself, once.
///
/// Founders may vote before the log names their disks. So a node that founded an empty disk again, after
/// the first one was lost or not mounted, could help to elect a leader without the events of the first
/// one. The file that allows the founding is therefore removed, durably, before the node runs.
enum FirstStart {
    static let fileName = "founding"
    private static let limit = 4_096

    /// The file that allows one founding.
    static func text(node: NodeID, of cluster: Identifier) -> [UInt8] {
        Array(
            """
            node \(node) of cluster \(cluster)

            Lets this host make the directory of its node, once. The first start removes this file. Never
            restore it: a host with an empty disk has to join again, with `daybook member add`.

            """.utf8)
    }

    /// The file of a host that is added later. Earlier releases refuse it, and so cannot found with it.
    static func text(joining node: NodeID, of cluster: Identifier) -> [UInt8] {
        Array("joining ".utf8) + text(node: node, of: cluster)
    }

    /// Founds `directory` if `--founding` allows it: empty, or on the restored log. One that exists stays as it is.
    static func prepare(_ directory: String, _ arguments: Arguments) throws {
        guard let path = arguments.value("founding") else { return }
        let genesis = arguments.value("genesis")
        if let unpacked = genesis.map({ "\(SmallFile.parent(of: $0))/\(fileName)" }),
            !SmallFile.exists(path), SmallFile.exists(unpacked)
        {
            try move(unpacked, to: path, for: directory)
        }
        try prepare(directory, allowedBy: path, genesis: genesis)
    }

    /// Does what daybook-node.service does before a start. The file that the archive has put beside the
    /// genesis is gone before its copy counts, so one that cannot be removed founds nothing.
    private static func move(_ unpacked: String, to path: String, for directory: String) throws {
        guard !SmallFile.exists("\(directory)/\(FileName.identity)") else {
            try? SmallFile.removeDurably(unpacked)
            return
        }
        try SmallFile.writeDurably(path + ".new", SmallFile.read(unpacked, limit: limit))
        try remove(unpacked)
        try Links.rename(path + ".new", to: path)
    }

    static func prepare(_ directory: String, allowedBy path: String, genesis: String?) throws {
        let identityPath = "\(directory)/\(FileName.identity)"
        let present =
            SmallFile.exists(identityPath)
            ? NodeFiles.identity(try SmallFile.read(identityPath, limit: limit)) : nil
        if let present,
            let copy = RestoredCopy.leftover(beside: directory, of: present.clusterID)
        {
            StandardStream.error.write(
                "warning: \(copy) is an unused copy of the restored log, which erasures and "
                    + "retention do not reach. Remove it\n")
        }
        guard SmallFile.exists(path) else {
            guard SmallFile.exists(identityPath) else { throw refusal(directory, path) }
            return
        }
        let (node, cluster, isJoining) = try read(path)
        if let present, present.nodeID != node || present.clusterID != cluster {
            throw NodeFailure(
                "\(directory) holds node \(present.nodeID) of cluster \(present.clusterID), but "
                    + "\(path) is for node \(node) of cluster \(cluster): move one of them away")
        }
        if try !SmallFile.exists(identityPath) || NodeDirectory.lacksGenesis(directory) {
            guard let genesisPath = genesis else {
                throw UsageError("--founding needs --genesis")
            }
            let file = try GenesisFile(reading: genesisPath)
            guard file.genesis.clusterID == cluster else {
                throw NodeFailure("\(genesisPath) and \(path) belong to different clusters")
            }
            if isJoining || file.restore == nil {
                try NodeDirectory.found(
                    directory, genesis: file.entry, node: node,
                    incarnation: Identifier.random(), joining: isJoining)
                try LogKeyFile.copy(beside: genesisPath, to: directory)
            } else {
                try RestoredArchive.install(as: directory, node: node, file, at: genesisPath)
            }
        }
        try remove(path)
    }

    private static func remove(_ path: String) throws {
        do throws(SystemError) {
            try SmallFile.removeDurably(path)
        } catch {
            throw NodeFailure(
                "cannot remove \(path), which must be gone before the node runs: \(error)")
        }
    }

    private static func read(_ path: String) throws -> (NodeID, Identifier, isJoining: Bool) {
        var words = try TextFile.read(path, limit: limit).prefix { !$0.isNewline }
            .split(separator: " ")
        let isJoining = words.first == "joining"
        if isJoining { words.removeFirst() }
        guard words.count == 5, words[0] == "node", let number = UInt32(words[1]),
            let cluster = Identifier(String(words[4]))
        else { throw NodeFailure("\(path) is not a founding file from `daybook setup`") }
        return (NodeID(number), cluster, isJoining)
    }

    private static func refusal(_ directory: String, _ path: String) -> NodeFailure {
        NodeFailure(
            "\(directory) holds no node, and cannot be initialized because \(path) is gone (the "
                + "first start removes it). If the disk is not mounted, mount it. Otherwise the "
                + "node's data is lost. "
                + NodeDirectory.comeback(of: nil))
    }
}
