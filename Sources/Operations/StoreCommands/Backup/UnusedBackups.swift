import Linux
package import Records

/// The dated backups of a store that was never used, and that `daybook host join` has given up.
package enum UnusedBackups {
    static let folder: String = "before-join"

    /// Moves the cluster's backups into a folder below `path`, and returns that; nil if there are none.
    package static func moveAside(of cluster: Identifier, in path: String) throws -> String? {
        let names = Generations.list(path).filter { $0.marker.clusterID == cluster }.map(\.name)
        let (latest, aside) = ("\(path)/\(Generations.latest)", "\(path)/\(folder)")
        for name in names {
            try SmallFile.createDirectory(aside)
            if try Paths.resolved("\(path)/\(name)") == (try? Paths.resolved(latest)) {
                try Links.remove(latest)
            }
            try Links.rename("\(path)/\(name)", to: "\(aside)/\(name)")
        }
        return names.isEmpty ? nil : aside
    }
}
