import Bytes
import Records

// Invariants:
// - `runs` is a binary heap by each run's first watch, and no run in it is without watches
// - watches with the same deadline keep their order of insertion
// - `offsets` and `keys` have exactly the runs of the heap
// - serial numbers and keys are local to this value: they reach neither the state table nor an outcome

/// A run that has no stop_time yet, and one rule that waits for it.
struct AlertWatch: Equatable, Sendable {
    var endsAt: Timestamp
    let event: AlertedEvent
    let recipients: [String]
    /// The rule's text, whole.
    let rule: String
}

/// Watches, indexed by deadline and by unique_id.
struct WatchTable: Equatable, Sendable {
    /// One for each unique_id, compared as bytes.
    private(set) var runs: [WatchedRun] = []
    /// The rules that watches refer to. An edit removes the rules that are gone.
    private(set) var rules: [WatchingRule] = []
    /// Offsets in `runs` by key.
    private var offsets: [UInt64: Int] = [:]
    /// Keys by unique_id: first as a string, which equals all its Unicode spellings, then as bytes.
    /// Rules before `LogRules.v4` compare ids in the first way.
    private var keys: [String: [[UInt8]: UInt64]] = [:]
    /// The keys of runs that may be a `RetriedStart`, by application, script and host.
    private var pingKeys: [[String]: Set<UInt64>] = [:]
    private(set) var nextSerial: UInt64 = 0
    private(set) var count: Int = 0
    /// The number of watches in each application.
    private(set) var countsByApplication: [String: Int] = [:]
    /// Runs that were looked up, compared or moved; tests bound it.
    private(set) var visitCount: Int = 0

    init(_ watches: [AlertWatch] = []) {
        for watch in watches { insert(watch) }
    }

    static func == (left: WatchTable, right: WatchTable) -> Bool { left.sorted() == right.sorted() }

    var runCount: Int { runs.count }
    var isEmpty: Bool { runs.isEmpty }
    var nextDeadline: Timestamp? { runs.first?.watches[0].endsAt }

    /// All watches in the order in which they end. Too slow to be called for each event.
    func sorted() -> [AlertWatch] {
        var all: [(watch: WatchedRun.Watch, run: Int)] = []
        all.reserveCapacity(count)
        for offset in runs.indices {
            for watch in runs[offset].watches { all.append((watch, offset)) }
        }
        all.sort { $0.watch.precedes($1.watch) }
        return all.map { runs[$0.run].expanded($0.watch, rules: rules) }
    }

    /// The texts of the rules that watch this run.
    mutating func rules(watching uniqueID: String, _ version: LogRules) -> [String] {
        var texts: [String] = []
        for key in keys(of: uniqueID, version) {
            guard let offset = offsets[key] else { continue }
            visitCount += 1
            for watch in runs[offset].watches { texts.append(rules[watch.rule].text) }
        }
        return texts
    }

    mutating func insert(_ watch: AlertWatch) {
        let rule: Int = rules.firstIndex { $0.isRule(of: watch) } ?? rules.count
        if rule == rules.count { rules.append(WatchingRule(of: watch)) }
        let offset: Int = findOrAppendRun(watch.event.uniqueID)
        let event: Int = runs[offset].store(watch.event)
        runs[offset].insert(
            WatchedRun.Watch(endsAt: watch.endsAt, serial: nextSerial, event: event, rule: rule))
        nextSerial += 1
        if RetriedStart.isPingWithoutRunID(Array(watch.event.uniqueID.utf8)) {
            pingKeys[Self.job(of: watch.event), default: []].insert(runs[offset].key)
        }
        tally(1, of: watch.event)
        siftUp(from: offset)
    }

    /// Removes the watch that ends first, if it has ended by `time`.
    mutating func popFirst(endedBy time: Timestamp) -> AlertWatch? {
        guard let deadline = nextDeadline, deadline <= time else { return nil }
        let first: WatchedRun.Watch = runs[0].removeFirst()
        let watch: AlertWatch = runs[0].expanded(first, rules: rules)
        tally(-1, of: watch.event)
        if runs[0].watches.isEmpty { removeRun(at: 0) } else { siftDown(from: 0) }
        return watch
    }

    mutating func removeAll(of uniqueID: String, _ version: LogRules) {
        for key in keys(of: uniqueID, version) {
            if let offset = offsets[key] { removeRun(at: offset) }
        }
    }

