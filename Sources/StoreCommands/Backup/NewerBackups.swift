import Linux

extension OpenedBackup {
    /// The last dated backup of each series beside this one, unless that is this one.
    package var otherBackups: [StoreDirectory] {
        guard directory.isBackup, directory.tar == nil, let own = try? Paths.resolved(filesPath)
        else { return [] }
        let parent = SmallFile.parent(of: own)
        let all = Generations.list(parent)
        let last = Dictionary(all.map { ($0.marker.clusterID, $0.name) }) { _, later in later }
        return all.filter { last[$0.marker.clusterID] == $0.name }.map { "\(parent)/\($0.name)" }
            .filter { $0 != own }.compactMap { try? StoreDirectory($0) }
    }

    /// The dated backup that was chosen, or else the path as the user gave it.
    package var chosenPath: String { directory.isBackup && directory.tar == nil ? filesPath : name }

    /// The directories of the dated backups that were made after this one, the newest first.
    package var newerBackups: [String] {
        guard directory.isBackup, let own = try? Paths.resolved(filesPath) else { return [] }
        let parent = SmallFile.parent(of: own)
        let paths = Generations.list(parent).map { "\(parent)/\($0.name)" }
        // A backup whose marker is damaged is not listed, so its date counts.
        guard let index = paths.firstIndex(of: own) else {
            return directory.tar == nil ? paths.filter { $0 > own }.reversed() : []
        }
        return paths[(index + 1)...].reversed()
    }
}
