package import Bytes
import Ledger
import Records
package import SegmentLog

/// The erasures of events that old stores have and the present one lacks.
///
/// The newest earlier cluster that knows an event decides. If that cluster served the event, a restore
/// had undone the erasure, and it is not repeated unless the administrator asks for it.
package struct LostErasures {
    package struct Erasure {
        package let mark: Digest
        /// The newest old store that has it.
        let store: Int
        /// The event's unique_id; nil if the present store does not have the event.
        package let id: String?
        /// The unique_id of an undone erasure's event, which may be only in an old store.
        package var undoneID: String?
    }

    package private(set) var all: [Erasure] = []

    /// The erasures of `requestedStore` count even if they were undone. With `skipsErasures`, those
    /// of the present store's events are undone now.
    package init<Source: Disk>(
        in history: StoreHistory<Source>, requestedStore: Int? = nil, skipsErasures: Bool = false
    ) throws {
        let present = history.present
        var newest: [Digest: Int] = [:]
        var marks: [Digest] = []
        for index in history.oldIndices.sorted(by: {
            history.stores[$0].end < history.stores[$1].end
        }) {
            for mark in history.stores[index].log.erasures(beyond: present.log)
            where !RecordErasure.isMark(mark) {
                if newest.updateValue(index, forKey: mark) == nil { marks.append(mark) }
            }
        }
        let served = try present.log.events(marked: Set(marks))
        all = marks.map { Erasure(mark: $0, store: newest[$0] ?? 0, id: served[$0]?.id) }
        for later in history.stores.dropFirst() where later.wasUsed {
            let earlier = all.indices.filter {
                let eraser = history.stores[all[$0].store]
                return eraser.end < later.end && eraser.log.clusterID != later.log.clusterID
            }
            let own = try later.log.events(
                marked: Set(earlier.map { all[$0].mark }), from: later.fork.sequence)
            for index in earlier where all[index].undoneID == nil {
                let shared = served[all[index].mark].flatMap {
                    $0.sequence < later.fork.sequence ? $0 : nil
                }
                all[index].undoneID = (own[all[index].mark] ?? shared)?.id
            }
        }
        let inheritedEnd = history.inherited.map {
            present.moment(of: $0.firstSequence, at: $0.seal.timestamp).raised
        }
        for (index, erasure) in all.enumerated() {
            guard let event = served[erasure.mark] else { continue }
            let eraser = history.stores[erasure.store]
            let isInherited =
                event.sequence < history.ownStart && eraser.end < inheritedEnd ?? .absent
                && eraser.log.clusterID != history.inherited?.clusterID
            let isDeclined = present.recoveries.contains {
                $0.skipsErasures && $0.historyEnd >= eraser.end
                    && $0.clusters.contains("\(eraser.log.clusterID.publicName)")
            }
            if isInherited || isDeclined { all[index].undoneID = event.id }
            if let requestedStore,
                history.stores[requestedStore].ledger.retention.isClosed(erasure.mark)
            {
                all[index].undoneID = nil
            }
            if skipsErasures { all[index].undoneID = event.id }
        }
    }

    /// The marks of the events that no recovery may bring back.
    var inForce: Set<Digest> { Set(all.filter { $0.undoneID == nil }.map(\.mark)) }
}
