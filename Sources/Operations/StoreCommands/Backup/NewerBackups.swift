import CommandLine
import Linux
import Records

extension OpenedBackup {
    /// The name of each cluster's backup that reaches furthest.
    private static func furthest(among all: [Generation], in path: String) -> [Identifier: String] {
        Dictionary(grouping: all, by: \.marker.clusterID).compactMapValues {
            ((try? DirectoryPieces(path: path).furthest(among: $0)) ?? $0.last)?.name
        }
    }

    /// The last dated backup of each series beside this one, unless that is this one.
    package var otherBackups: [StoreDirectory] {
        guard directory.isBackup, let own = try? Paths.resolved(filesPath)
        else { return [] }
        let parent = SmallFile.parent(of: own)
        let all = Generations.list(parent)
        let last = Self.furthest(among: all, in: parent)
        return all.filter { last[$0.marker.clusterID] == $0.name }.map { "\(parent)/\($0.name)" }
            .filter { $0 != own }.compactMap { path in
                var found = try? StoreDirectory(path)
                if remote != nil { found?.origin = name(of: path) }
                return found
            }
    }

    /// The name by which the user knows a directory. That of a downloaded backup is its URL.
    package func name(of path: String) -> String {
        let parent = SmallFile.parent(of: filesPath)
        guard let remote, path.hasPrefix(parent + "/") else { return path }
        return remote.backups.bucket.url + path.dropFirst(parent.count)
    }

    /// Throws if a dated backup beside this one cannot be read, because it may know of erasures.
    package func requireOthersReadable() throws {
        let own = try Paths.resolved(filesPath)
        guard Generations.isDated(String(own.split(separator: "/").last ?? "")) else { return }
        try Generations.requireReadable(SmallFile.parent(of: own))
    }

    /// The dated backup that was chosen, or else the path as the user gave it.
    package var chosenPath: String {
        directory.isBackup && directory.origin == nil ? filesPath : name
    }

    /// The dated backups beside this one that may know more, by series and the newest first.
    package var otherSeries: [[String]] {
        guard directory.isBackup, let own = try? Paths.resolved(filesPath)
        else { return [] }
        let parent = SmallFile.parent(of: own)
        var dated = Generations.list(parent)
        let last = Self.furthest(among: dated, in: parent)
        let isLast: (Generation) -> Bool = { last[$0.marker.clusterID] == $0.name }
        dated = dated.filter { !isLast($0) } + dated.filter(isLast)
        let all = dated.map { (path: "\(parent)/\($0.name)", series: $0.marker.clusterID) }
        let series = Dictionary(grouping: all.reversed(), by: \.series).values
        return series.map { Array($0.map(\.path).prefix { $0 != own }) }.filter { !$0.isEmpty }
            .sorted { $0[0] > $1[0] }
    }
}
