/// How well runs kept the due times of a pattern, which are recorded in their order.
struct Attendance {
    /// Due times with a run that any pattern needs.
    static let leastHits: Int = 8

    private(set) var hits: Int = 0
    private(set) var misses: Int = 0
    /// Misses since the last hit.
    private(set) var trailingMisses: Int = 0
    /// Stretches of three or more misses that have ended.
    private(set) var outages: Int = 0
    /// The two longest stretches of misses that have ended.
    private var longest: (first: Int, second: Int) = (0, 0)
    /// How many of the latest hits in a row came after a miss.
    private var hitsAfterMisses: Int = 0

    mutating func hit() {
        hits += 1
        hitsAfterMisses = trailingMisses > 0 ? hitsAfterMisses + 1 : 0
        guard trailingMisses > 0 else { return }
        if trailingMisses >= 3 { outages += 1 }
        longest = (
            max(longest.first, trailingMisses),
            max(longest.second, min(longest.first, trailingMisses))
        )
        trailingMisses = 0
    }

    mutating func miss(_ count: Int = 1) {
        misses += count
        trailingMisses += count
    }

    /// Misses, where the two longest stretches and the current one count as one each.
    var lapses: Int {
        misses - max(longest.first - 1, 0) - max(longest.second - 1, 0) - max(trailingMisses - 1, 0)
    }

    /// Whether a scheduler explains the runs. The less punctual they are, the more of them it takes.
    ///
    /// - Parameters:
    ///   - jitter: seconds from the usual time that 90% of the runs keep
    ///   - isShortened: older runs were left out, which gives chance another try
    ///   - couldBeHabit: a person might start runs so often and at these hours
    func isConvincing(jitter: Int, isShortened: Bool, couldBeHabit: Bool) -> Bool {
        guard hits >= Self.leastHits, misses <= (isShortened ? hits / 5 : 3 * hits) else {
            return false
        }
        // Runs that have begun to skip due times follow another schedule now.
        guard hitsAfterMisses < (hits >= 100 ? 2 : 3) else { return false }
        let allowed: Int = isShortened ? hits / 20 : (hits + lapses + 5) / 10
        guard lapses <= allowed else { return false }
        if jitter <= 240 { return true }
        guard !isShortened else { return false }
        guard couldBeHabit else { return jitter <= 1_080 }
        return lapses <= 1 + hits / 25 && jitter <= (hits < 15 ? 480 : 660)
    }
}
