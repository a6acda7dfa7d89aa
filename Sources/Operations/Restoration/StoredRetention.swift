import Bytes
import Ledger
package import Records
import Replica
package import SegmentLog

/// A state table's data about removed events. No signature covers it.
package struct StoredRetention {
    /// Older rounds of erasures are left out. A checkpoint usually covers their records.
    private static let roundLimit: Int = 4

    /// Whether every stub must have a removal record.
    package private(set) var hasBaseline: Bool = false
    /// The events that readers see as erased.
    package private(set) var hidden: [Sequence] = []
    /// The revisions of each event in the last rounds of erasures, beginning with the newest or pending one.
    package private(set) var erasureRounds: [[[Sequence]]] = []
    /// The newest compaction whose end, with its removal records, precedes the table.
    package private(set) var compactedThrough: LogIndex = .zero

    /// A table that is missing or cannot be decoded claims nothing.
    package init(_ state: StateTableFile?, clusterID: Identifier?) {
        guard let state, let clusterID,
            let ledger = try? StateTable.decode(state, clusterID: clusterID, index: nil)
        else { return }
        hasBaseline = ledger.hasRemovalBaseline
        compactedThrough = ledger.retention.compactedThrough
        let rounds = Dictionary(grouping: ledger.retention.erased) { $0.removedBy?.value ?? .max }
        erasureRounds = rounds.sorted { $0.key > $1.key }.prefix(Self.roundLimit).map {
            $0.value.map(\.sequences)
        }
        hidden = ledger.retention.hidden(in: Sequence.zero..<Sequence.greatest)
    }
}
