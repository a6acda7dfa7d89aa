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

    /// The dated backups beside this one that may know more, by series and the newest first.
    package var otherSeries: [[String]] {
        guard directory.isBackup, directory.tar == nil, let own = try? Paths.resolved(filesPath)
        else { return [] }
        let parent = SmallFile.parent(of: own)
        let all = Generations.list(parent).map {
            (path: "\(parent)/\($0.name)", series: $0.marker.clusterID)
        }
        let series = Dictionary(grouping: all.reversed(), by: \.series).values
        return series.map { Array($0.map(\.path).prefix { $0 != own }) }.filter { !$0.isEmpty }
            .sorted { $0[0] > $1[0] }
    }
}
