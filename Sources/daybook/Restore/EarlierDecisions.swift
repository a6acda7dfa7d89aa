import Bytes
import Linux
import Records
import Restoration
import StoreCommands

/// The decisions in replaced stores and other backups that a restore has to respect.
struct EarlierDecisions {
    /// The unique_ids whose erasure an earlier restore has undone, by their marks.
    private(set) var undoneErasures: [Digest: String] = [:]
    private(set) var stops: [OutboundStop] = []

    /// A store that cannot be read decides nothing here; the list of old stores names it.
    init(for source: StoreDirectory, in stores: [StoreDirectory]) {
        guard !stores.isEmpty, let present = OldStores.read(source) else { return }
        let old = stores.compactMap(OldStores.read).filter { $0.isRelated(to: present) }
        guard let history = try? StoreHistory(present: present, old: old, isBeforeRestore: true)
        else { return }
        stops = history.outboundStops.map(\.stop)
        for erasure in (try? LostErasures(in: history))?.all ?? [] {
            undoneErasures[erasure.mark] = erasure.undoneID
        }
    }
}
