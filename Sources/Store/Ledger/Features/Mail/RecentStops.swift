import Bytes
import Records

/// The runs that stopped last, so that a start which arrives after its stop is not watched.
///
/// A run is a unique_id with a start_time: an id that is used again is a new run.
struct RecentStops: Equatable, Sendable {
    private struct Run: Hashable, Sendable {
        /// The first bytes of the unique_id's `ClosedMark`.
        let id: UInt64
        let startedAt: Timestamp
    }

    private struct Slot: Sendable {
        let run: Run
        /// Offset of the previous stop with the same id.
        let previous: Int?
    }

    /// Oldest first, nil where a stop was erased; fewer than four times `AlertLimits.stops`.
    private var slots: [Slot?] = []
    /// Slots that are not nil; fewer than twice `AlertLimits.stops`.
    private var count: Int = 0
    /// Offset of each id's newest stop.
    private var newest: [UInt64: Int] = [:]
    private var known: Set<Run> = []

    init() {}

    static func == (left: RecentStops, right: RecentStops) -> Bool { left.runs == right.runs }

    private var runs: [Run] { slots.compactMap { $0?.run } }

    mutating func insert(id: UInt64, startedAt: Timestamp) {
        add(Run(id: id, startedAt: startedAt))
        let isFull: Bool = count >= 2 * AlertLimits.stops
        guard isFull || slots.count >= 4 * AlertLimits.stops else { return }
        let kept: ArraySlice<Run> = runs.dropFirst(isFull ? AlertLimits.stops : 0)
        self = RecentStops()
        for run in kept { add(run) }
    }

    private mutating func add(_ run: Run) {
        let previous: Int? = newest.updateValue(slots.count, forKey: run.id)
        slots.append(Slot(run: run, previous: previous))
        known.insert(run)
        count += 1
    }

    func contains(id: UInt64, startedAt: Timestamp) -> Bool {
        known.contains(Run(id: id, startedAt: startedAt))
    }

    mutating func remove(id: UInt64) {
        var next: Int? = newest.removeValue(forKey: id)
        while let offset = next, let slot = slots[offset] {
            slots[offset] = nil
            known.remove(slot.run)
            count -= 1
            next = slot.previous
        }
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let id: UInt64 = try cursor.integer(bytes)
            add(Run(id: id, startedAt: try cursor.time(bytes)))
        }
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: UInt32(count))
        for run in runs {
            bytes.append(littleEndian: run.id)
            bytes.append(littleEndian: run.startedAt.microseconds)
        }
    }
}
