import Records

// Invariants:
// - `heap` is a binary heap by deadline; watches with the same deadline keep their order of insertion
// - `offsets` and `runs` have exactly the watches of `heap`
// - serial numbers are local to this value: they reach neither the state table nor an outcome

/// A run that has no stop_time yet, and one rule that waits for it.
struct AlertWatch: Equatable, Sendable {
    let endsAt: Timestamp
    let event: AlertedEvent
    let recipients: [String]
    /// The rule's text, whole.
    let rule: String
}

/// Watches, indexed by deadline and by unique_id.
struct WatchTable: Equatable, Sendable {
    private struct Row: Sendable {
        let serial: UInt64
        let watch: AlertWatch

        var priority: (Timestamp, UInt64) { (watch.endsAt, serial) }
    }

    private var heap: [Row] = []
    /// Offsets in `heap` by serial number.
    private var offsets: [UInt64: Int] = [:]
    /// Serial numbers by unique_id: first as a string, which equals all its Unicode spellings, then
    /// as bytes. Rules before `LogRules.v4` compare ids in the first way.
    private var runs: [String: [[UInt8]: [UInt64]]] = [:]
    private var nextSerial: UInt64 = 0
    /// Watched unique_ids, compared as bytes.
    private(set) var runCount: Int = 0
    /// Rows that were compared or moved; tests bound it.
    private(set) var visitCount: Int = 0

    init(_ watches: [AlertWatch] = []) {
        for watch in watches { insert(watch) }
    }

    static func == (left: WatchTable, right: WatchTable) -> Bool { left.sorted() == right.sorted() }

    var count: Int { heap.count }
    var isEmpty: Bool { heap.isEmpty }
    var nextDeadline: Timestamp? { heap.first?.watch.endsAt }

    /// All watches in the order in which they end. Only for state tables and edits of the rules.
    func sorted() -> [AlertWatch] {
        heap.indices.sorted { heap[$0].priority < heap[$1].priority }.map { heap[$0].watch }
    }

    /// The texts of the rules that watch this run.
    mutating func rules(watching uniqueID: String, _ version: LogRules) -> [String] {
        let found: [UInt64] = serials(of: uniqueID, version)
        visitCount += found.count
        return found.compactMap { offsets[$0] }.map { heap[$0].watch.rule }
    }

    mutating func insert(_ watch: AlertWatch) {
        let id: String = watch.event.uniqueID
        let bytes: [UInt8] = Array(id.utf8)
        if runs[id]?[bytes] == nil { runCount += 1 }
        runs[id, default: [:]][bytes, default: []].append(nextSerial)
        offsets[nextSerial] = heap.count
        heap.append(Row(serial: nextSerial, watch: watch))
        nextSerial += 1
        siftUp(from: heap.count - 1)
    }

    /// Removes the watch that ends first, if it has ended by `time`.
    mutating func popFirst(endedBy time: Timestamp) -> AlertWatch? {
        guard let deadline = nextDeadline, deadline <= time else { return nil }
        return remove(at: 0)
    }

    mutating func removeAll(of uniqueID: String, _ version: LogRules) {
        for serial in serials(of: uniqueID, version) {
            if let offset = offsets[serial] { remove(at: offset) }
        }
    }

    private func serials(of uniqueID: String, _ version: LogRules) -> [UInt64] {
        guard let spellings = runs[uniqueID] else { return [] }
        if version >= .v4 { return spellings[Array(uniqueID.utf8)] ?? [] }
        return spellings.values.joined().sorted()
    }

    @discardableResult
    private mutating func remove(at offset: Int) -> AlertWatch {
        swapRows(offset, heap.count - 1)
        let row: Row = heap.removeLast()
        offsets[row.serial] = nil
        if offset < heap.count {
            siftDown(from: offset)
            siftUp(from: offset)
        }
        let id: String = row.watch.event.uniqueID
        let bytes: [UInt8] = Array(id.utf8)
        runs[id]?[bytes]?.removeAll { $0 == row.serial }
        if runs[id]?[bytes]?.isEmpty == true {
            runs[id]?[bytes] = nil
            runCount -= 1
        }
        if runs[id]?.isEmpty == true { runs[id] = nil }
        return row.watch
    }

    private mutating func siftUp(from start: Int) {
        var offset: Int = start
        while offset > 0, precedes(offset, (offset - 1) / 2) {
            swapRows(offset, (offset - 1) / 2)
            offset = (offset - 1) / 2
        }
    }

    private mutating func siftDown(from start: Int) {
        var offset: Int = start
        while 2 * offset + 1 < heap.count {
            var child: Int = 2 * offset + 1
            if child + 1 < heap.count, precedes(child + 1, child) { child += 1 }
            guard precedes(child, offset) else { return }
            swapRows(offset, child)
            offset = child
        }
    }

    private mutating func precedes(_ left: Int, _ right: Int) -> Bool {
        visitCount += 1
        return heap[left].priority < heap[right].priority
    }

    private mutating func swapRows(_ left: Int, _ right: Int) {
        visitCount += 1
        heap.swapAt(left, right)
        offsets[heap[left].serial] = left
        offsets[heap[right].serial] = right
    }
}
