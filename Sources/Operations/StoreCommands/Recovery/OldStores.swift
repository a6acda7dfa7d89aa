import Bytes
import CommandLine
import Diagnosis
package import Linux
package import Restoration
import SegmentLog

/// The stores that may have more than a restored one: those that restores have set aside, and other backups.
package struct OldStores {
    /// One for each store that has something beyond the present one, or cannot be read.
    package private(set) var summaries: [DifferenceSummary] = []
    /// The command that recovers all of them; empty if none has anything to recover.
    package private(set) var command: String = ""
    /// Whether `command` leaves the events out, as it does after `--until`.
    private var omitsEvents: Bool = false

    package init() {}

    /// The stores that are set aside in `root`, the newest first. What was done in a rehearsal never counts.
    package static func list(in root: String) -> [StoreDirectory] {
        ((try? SetAsideStore.names(in: root)) ?? []).reversed()
            .compactMap { try? StoreDirectory("\(root)/\($0)") }.filter { !$0.isRehearsal }
    }

    package static func read(_ store: StoreDirectory) -> StoredLog<DirectoryDisk>? {
        try? StoredLog(on: store.disk, isNode: !store.isBackup)
    }

    /// Reads a segment of `shared` only when a comparison needs it, which fails if it is damaged.
    package static func read(_ store: StoreDirectory, deferring shared: Set<String>) -> StoredLog<
        DirectoryDisk
    >? {
        (try? StoredLog(on: store.disk, isNode: !store.isBackup, deferring: shared)) ?? read(store)
    }

    /// The files of the segments that all manifests list with the same digest.
    package static func sharedSegments(of stores: [StoreDirectory]) -> Set<String> {
        let manifests: [Manifest?] = stores.map { Manifest(backup: $0.disk.path) }
        let segments: [SegmentDescriptor] = manifests.first??.segments ?? []
        return Set(
            segments.filter { one in manifests.allSatisfy { $0?.names(one) == true } }.map(\.file))
    }

    /// Compares `store` with those that are set aside in `root`, and with `backups` and `named`. `flags` end the command.
    package init(
        beside store: StoreDirectory?, in root: String, backups: [StoreDirectory],
        named: [StoreDirectory], omitsEvents: Bool, flags: String
    ) {
        self.omitsEvents = omitsEvents
        let elsewhere = backups + named
        let stores = Self.list(in: root).reversed() + elsewhere
        guard !stores.isEmpty else { return }
        // The restore has just checked all of its segments.
        let present = store.flatMap { Self.read($0, deferring: Self.sharedSegments(of: [$0])) }
        var related: [(store: StoreDirectory, log: StoredLog<DirectoryDisk>)] = []
        for store in stores {
            guard let old = Self.read(store), let present else {
                summaries.append(DifferenceSummary(store.name, "cannot be read"))
                continue
            }
            if old.isRelated(to: present) {
                related.append((store, old))
            } else if !store.isBackup, (try? old.hasEvents()) != false {
                summaries.append(DifferenceSummary(store.name, "has the events of another Daybook"))
            }
        }
        guard let present, !related.isEmpty else { return }
        let found = try? HistoryDifference(
            in: StoreHistory(present: present, old: related.map(\.log)),
            recoveredCount: related.count)
        var words = [root]
        for (index, (store, _)) in related.enumerated() {
            let summary =
                found.map { DifferenceSummary(store.name, $0.stores[index]) }
                ?? DifferenceSummary(store.name, "cannot be compared")
            if !summary.text.isEmpty { summaries.append(summary) }
            if summary.hasRecoverable, elsewhere.contains(where: { $0.path == store.path }) {
                words.append(store.name)
            }
        }
        guard summaries.contains(where: \.hasRecoverable) else { return }
        command =
            "daybook recover " + words.map(ShellWord.quoted).joined(separator: " ")
            + (omitsEvents ? " --without-events" : "") + flags
    }

    package var text: String {
        let aim =
            omitsEvents
            ? "To repeat only the erasures, holds and revocations, without the events"
            : "To get them back"
        return summaries.map { "\n" + $0.text }.joined()
            + (command.isEmpty
                ? "" : "\n\(aim), start Daybook and run:\n  \(Printable.text(command))\n")
    }
}
