import Bytes

/// A node's disk, with the backups that share it: the one source of forecasts and of advice about room.
package struct DiskAccount {
    private let storage: StorageView
    /// The destinations on this disk at which further backups are expected.
    private let backups: [BackupsView.Destination]

    /// A backup does not say whose disk it shares. A node whose address names none of their hosts is
    /// taken to be like the host that reported last.
    package init(_ node: NodeView, _ all: BackupsView?) {
        let shared = (all?.destinations ?? []).filter { $0.isOnServerDisk && $0.lateAt != nil }
        func shortName(_ host: String) -> Substring { host.prefix { $0 != "." && $0 != ":" } }
        let own = shared.first { shortName($0.host) == shortName(node.address) } ?? shared.first
        storage = node.storage
        backups = shared.filter { $0.host == own?.host }
    }

    /// Days until events are refused; nil while nothing grows or nothing is known.
    package var daysLeft: UInt64? {
        guard storage.totalBytes > 0, storage.bytesPerDay > 0 else { return nil }
        let rate = Double(storage.bytesPerDay) * (1 + Double(backups.count) * backedUpShare)
        return UInt64(exactly: (Double(spareBytes) / rate).rounded(.down))
    }

    private var spareBytes: UInt64 {
        storage.freeBytes - min(storage.freeBytes, storage.watermarkBytes)
    }

    /// A backup has the segments and the tree, but no index.
    private var backedUpShare: Double {
        guard let space = storage.space else { return 1 }
        let copied = Double(space.segmentBytes) + Double(space.treeBytes)
        return copied / max(copied + Double(space.indexBytes), 1)
    }

    private var directories: String { backups.map(\.directory).joined(separator: " and ") }

    /// Empty, or a sentence that begins with a space.
    var backupRemedy: String {
        backups.isEmpty
            ? "" : " The backups in \(directories) are on this disk too: move them to another."
    }

    /// A compaction's effect on the backups; nil if it touches none on this disk. `rewritten`: the bytes
    /// of its new segments. `freed`: the bytes by which the data shrink.
    package func backupNote(rewritten: UInt64, freed: UInt64) -> String? {
        guard !backups.isEmpty, rewritten > 0 else { return nil }
        let copied = backups.reduce(0 as UInt64) { sum, _ in sum.saturatingAdd(rewritten) }
        let end =
            backups.contains { $0.keep != nil }
            ? "the older backups have aged out" : "it has finished"
        let verdict =
            copied > spareBytes.saturatingAdd(freed)
            ? ". Warning: that does not fit, so backups would fail. First move them to another disk"
            : copied > freed ? ", so the disk has less free space until then" : ""
        return "the next backup in \(directories), on the same disk, copies up to "
            + "\(ByteText.text(Int(clamping: copied))) of rewritten segments. The old ones stay "
            + "until \(end)\(verdict)"
    }
}

extension ClusterView {
    /// The disk that previews of compactions measure.
    package var leaderDisk: DiskAccount? { node(leader).map { DiskAccount($0, backups) } }
}
