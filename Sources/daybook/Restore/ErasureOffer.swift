import Bytes
import CommandLine
import Linux
import Records
import Restoration
import StoreCommands

/// The erasures of newer dated backups and of replaced stores, and whether a restore repeats them.
struct ErasureOffer {
    static let flag: Flag = Flag.toggle(
        "apply-erasures", "repeat the erasures of newer dated backups, and of replaced stores"
    ).withoutVariable
    /// Further days are not listed.
    private static let shownDays: Int = 14

    /// nil unless there are erasures to repeat.
    private(set) var accepted: LaterErasures?
    private(set) var checklist: [String] = []
    private(set) var laterRetention: LaterRetention?
    /// Whether the replaced store was read, which knows the erasures after the newest backup.
    private(set) var hasReadStore: Bool = false

    /// Asks at a terminal, unless the command line decides. `undone` has the erasures to leave out.
    init(
        _ backup: OpenedBackup, oldLogs: [String], undone: [Digest: String], _ arguments: Arguments
    ) throws {
        let newer = oldLogs + backup.newerBackups
        guard !newer.isEmpty, var erasures = LaterErasures(after: backup.directory.disk) else {
            if arguments.isSet(Self.flag.name) {
                checklist = [
                    "--\(Self.flag.name) found no newer dated backup beside the source, and applied 0 erasures."
                ]
            }
            return
        }
        for path in newer {
            if let disk = try? DirectoryDisk(path: path, isReadOnly: true),
                erasures.add(disk, isNode: oldLogs.contains(path))
            {
                if oldLogs.contains(path) { hasReadStore = erasures.retention != nil }
                continue
            }
            checklist.append("The erasures in \(path), which cannot be read.")
        }
        laterRetention = erasures.retention
        erasures.remove(Set(undone.keys))
        if !undone.isEmpty {
            checklist.append(
                "\(Counted.text(undone.count, "erasure")) that an earlier restore has undone: "
                    + "\(undone.values.sorted().joined(separator: ", ")). These events stay, unless you "
                    + "`daybook erase` them again.")
        }
        guard case let times = erasures.times, !times.isEmpty else {
            if arguments.isSet(Self.flag.name) {
                checklist.append(
                    "--\(Self.flag.name) applied 0 erasures: it found none in the stores and backups that it could read."
                )
            }
            return
        }
        let found =
            "The backup was followed by \(Counted.text(times.count, "erasure")) (\(Self.days(times)))"
        let sinks = erasures.runningSinks.joined(separator: ", ")
        let warning =
            sinks.isEmpty
            ? ""
            : " Otherwise sinks (\(sinks)) may send them out at the start, before `recover` can run."
        let isAccepted =
            try arguments.value(Self.flag.name) == nil && StandardStream.input.isTerminal
            ? InputLine.ask("\(found). Erase those events from the restored store too?\(warning)")
            : arguments.isSet(Self.flag.name)
        if isAccepted { accepted = erasures }
        checklist.append(
            isAccepted
                ? "\(found). Those events are erased here too, and their bytes go after the start."
                : "\(found). To apply them, restore again with --\(Self.flag.name) before you start Daybook.\(warning)"
        )
    }

    /// Such as `2 on 2026-12-24, 1 on 2026-12-27`.
    private static func days(_ times: [Timestamp]) -> String {
        let days = Dictionary(grouping: times) { RFC3339.text($0).prefix(10) }
            .sorted { $0.key < $1.key }.map { "\($0.value.count) on \($0.key)" }
        return days.prefix(shownDays).joined(separator: ", ")
            + (days.count > shownDays ? ", and later ones" : "")
    }
}
