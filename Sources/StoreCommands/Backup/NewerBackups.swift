import Linux

extension OpenedBackup {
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
