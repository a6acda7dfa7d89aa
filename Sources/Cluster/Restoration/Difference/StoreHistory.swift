import Bytes
import Ledger
import Records
package import SegmentLog

// The order of everything that the present store and the old ones have recorded:
// 1. Within one log, sequences decide.
// 2. A restored cluster comes after the whole of its parent, whatever the clocks said.
// 3. The present cluster comes after all old ones, except those that were restored from it.
// 4. Otherwise the times of recording decide.
//
// Rules 2 and 3 raise a cluster's times above those of the clusters before it, so one comparison
// of `Moment`s applies all four.

/// A record's place in the order of all stores.
struct Moment: Comparable {
    let raised: Timestamp
    let recorded: Timestamp
    let sequence: Sequence

    static func < (first: Self, second: Self) -> Bool {
        (first.raised, first.recorded, first.sequence)
            < (second.raised, second.recorded, second.sequence)
    }
}

/// An administrative event that changed something.
struct AdministrativeChange {
    /// Logins, reads, tests, and the cluster's reports about itself. Every other action is a change.
    private static let routineVerbs: Set<Substring> = [
        "index", "read", "history", "replay", "counts", "export", "test", "refuse", "refuse_sso",
    ]
    private static let routineActions: Set<String> = [
        "sessions/create", "sessions/create_sso", "backups/finish", "backups/fail",
        "cluster/backup", "cluster/signing_key", "cluster/transfer", "cluster-restored",
        "nodes/repair", "nodes/alarm", "compactions/end", "audit_events_fmp/remove",
        RecoveryRecord.action,
    ]

    let store: Int
    let moment: Moment
    let action: String
    let subject: String

    static func isRoutine(_ action: String) -> Bool {
        routineActions.contains(action)
            || routineVerbs.contains(action.split(separator: "/").last ?? "")
    }
}

/// The present store and the old stores of the same history.
package struct StoreHistory<Source: Disk> {
    struct Store {
        let log: StoredLog<Source>
        /// Where it parts from the present store.
        var fork: (sequence: Sequence, time: Timestamp)
        /// From each sequence on, its records come after that time.
        var floors: [(from: Sequence, time: Timestamp)] = []
        var recoveries: [RecoveryRecord] = []
        /// Whether it took events, a recovery or a backup, unlike one that was replaced at once.
        var wasUsed: Bool = false

        var ledger: Ledger { log.log.ledger }

        var end: Timestamp {
            let last = log.log.manifest.segments.last?.seal.timestamp ?? .absent
            return moment(of: log.nextSequence, at: last).raised
        }

        func moment(of sequence: Sequence, at time: Timestamp) -> Moment {
            var raised = time
            for floor in floors where floor.from <= sequence {
                raised = max(raised, floor.time.advanced(byMicroseconds: 1))
            }
            return Moment(raised: raised, recorded: time, sequence: sequence)
        }

        func recovery(of sequence: Sequence) -> RecoveryRecord? {
            recoveries.first { $0.sequences.contains(sequence) }
        }
    }

    /// The present store, and then the old ones in the given order.
    private(set) var stores: [Store]
    /// The last segment before the present cluster's own.
    let inherited: SegmentDescriptor?
    /// The present store's changes, and those that only old stores have. The oldest comes first.
    private(set) var changes: [AdministrativeChange] = []

    var present: Store { stores[0] }
    var oldIndices: Range<Int> { 1..<stores.count }
    var ownStart: Sequence { inherited?.nextSequence ?? .zero }

    /// With `isBeforeRestore`, `present` is the source from which a new cluster is about to be made.
    package init(
        present: StoredLog<Source>, old: [StoredLog<Source>], isBeforeRestore: Bool = false
    ) throws {
        inherited = isBeforeRestore ? present.log.manifest.segments.last : present.lastInherited
        stores =
            [Store(log: present, fork: (.zero, .absent))]
            + (try old.map { Store(log: $0, fork: try $0.fork(from: present)) })
        raiseTimes()
        for index in stores.indices { try readChanges(of: index) }
        changes.sort { $0.moment < $1.moment }
    }

    private mutating func raiseTimes() {
        let depths = stores.map { Set($0.log.log.manifest.segments.map(\.clusterID)).count }
        for index in stores.indices.sorted(by: { depths[$0] < depths[$1] }) {
            stores[index].floors = stores.dropFirst().compactMap { parent in
                stores[index].log.end(ofAncestor: parent.log.clusterID).map { ($0, parent.end) }
            }
        }
        for old in stores.dropFirst() where old.log.end(ofAncestor: present.log.clusterID) == nil {
            stores[0].floors.append((max(ownStart, old.fork.sequence), old.end))
        }
    }

    private mutating func readChanges(of index: Int) throws {
        var store = stores[index]
        let start = store.log.lastInherited?.nextSequence ?? .zero
        store.wasUsed = store.fork.sequence > start
        try store.log.forEachEvent(from: store.fork.sequence) { stored, sequence, time, bytes in
            guard case .record(let record) = stored, record.resource == .administration else {
                return store.wasUsed = store.wasUsed || sequence >= start
            }
            let action = String(decoding: bytes[record.uniqueID], as: UTF8.self)
            if action == RecoveryRecord.action,
                let recovery = RecoveryRecord(details: Array(bytes[record.notes ?? 0..<0]))
            {
                store.recoveries.append(recovery)
            }
            if sequence >= start, [RecoveryRecord.action, "backups/finish"].contains(action) {
                store.wasUsed = true
            }
            guard !AdministrativeChange.isRoutine(action) else { return }
            changes.append(
                AdministrativeChange(
                    store: index, moment: store.moment(of: sequence, at: time), action: action,
                    subject: String(decoding: bytes[record.scriptName], as: UTF8.self)))
        }
        stores[index] = store
    }
}
