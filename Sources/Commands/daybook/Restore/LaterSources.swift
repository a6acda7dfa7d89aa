import Bytes
import CommandLine
import Linux
import Records
import Restoration
import StoreCommands

/// The stores and backups that may know more than a restore's source, and what it repeats of them.
struct LaterSources {
    static let flags: [Flag] = [
        Flag.toggle("without-erasures", "undo the erasures that were made after the backup"),
        Flag.toggle("apply-erasures", "repeat those erasures, which is the default"),
        Flag.repeated(
            "old-store", "DIR", "also repeat what was taken away in this store or backup"),
    ].map(\.withoutVariable)

    var removals: LaterRemovals = .init()
    /// The stores that `--old-store` names, and those that are set aside in them.
    let named: [StoreDirectory]
    /// The stores and backups that were read in part, or not at all.
    private(set) var damaged: [String] = []
    /// The time at which the newest of the others ends.
    private(set) var end: Timestamp?

    /// `replaced` has the store in whose place the restore goes, and those that are set aside there.
    init(after backup: OpenedBackup, replaced: [StoreDirectory], _ arguments: Arguments) throws {
        let declines = arguments.isSet("without-erasures")
        guard
            arguments.value("apply-erasures") == nil
                || arguments.isSet("apply-erasures") != declines
        else { throw UsageError("to undo erasures, give only --without-erasures") }
        let given = try arguments.all("old-store").map { try StoreDirectory($0) }
        named = given.flatMap { [$0] + OldStores.list(in: $0.path) }
        try backup.requireOthersReadable()
        let stores = (replaced + named).map { [$0.path] } + backup.otherSeries
        guard !stores.isEmpty else { return }
        guard let source = OldStores.read(backup.directory) else {
            damaged = stores.map { backup.name(of: $0[0]) }
            return
        }
        var logs: [StoredLog<DirectoryDisk>] = []
        // If a series' last backup is damaged, the one before may know more.
        for paths in stores {
            for path in paths {
                let log = (try? StoreDirectory(path)).flatMap(OldStores.read)
                let isRelated = log.map(source.isRelated) == true
                if let store = given.first(where: { $0.path == path }),
                    store.isRehearsal || !isRelated
                {
                    throw CommandFailure(
                        .refused,
                        "--old-store \(path) "
                            + (log == nil
                                ? "cannot be read: run `daybook doctor` on it"
                                : "is a rehearsal, or a store of another Daybook"))
                }
                if let log, isRelated { logs.append(log) }
                if log?.hasLoss == false { break }
                damaged.append(backup.name(of: path))
            }
        }
        end = logs.compactMap(\.endedAt).max()
        removals = try LaterRemovals(after: source, in: logs, declinesErasures: declines)
    }
}
