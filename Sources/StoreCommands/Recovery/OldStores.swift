import Bytes
import Linux
import Restoration

/// The stores that restores have set aside in a data directory.
package enum OldStores {
    /// The newest first. What was done in a rehearsal never counts.
    package static func list(in root: String) -> [StoreDirectory] {
        ((try? SetAsideStore.names(in: root)) ?? []).reversed()
            .compactMap { try? StoreDirectory("\(root)/\($0)") }.filter { !$0.isRehearsal }
    }

    /// One summary for each store that has something beyond the one in `root`, or cannot be read.
    package static func summaries(in root: String) -> [DifferenceSummary] {
        let stores = list(in: root).map { (path: $0.path, log: try? StoredLog(on: $0.disk)) }
        guard !stores.isEmpty else { return [] }
        let present = try? StoredLog(on: StoreDirectory(root).disk)
        return stores.compactMap { path, old in
            guard let old, let present else { return DifferenceSummary(path, "cannot be read") }
            guard old.isRelated(to: present) else {
                return (try? old.hasEvents()) == false
                    ? nil : DifferenceSummary(path, "has the events of another Daybook")
            }
            guard
                let found = try? StoreDifference(
                    of: old, beyond: present, others: stores.compactMap(\.log))
            else { return DifferenceSummary(path, "cannot be read") }
            var summary = DifferenceSummary(path, found)
            if summary.hasRecoverable {
                summary.command =
                    "daybook recover \(ShellWord.quoted(path)) --token-file "
                    + ShellWord.quoted("\(root)/\(StoredFile.tokenName)")
            }
            return summary.text.isEmpty ? nil : summary
        }
    }
}
