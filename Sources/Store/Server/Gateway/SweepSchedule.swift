import Records

/// When the sweep next looks at each connection, by its slot. A sweep costs only as much as the
/// connections that are due.
struct SweepSchedule {
    private let periodNanoseconds: UInt64
    /// The slots that are due in each period of the clock; those of period 0 at the next sweep.
    private var slotsOfPeriod: [UInt64: Set<Int>] = [:]
    private var periodOfSlot: [UInt64?] = []

    init(periodNanoseconds: UInt64) { self.periodNanoseconds = periodNanoseconds }

    /// Makes the slot due at the first sweep from `time` on, or one sweep sooner; with nil, never.
    mutating func schedule(_ slot: Int, at time: Instant?) {
        while periodOfSlot.count <= slot { periodOfSlot.append(nil) }
        let period: UInt64? = time.map { $0.nanoseconds / periodNanoseconds }
        guard period != periodOfSlot[slot] else { return }
        if let old = periodOfSlot[slot] { slotsOfPeriod[old]?.remove(slot) }
        if let period { slotsOfPeriod[period, default: []].insert(slot) }
        periodOfSlot[slot] = period
    }

    /// The slots that are due, in ascending order. They are not scheduled any more.
    mutating func takeDue(now: Instant) -> [Int] {
        var due: [Int] = []
        for period in slotsOfPeriod.keys.filter({ $0 <= now.nanoseconds / periodNanoseconds }) {
            due += slotsOfPeriod.removeValue(forKey: period) ?? []
        }
        for slot in due { periodOfSlot[slot] = nil }
        return due.sorted()
    }
}
