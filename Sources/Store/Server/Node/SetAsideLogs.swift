import Crypto
import Linux
import Records
import Replica
import SegmentLog

// Invariants:
// - a store gets its name only when it is complete and durable, and no repair begins before that
// - it shares only archived segments with the node. Those are written again only to restore their bytes

/// Keeps a node's log as a `SetAsideStore` before a repair replaces it, and finds such stores.
enum SetAsideLogs {
    /// Does nothing if an earlier start has kept the log for the same `DifferenceMark`.
    static func keep(_ directory: String, _ log: ServerLog) throws(NodeFailure) {
        let unfinished = "\(directory)/\(FileName.unfinishedSetAside)"
        do {
            let earlier = try SetAsideStore.names(in: directory).map { "\(directory)/\($0)" }
            if let mark = difference(in: directory),
                earlier.contains(where: { difference(in: $0) == mark })
            {
                return
            }
            try removeUnfinished(in: directory)
            try copyLog(of: directory, to: unfinished)
            let store = "\(directory)/\(SetAsideStore.unusedName(in: directory))"
            try Links.rename(unfinished, to: store)
            log.write(
                .error, "sets its log aside: it may have the only copy of some events",
                [("directory", store), ("to_read_it", "daybook restore \(store) --data recovered")])
        } catch {
            try? removeUnfinished(in: directory)
            throw NodeFailure(
                "the log in \(directory) differs from the majority's, and cannot be set aside: "
                    + "\(error). Nothing was changed. It may have the only copy of some events: "
                    + "`daybook restore \(directory) --data recovered` reads them. Correct the "
                    + "error, and start the node again")
        }
    }

    /// Removes what a crash left of `keep`.
    static func removeUnfinished(in directory: String) throws(SystemError) {
        let path = "\(directory)/\(FileName.unfinishedSetAside)"
        if SmallFile.exists(path) { try Links.removeTree(path) }
    }

    private static func difference(in directory: String) -> [UInt8]? {
        try? SmallFile.read("\(directory)/\(FileName.difference)", limit: 4_096)
    }

    private static func copyLog(of directory: String, to store: String) throws {
        let disk = try DirectoryDisk(path: directory, isReadOnly: true)
        let archived = Set(try Manifest.load(from: disk, SHA256())?.segments.map(\.file) ?? [])
        try SmallFile.createDirectory(store)
        for name in try disk.files.list() where isNeededByRestore(name) {
            let (old, new) = ("\(directory)/\(name)", "\(store)/\(name)")
            if archived.contains(name), (try? Links.link(old, as: new)) != nil { continue }
            guard (try? Links.copy(old, to: new)) == nil else { continue }
            // The kernel's copy stops at a bad block, and this read does not.
            try SmallFile.writeDurably(new, try disk.contents(of: name) ?? [])
        }
        // This also syncs the directory, and so all the names.
        try DirectoryFiles(path: store).sync([FileName.identity])
    }

    private static func isNeededByRestore(_ name: String) -> Bool {
        FileName.segment(named: name) != nil || FileName.state(named: name) != nil
            || [
                FileName.identity, FileName.vote, FileName.persist, FileName.manifest(0),
                FileName.manifest(1), FileName.compressionMark, FileName.difference,
            ].contains(name)
    }

    /// The stores in the node's directory, and those that `restore --replace` left beside a folder `node`.
    static func find(_ directory: String) throws(SystemError) -> [FoundStore] {
        let path = try Paths.absolute(directory)
        let repaired = try stores(in: path, isFromRepair: true)
        guard path.split(separator: "/").last == "node" else { return repaired }
        // The user of a cluster's node need not be allowed to list the directory above.
        return repaired + ((try? stores(in: SmallFile.parent(of: path), isFromRepair: false)) ?? [])
    }

    private static func stores(
        in directory: String, isFromRepair: Bool
    ) throws(SystemError) -> [FoundStore] {
        try SetAsideStore.names(in: directory).map { name in
            FoundStore(
                path: "\(directory)/\(name)", isFromRepair: isFromRepair,
                time: RFC3339.timestamp(SetAsideStore.time(in: name)))
        }
    }
}
