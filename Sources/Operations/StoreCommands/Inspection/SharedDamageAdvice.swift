import Bytes
import CommandLine
import Linux
import Records
import SegmentLog

/// The way out for a node whose peers have the same damage in a sealed segment. One node's files do
/// not show whether they have, so this is a note beside the advice to fetch it.
struct SharedDamageAdvice {
    private static let lastResort: String =
        "give up the unreadable events for good, while all nodes run, with `daybook compact "
        + "--policy drop-damaged --wait`."

    let directory: StoreDirectory
    let members: [Member]
    let repair: BackupRepair
    /// A backup that has the events as they were before the segment was rewritten.
    let earlier: String?

    var problem: StoreProblem {
        StoreProblem(
            .note,
            "The peers cannot help if `daybook doctor` says that no node has an intact copy.",
            meaning: remedy, command: "")
    }

    private var remedy: String {
        let command = RepairCommand.text(for: directory.memberRoot ?? directory.disk.path)
        if repair.canHelp {
            return "Then `\(command)` repairs the file from a backup, and gives nothing up."
        }
        if let earlier {
            let steps = ClusterRestoreSteps(directory: directory, members: members, backup: earlier)
            return "Then keep the events by making a new cluster from \(earlier), a backup from "
                + "before the file's last compaction or erasure. \(steps.text) Otherwise \(Self.lastResort)"
        }
        let search =
            repair.elsewhere.isEmpty
            ? "Then look for a backup that has the events"
            : "Then mount or fetch \(repair.elsewhere.joined(separator: " or "))"
        return
            "\(search), and run `\(command) --from BACKUP`. If no backup helps, \(Self.lastResort)"
    }
}
