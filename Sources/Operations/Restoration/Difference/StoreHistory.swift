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
        "cluster/backup", "cluster/signing_key", "cluster/transfer", Restored.action,
        "nodes/repair", "nodes/alarm", "compactions/end", "audit_events_fmp/remove",
        RecoveryRecord.action, ErasureDecline.action,
    ]

    let store: Int
    let moment: Moment
    let action: String
    let subject: String
    /// Whether a restore has only repeated it.
    let isRepeated: Bool
    /// For an update of a user, the words of its details, which name the members that it sets.
    let members: Set<Substring>?

    /// Names what is changed, such as `users:ID`. An application's settings are not the application.
    var object: String {
        "\(action == "applications/update" ? action[...] : action.prefix { $0 != "/" }):\(subject)"
    }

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
        var declines: [ErasureDecline] = []
        /// The restores since the fork, each with its administrator's token.
        var restores: [(sequence: Sequence, token: TokenID?, keptTokens: Bool)] = []
        /// The sequence of its last record that is not administrative.
        var lastEvent: Sequence = .zero

        var isWhole: Bool { !log.hasLoss }
        var ledger: Ledger { log.log.ledger }

        var end: Timestamp {
            moment(of: log.nextSequence, at: log.lastRecordedAt ?? .absent).raised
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
    /// The first sequence that the present cluster has written itself.
    let ownStart: Sequence
    /// The present store's changes, and those that only old stores have. The oldest comes first.
    private(set) var changes: [AdministrativeChange] = []
    private var changesByObject: [String: [AdministrativeChange]] = [:]

    var present: Store { stores[0] }
    var oldIndices: Range<Int> { 1..<stores.count }

    /// With `isBeforeRestore`, `present` is the source from which a new cluster is about to be made.
    /// Damage must not keep that from repeating what can be read.
    package init(
        present: StoredLog<Source>, old: [StoredLog<Source>], isBeforeRestore: Bool = false
    ) throws {
        ownStart =
            isBeforeRestore ? present.nextSequence : present.lastInherited?.nextSequence ?? .zero
        var logs = [present] + old
        for index in logs.indices { logs[index].skipsUnreadable = isBeforeRestore }
        stores =
            [Store(log: logs[0], fork: (.zero, .absent))]
            + (try logs.dropFirst().map { [logs] in Store(log: $0, fork: try $0.fork(from: logs[0]))
            })
        raiseTimes()
        for index in stores.indices { try readChanges(of: index) }
        changes.sort { $0.moment < $1.moment }
        changesByObject = Dictionary(grouping: changes, by: \.object)
    }

    func changes(of object: String) -> [AdministrativeChange] { changesByObject[object] ?? [] }

    /// Whether an old store has the last change of the objects; nil if none is on record since its fork.
    ///
    /// Another store's change counts only if somebody decided it, and for a user if it sets one of `members`.
    func isLast(_ index: Int, toChange objects: [String], _ members: [Substring] = []) -> Bool? {
        let later = objects.flatMap(changes(of:)).filter { change in
            change.store == index
                || !change.isRepeated && change.members?.isDisjoint(with: members) != true
                    && (change.store > 0 || change.moment.sequence >= stores[index].fork.sequence)
        }
        return later.map(\.moment).max().map { last in
            later.contains { $0.store == index && $0.moment == last }
        }
    }

    /// Whether an old store has the newest state of the objects. If records of changes have expired or
    /// were erased there, it has, unless the present store may lack such records too.
    func decides(_ index: Int, about objects: [String], _ members: [Substring] = []) -> Bool {
        let (old, ledger) = (stores[index], present.ledger)
        return isLast(index, toChange: objects, members)
            ?? (old.isWhole && old.ledger.rules.version >= ledger.rules.version
                && (old.fork.sequence >= present.log.nextSequence
                    || present.isWhole && ledger.expiryBound ?? .absent <= old.fork.time))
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
        try store.log.forEachEvent(from: store.fork.sequence) { stored, sequence, time, bytes in
            guard case .record(let record) = stored, record.resource == .administration else {
                return store.lastEvent = sequence
            }
            let action = String(decoding: bytes[record.uniqueID], as: UTF8.self)
            let details = Array(bytes[record.notes ?? 0..<0])
            if [RecoveryRecord.action, ErasureDecline.action].contains(action) {
                if let one = RecoveryRecord(details: details) { store.recoveries.append(one) }
                if let one = ErasureDecline(details: details) { store.declines.append(one) }
            } else if action == Restored.action {
                let member = Array(Restored.withoutTokens.utf8)
                let isKept = !details.indices.contains { details[$0...].starts(with: member) }
                let token = Writer.credential(bytes.span, record.writtenBy)
                store.restores.append((sequence, token, isKept))
            }
            guard !AdministrativeChange.isRoutine(action) else { return }
            // The action `users/change_password` names its member itself.
            let text =
                action == "users/update"
                ? String(decoding: details, as: UTF8.self)
                : action == "users/change_password" ? "password" : ""
            let words = text.split { !$0.isLetter && $0 != "_" }
            changes.append(
                AdministrativeChange(
                    store: index, moment: store.moment(of: sequence, at: time), action: action,
                    subject: String(decoding: bytes[record.scriptName], as: UTF8.self),
                    isRepeated: details == LaterRemovals.details,
                    members: words.isEmpty ? nil : Set(words)))
        }
        stores[index] = store
    }
}
