import Bytes
import SegmentLog

/// What a start, `doctor` and `verify` advise for a node without peers.
package enum DamageAdvice {
    /// A backup lacks the newest events, so it comes last if a restore can do without the damaged `files`.
    package static func forSingleNode(_ files: [String], in directory: String) -> String {
        let backup: String = "restore a backup with `daybook restore`"
        guard files.allSatisfy([FileName.vote, FileName.persist].contains) else {
            return "For a single node, \(backup)"
        }
        return "For a single node, first copy its events to a new directory: `daybook restore "
            + "\(ShellWord.quoted(directory)) --data NEW --keep-tokens`. If that fails, or copies "
            + "fewer events than your newest backup has, \(backup)"
    }
}
