import Bytes
import CommandLine
import Linux
import Records
import Restoration
import StoreCommands

/// The directories of `daybook recover`: the running server's, and the old stores.
struct RecoverySources {
    /// Reads of the server's files, a second apart. They change under a compaction, and a follower's lag.
    private static let readLimit: Int = 10

    let server: StoreDirectory
    /// The stores to recover.
    private(set) var paths: [String] = []
    /// The logs of `paths`, and then those of the server's other set-aside stores.
    private var logs: [StoredLog<DirectoryDisk>] = []
    /// The store of each log.
    private var stores: [StoreDirectory] = []
    /// The segments that all stores have. They are read only to find erased or expired events.
    private let shared: Set<String>
    /// The stores that the user has named one by one.
    private let named: Set<String>
    /// Whether one store was named alone, which asks for all of its erasures.
    private let isRequested: Bool
    private(set) var unreadableCount: Int = 0

    /// `given`: the stores that the operands name.
    init(_ given: [StoreDirectory], _ arguments: Arguments) throws {
        let server = try Self.server(for: given, arguments)
        let old = given.filter { !Links.areSame($0.disk.path, server.disk.path) }
        if let store = old.first(where: { $0.isRehearsal || $0.isInUse }) {
            throw CommandFailure(
                .refused,
                "\(store.path) is \(store.isRehearsal ? "a rehearsal" : "in use"): name the old store"
            )
        }
        let takesAll = old.count < given.count
        (self.server, named) = (server, Set(old.map(\.name)))
        isRequested = given.count == 1 && !takesAll
        let aside = Set([server.home, server.disk.path]).sorted().flatMap(OldStores.list).reversed()
        shared = OldStores.sharedSegments(of: [server] + old + aside)
        var read: [StoreDirectory] = []
        for store in (takesAll ? aside + old : old + aside)
        where !read.contains(where: { Links.areSame($0.disk.path, store.disk.path) }) {
            read.append(store)
            let isRecovered = takesAll || named.contains(store.name)
            guard let log = OldStores.read(store, deferring: shared) else {
                let advice = "run `daybook doctor \(ShellWord.quoted(store.name))`"
                guard !named.contains(store.name) else {
                    throw CommandFailure(.local, "a file cannot be read: \(advice)")
                }
                Warnings.print(
                    "warning: \(store.name) cannot be read, so its events are not recovered, and events that it has erased may return: \(advice)"
                )
                if isRecovered { unreadableCount += 1 }
                continue
            }
            logs.append(log)
            stores.append(store)
            if isRecovered { paths.append(store.name) }
        }
    }

    /// The directory of `--data`, or else a given one that is a server's, or else the one around the first.
    private static func server(for given: [StoreDirectory], _ arguments: Arguments) throws
        -> StoreDirectory
    {
        let parent = SmallFile.parent(of: try Paths.resolved(given[0].home))
        let found =
            try arguments.value("data").map { try StoreDirectory($0) }
            ?? given.first(where: \.isInUse) ?? (try? StoreDirectory(parent))
            ?? given.first { store in
                [store.home, store.disk.path].contains { !OldStores.list(in: $0).isEmpty }
            }
        guard let found, !found.isBackup else {
            throw UsageError("--data must name the running server's directory")
        }
        return found
    }

    /// Compares the stores with the server's whole log, which has at least the events before `end`.
    func compare(through end: UInt64, skipsErasures: Bool) throws -> RecoveryPlan {
        var (logs, shared) = (logs, shared)
        for _ in 0..<Self.readLimit {
            do {
                let present = try StoredLog(on: server.disk, deferring: shared)
                if present.log.loss.isEmpty, present.nextSequence.value >= end {
                    return try compare(logs, with: present, skipsErasures: skipsErasures)
                }
            } catch is RestorationFailure where !shared.isEmpty {
                // A shared segment may be damaged. Only a full read salvages its other events.
                logs = zip(stores, logs).map { OldStores.read($0) ?? $1 }
                shared = []
            } catch is RestorationFailure {}
            Thread.sleep(milliseconds: 1_000)
        }
        throw CommandFailure(
            .notReady,
            "the stores cannot be compared while \(server.path) is behind or being compacted, or if one "
                + "is damaged. Try again, or run `daybook doctor` on each")
    }

    private func compare(
        _ logs: [StoredLog<DirectoryDisk>], with present: StoredLog<DirectoryDisk>,
        skipsErasures: Bool
    ) throws
        -> RecoveryPlan
    {
        var (related, foreign) = ([String](), [String]())
        for (path, log) in zip(paths, logs) {
            let problem =
                "\(path) is a store of another Daybook. To copy its events, \(DifferenceSummary.copying)"
            if log.isRelated(to: present) {
                related.append(path)
            } else if named.contains(path) {
                throw CommandFailure(.refused, problem)
            } else if try log.hasEvents() {
                foreign.append(problem)
            }
        }
        let history = try StoreHistory(present: present, old: logs.filter(present.isRelated))
        let difference = try HistoryDifference(
            in: history, recoveredCount: related.count, isRequested: isRequested,
            skipsErasures: skipsErasures)
        return RecoveryPlan(
            present: present, paths: related, difference: difference, foreign: foreign)
    }
}

/// The result of one comparison.
struct RecoveryPlan {
    let present: StoredLog<DirectoryDisk>
    /// The path of each store in `difference`.
    let paths: [String]
    let difference: HistoryDifference<DirectoryDisk>
    /// A sentence for each set-aside store of another Daybook.
    let foreign: [String]

    /// The erasures to repeat.
    var erasures: [LostErasures.Erasure] {
        difference.stores.flatMap(\.erasures).filter { $0.undoneID == nil }
    }

    var text: String {
        let summaries = zip(paths, difference.stores).map(DifferenceSummary.init)
        let nothing = paths.map {
            "\($0) has no newer event, erasure, hold or revocation left to recover."
        }
        return Self.lines((summaries.contains(where: \.hasRecoverable) ? [] : nothing) + foreign)
            + summaries.map(\.text).joined()
    }

    /// The lines on what a recovery cannot keep: the writers, and their right to end a run.
    func remarks() throws -> String {
        let events = difference.events
        let writers = events.writers.map {
            "\($0.name.isEmpty ? $0.id : "\($0.name) (\($0.id))") \($0.count)"
        }
        let lists = [
            (
                "Recovered revisions have you as their writer, so `search --written-by` misses them, and clients cannot read or revise their recovered events. Their first writers",
                writers
            ),
            (
                "Users cannot end their recovered runs. Post the stops with the application's token",
                try events.openRunIDs()
            ),
        ]
        return Self.lines(
            lists.filter { !$1.isEmpty }.map { "\($0): \($1.joined(separator: ", "))" })
    }

    private static func lines(_ lines: [String]) -> String {
        lines.map { Printable.text($0) + "\n" }.joined()
    }
}
