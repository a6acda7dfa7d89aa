import Bytes
package import CommandLine
import Linux
import Restoration
import SegmentInspection
import SegmentLog

/// `daybook repair`: brings damaged files back from a backup, and says what is left.
package enum RepairCommand {
    package static let commands: [Command] = [
        Command(
            words: ["repair"], summary: "repair damaged segments from a backup",
            details: """
                Run it on the server's host; Daybook may keep running. It takes only bytes that the
                store had, so no event is lost and nothing erased returns. If damage is left, it
                names the next step and exits with 1.
                """,
            flags: [
                .inspectedDirectory,
                Flag.value(
                    "from", "BACKUP",
                    "a backup's directory, bucket or tar (default: the backups on record)"
                )
                .withoutVariable,
            ],
            examples: [
                "daybook repair --data /var/lib/daybook",
                "daybook repair --data /var/lib/daybook --from backup.tar",
            ], run: run)
    ]

    static func text(for root: String) -> String {
        "daybook repair --data \(ShellWord.quoted(root))"
    }

    private static func run(_ arguments: Arguments) throws -> ExitCode {
        guard let path = arguments.value("data") else { throw UsageError("--data is missing") }
        let directory = try StoreDirectory(path)
        guard !directory.isBackup else {
            throw CommandFailure(.local, "\(path) is a backup: give --data the server's directory")
        }
        let backup = try arguments.value("from").map {
            try OpenedBackup($0, DownloadOptions(allowsDamage: true))
        }
        defer { backup?.close() }
        let before = try StoreInspection(directory, .files)
        let files = try before.requireFiles()
        var count = 0
        do {
            try BackupRepair(
                directory, damaged: files.damaged, before.setup, given: backup?.directory.path
            ).run {
                count += 1
                say(
                    "repaired \(directory.file($0))\($1 ? "" : " in part") from \(backup?.name ?? $2)"
                )
            }
        } catch let error as DiskError { throw directory.failure(error) }
        let inspection = try StoreInspection(
            directory, .full, trusted: nil, backup: backup, intact: files.intact
        ) { _ in }
        if count == 0, inspection.fails {
            say(
                "Nothing was changed: \(backup?.name ?? "no backup at hand") has \(backup == nil ? "" : "none of ")what is missing."
            )
        }
        for problem in inspection.problems { say(problem.text) }
        guard !inspection.fails else { return .refused }
        say(
            count == 0
                ? "No event is damaged."
                : "No event is damaged any more. Check the disk. "
                    + (inspection.isInUse
                        ? "The status shows the repair within a minute." : "Then start Daybook."))
        return .done
    }

    private static func say(_ line: String) {
        StandardStream.output.write(Printable.text(line) + "\n")
    }
}
