import Bytes
import Crypto
import Records
package import SegmentLog

/// What a start, `doctor` and `verify` advise about a node's damaged files: the repair that keeps
/// the most events. A backup lacks the newest ones, so restoring it comes last.
package enum DamageAdvice {
    /// `disk` is `directory`, if that can be opened. `withPeers`: a sentence for a node that has
    /// others to copy from; nil if it is known to have none.
    package static func text(
        for files: [String], in directory: String, on disk: (some Disk)?, withPeers: String?
    ) -> String {
        let manifest: Manifest? = disk.flatMap { try? Manifest.load(from: $0, SHA256()) }
        let copies = (0..<Manifest.copies).map(FileName.manifest)
        let goodCopy = manifest == nil ? nil : copies.first { !files.contains($0) }
        var steps: [String] = []
        var rest: [String] = []
        for file in files {
            if let goodCopy, copies.contains(file) {
                steps.append("Stop Daybook, and replace \(file) with a copy of \(goodCopy).")
            } else if file == FileName.logKey {
                steps.append(forLogKey)
            } else {
                rest.append(file)
            }
        }
        guard !rest.isEmpty else { return steps.joined(separator: " ") }
        if let withPeers { steps.append("\(withPeers) For a single node:") }
        let archive = Set(manifest?.segments.map(\.file) ?? [])
        if let segment = rest.first(where: archive.contains) {
            let others = rest.count(where: archive.contains) > 1 ? " and the like" : ""
            steps.append(
                "Stop Daybook, and replace \(segment)\(others) with the file of that name from a "
                    + "backup. If no backup has that name, do what keeps more events: restore a backup, "
                    + "or, if Daybook still starts, give up the unreadable events for good. `daybook compact --policy "
                    + "drop-damaged --dry-run` counts them.")
        }
        if !rest.allSatisfy(archive.contains) { steps.append(copying(directory)) }
        return steps.joined(separator: " ")
    }

    package static let forLogKey: String =
        "Replace \(FileName.logKey) with a copy of the same key, such as genesis.\(FileName.logKey)."

    /// For a directory that cannot be started, although its events may be intact.
    package static func copying(_ directory: String) -> String {
        "Copy the events to a new directory with `daybook restore \(ShellWord.quoted(directory)) "
            + "--data NEW --keep-tokens`, and start Daybook on that. If it fails, or copies fewer "
            + "events than your newest backup has, restore the backup into another directory, also "
            + "with --keep-tokens."
    }
}