    /// Removes the runs of the same job that the stopped run in `record` has repeated.
    mutating func removeStarts(retriedBy record: RecordView, in bytes: Span<UInt8>) {
        guard !pingKeys.isEmpty, bytes.copy(record.fileName) == RetriedStart.fileName else {
            return
        }
        let job = [record.application, record.scriptName, record.hostName].map {
            String(decoding: bytes.copy($0), as: UTF8.self).cut(toBytes: AlertedEvent.textBytes)
        }
        for key in pingKeys[job]?.sorted() ?? [] {
            guard let offset = offsets[key] else { continue }
            visitCount += 1
            // Only watched revisions count, because a state table has no others.
            let isRetried = runs[offset].watches.map { runs[offset].events[$0.event] }.contains {
                Self.job(of: $0) == job
                    && RFC3339.timestamp($0.startTime).map(RetriedStart.retries(of:))?
                        .contains(record.startedAt) == true
            }
            if isRetried { removeRun(at: offset) }
        }
    }

    private static func job(of event: AlertedEvent) -> [String] {
        [event.application, event.scriptName, event.hostName]
    }

    /// Takes the table's own runs back with other watches, whose serial numbers are below `nextSerial`.
    mutating func replace(runs edited: [WatchedRun], rules: [WatchingRule], nextSerial: UInt64) {
        self.rules = rules
        self.nextSerial = nextSerial
        runs = []
        (count, countsByApplication) = (0, [:])
        for run in edited {
            guard !run.watches.isEmpty else {
                unindex(run)
                continue
            }
            offsets[run.key] = runs.count
            runs.append(run)
            for watch in run.watches { tally(1, of: run.events[watch.event]) }
        }
        for offset in (0..<runs.count / 2).reversed() { siftDown(from: offset) }
    }

    private mutating func tally(_ change: Int, of event: AlertedEvent) {
        count += change
        countsByApplication[event.application, default: 0] += change
    }

    private func keys(of uniqueID: String, _ version: LogRules) -> [UInt64] {
        guard let spellings = keys[uniqueID] else { return [] }
        if version >= .v4 { return spellings[Array(uniqueID.utf8)].map { [$0] } ?? [] }
        return spellings.values.sorted()
    }

    /// Returns the run's offset. A new run must get a watch before the heap is used again.
    private mutating func findOrAppendRun(_ uniqueID: String) -> Int {
        let bytes: [UInt8] = Array(uniqueID.utf8)
        if let key = keys[uniqueID]?[bytes], let offset = offsets[key] { return offset }
        keys[uniqueID, default: [:]][bytes] = nextSerial
        offsets[nextSerial] = runs.count
        runs.append(WatchedRun(key: nextSerial, uniqueID: uniqueID))
        return runs.count - 1
    }

    private mutating func removeRun(at offset: Int) {
        swapRuns(offset, runs.count - 1)
        let run: WatchedRun = runs.removeLast()
        for watch in run.watches { tally(-1, of: run.events[watch.event]) }
        unindex(run)
        guard offset < runs.count else { return }
        siftDown(from: offset)
        siftUp(from: offset)
    }

    private mutating func unindex(_ run: WatchedRun) {
        offsets[run.key] = nil
        if offsets.isEmpty { pingKeys = [:] }
        for event in run.events where !pingKeys.isEmpty {
            let job = Self.job(of: event)
            pingKeys[job]?.remove(run.key)
            if pingKeys[job]?.isEmpty == true { pingKeys[job] = nil }
        }
        keys[run.uniqueID]?[Array(run.uniqueID.utf8)] = nil
        if keys[run.uniqueID]?.isEmpty == true { keys[run.uniqueID] = nil }
    }

    private mutating func siftUp(from start: Int) {
        var offset: Int = start
        while offset > 0, precedes(offset, (offset - 1) / 2) {
            swapRuns(offset, (offset - 1) / 2)
            offset = (offset - 1) / 2
        }
    }

    private mutating func siftDown(from start: Int) {
        var offset: Int = start
        while 2 * offset + 1 < runs.count {
            var child: Int = 2 * offset + 1
            if child + 1 < runs.count, precedes(child + 1, child) { child += 1 }
            guard precedes(child, offset) else { return }
            swapRuns(offset, child)
            offset = child
        }
    }

    private mutating func precedes(_ left: Int, _ right: Int) -> Bool {
        visitCount += 1
        return runs[left].watches[0].precedes(runs[right].watches[0])
    }

    private mutating func swapRuns(_ left: Int, _ right: Int) {
        visitCount += 1
        runs.swapAt(left, right)
        offsets[runs[left].key] = left
        offsets[runs[right].key] = right
    }
}
