import Bytes
import CommandLine
import Diagnosis

/// One thing that is wrong with a directory, in the words that every command prints.
package struct StoreProblem: Equatable {
    package enum Severity: Comparable {
        /// No event is at risk, or it may be intended. All commands pass.
        case note
        /// The host keeps the store badly. `doctor` fails; `verify` passes, as it also checks copies.
        case host
        /// `doctor` and `verify` fail. A start goes on if it can.
        case failure
        /// A start refuses too, before it opens the log.
        case refusal
    }

    private static let unmountedName: String = "volume-unmounted"

    package let severity: Severity
    let finding: Finding

    /// `command` is empty for a note without a remedy.
    init(
        _ severity: Severity, name: String = "files-damaged", _ problem: String, meaning: String,
        command: String
    ) {
        self.severity = severity
        finding = Finding(name: name, problem: problem, meaning: meaning, command: command)
    }

    package var isUnmounted: Bool { finding.name == Self.unmountedName }

    /// The problem and its remedy in one line.
    package var text: String {
        "\(finding.problem) \(finding.meaning)"
            + (finding.command.isEmpty ? "" : " Run: `\(finding.command)`")
    }

    static func unmounted(_ path: String, below mount: String) -> StoreProblem {
        StoreProblem(
            .refusal, name: unmountedName,
            "\(path) is on \(mount), which is in /etc/fstab but not mounted.",
            meaning: "Mount the volume. If it is gone for good, remove it from /etc/fstab.",
            command: "mount \(ShellWord.quoted(mount))")
    }

    static func unfinishedJoin(_ path: String) -> StoreProblem {
        StoreProblem(
            .refusal, name: "store-missing",
            "\(path) has no log yet: its host has not finished joining.",
            meaning: "Repeat the command with the same invitation.", command: "daybook host join")
    }

    package static func memberWithoutLog(_ path: String) -> StoreProblem {
        StoreProblem(
            .refusal, name: "store-missing",
            "\(path) has no log, but its host is set up as a member of a cluster.",
            meaning:
                "If the log was moved or is not mounted, bring it back. \(Installation.local.replacementSteps(path)) "
                + "Restore a backup only if no majority of the hosts is left.",
            command: Installation.local.replacementCommand(nil))
    }

    static func withoutLog(_ path: String, but trace: String) -> StoreProblem {
        StoreProblem(
            .refusal, name: "store-missing",
            "\(path) has \(trace), but its log is missing, or a restore did not finish.",
            meaning:
                "If the folder \(path)/\(StoredFile.nodeFolder) was moved or is not mounted, bring "
                + "it back. To start without events, use a new directory. Otherwise restore the "
                + "newest backup or old data directory, with its path in place of BACKUP.",
            command: DamageAdvice.replacement(of: path, from: "BACKUP"))
    }
}
