import PeerWire
package import Records

/// Which runs of a host belong to its history: those of some days before now and before its own last run,
/// and at least the last `leastRuns`. A pause counts as a week at most, so that it hides no earlier runs.
package struct HistoryWindow: Equatable, Sendable {
    /// The length of history used to detect problems: five weeks, and a day for clock changes.
    package static let standardDays: Int = 36
    package static let leastRuns: Int = 40
    /// The last runs among which an announced `next_due` counts. Runs by hand announce none.
    static let announcingRuns: Int = 5
    /// Empty dates become the year 1 or 1970. So earlier starts than 1971 are taken for mistakes.
    private static let earliestStart: Timestamp = .init(microseconds: 365 * 86_400_000_000)
    /// So are starts further ahead of now than any wrong time zone can put them.
    package static let aheadMicroseconds: Int = 26 * 3_600_000_000

    package let now: Timestamp
    let microseconds: Int

    package init(now: Timestamp, days: Int = HistoryWindow.standardDays) {
        self.now = now
        microseconds = min(max(days, 1), 100_000) * 86_400_000_000
    }

    /// Runs that started at other times are in no history.
    package var plausibleStarts: Range<Timestamp> {
        let end: Timestamp = now.advanced(byMicroseconds: Self.aheadMicroseconds)
        return Self.earliestStart..<max(end, Self.earliestStart)
    }

    /// All runs from this time on belong to it. `starts`: those that are known, in descending order.
    func since(_ starts: some Swift.Sequence<Timestamp>) -> Timestamp {
        var (since, later): (Timestamp, Timestamp?) = (now, nil)
        for start in starts {
            guard let next = later else {
                (since, later) = (min(now, start).advanced(byMicroseconds: -microseconds), start)
                continue
            }
            let weekBefore = next.daysBefore(7)
            guard max(start, weekBefore) >= since else { break }
            since = since.advanced(byMicroseconds: min(weekBefore.microseconds(until: start), 0))
            later = start
        }
        return since
    }

    /// How many of `runs`, which are in ascending order, are too old.
    func excess(of runs: [CountedRun]) -> Int {
        guard runs.count > Self.leastRuns else { return 0 }
        let since: Int64 = since(runs.reversed().lazy.map(\.startedAt)).microseconds
        return min(runs.firstIndex { $0.start >= since } ?? 0, runs.count - Self.leastRuns)
    }

    /// The part of a longer history.
    package func part(of history: ScriptHistory) -> ScriptHistory {
        var part: ScriptHistory = history
        for (index, host) in history.hosts.enumerated() {
            let count: Int = excess(of: host.runs)
            if count > 0 { part.hosts[index].runs = Array(host.runs[count...]) }
        }
        return part
    }
}
