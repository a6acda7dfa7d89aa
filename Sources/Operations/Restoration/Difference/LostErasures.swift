package import Bytes
import Ledger
package import Records
import SegmentLog

/// The erasures that old stores have and the present one lacks.
///
/// An erasure stands unless a store has both its event and an `ErasureDecline` that covers it.
package struct LostErasures {
    package struct Erasure {
        package let mark: Digest
        package let erasedAt: Timestamp
        let owner: String?
        /// The old stores that have it, each with the time that it has there.
        fileprivate(set) var holders: [(store: Int, erasedAt: Timestamp)] = []
        /// The present store's revisions of the event, or its administrative records.
        fileprivate(set) var events: MarkedEvents = .init()
        /// The unique_id if the erasure is declined; empty for declined administrative records.
        package fileprivate(set) var undoneID: String?

        package var isOfRecords: Bool { RecordErasure.isMark(mark) }

        /// The event's unique_id; nil if the present store does not have the event.
        package var id: String? {
            events.uniqueID.isEmpty ? nil : String(decoding: events.uniqueID, as: UTF8.self)
        }
    }

    package private(set) var all: [Erasure] = []
    /// The record that keeps the declined erasures undone; nil if there are none.
    private(set) var decline: ErasureDecline?

    package var standing: [Erasure] { all.filter { $0.undoneID == nil } }

    init() {}

    /// The erasures of `requestedStore` stand even if a record declines them. With `declines`, those
    /// of the present store's events are declined now.
    init<Source: Disk>(
        in history: StoreHistory<Source>, requestedStore: Int? = nil, declines: Bool
    ) throws {
        collect(from: history)
        let served = try history.present.log.events(
            marked: Set(all.filter { !$0.isOfRecords }.map(\.mark)))
        for index in all.indices {
            if let events = served[all[index].mark] { all[index].events = events }
        }
        let clusters = history.stores.map(\.log.clusterID)
        for store in history.stores where !store.declines.isEmpty {
            let covered = all.indices.filter { index in
                all[index].holders.allSatisfy { holder in
                    holder.store != requestedStore
                        && store.declines.contains {
                            $0.covers(erasureIn: clusters[holder.store], at: holder.erasedAt)
                        }
                }
            }
            let kept = try store.log.events(marked: Set(covered.map { all[$0].mark }))
            for index in covered where all[index].isOfRecords || kept[all[index].mark] != nil {
                all[index].undoneID = String(
                    decoding: kept[all[index].mark]?.uniqueID ?? [], as: UTF8.self)
            }
        }
        for index in all.indices where declines && !all[index].events.sequences.isEmpty {
            all[index].undoneID = all[index].id ?? ""
        }
        let holders = all.filter { $0.undoneID != nil }.flatMap(\.holders)
        decline = holders.map(\.erasedAt).max().map { end in
            ErasureDecline(clusters: holders.map { clusters[$0.store] }, end: end)
        }
    }

    private mutating func collect<Source: Disk>(from history: StoreHistory<Source>) {
        var found: [Digest: Erasure] = [:]
        for index in history.oldIndices {
            let store = history.stores[index]
            for row in store.ledger.retention.erased
            where !history.present.ledger.retention.isClosed(row.mark) {
                var erasure =
                    found[row.mark].flatMap { $0.erasedAt <= row.erasedAt ? $0 : nil }
                    ?? Erasure(mark: row.mark, erasedAt: row.erasedAt, owner: row.owner)
                erasure.holders = (found[row.mark]?.holders ?? []) + [(index, row.erasedAt)]
                // Records have no unique_id, so only those in the shared part of the logs are found.
                if erasure.isOfRecords {
                    let shared = row.sequences.filter { $0 < store.fork.sequence }
                    let known = found[row.mark]?.events.sequences ?? []
                    erasure.events.sequences = Set(known + shared).sorted()
                }
                found[row.mark] = erasure
            }
        }
        all = found.values.map { (erasure: $0, name: $0.mark.description) }
            .sorted { ($0.erasure.erasedAt, $0.name) < ($1.erasure.erasedAt, $1.name) }
            .map(\.erasure)
    }
}
