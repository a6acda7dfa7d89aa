import Bytes
import Ledger
package import Records
import Replica
package import SegmentLog

/// What a state table says about removed events. No signature covers it.
package struct StoredRetention {
    /// Whether every stub must have a removal record.
    package private(set) var hasBaseline: Bool = false
    /// The events that readers see as erased.
    package private(set) var hidden: [Sequence] = []
    /// The revisions of each erased event whose bytes were still stored.
    package private(set) var pendingErasures: [[Sequence]] = []
    /// The newest compaction whose end, with its removal records, precedes the table.
    package private(set) var compactedThrough: LogIndex = .zero

    /// A table that is missing or cannot be decoded claims nothing.
    package init(_ state: StateTableFile?, clusterID: Identifier?) {
        guard let state, let clusterID,
            let ledger = try? StateTable.decode(state, clusterID: clusterID, index: nil)
        else { return }
        hasBaseline = ledger.hasRemovalBaseline
        compactedThrough = ledger.retention.compactedThrough
        pendingErasures = ledger.retention.pending.map(\.sequences)
        hidden = ledger.retention.hidden(in: Sequence.zero..<Sequence.greatest)
    }
}
