import PeerWire
import Records
import Times

/// When the recent runs of a script on one host started and ended, in seconds.
struct RunTimes {
    /// Patterns rest on the runs of so many days before the last one,
    static let days: Int = 35
    /// and on at least so many runs.
    static let leastRuns: Int = 40
    /// Three weeks show every weekday often enough, so older runs beyond this number are not read.
    private static let manyRuns: Int = 1_000
    /// Jobs of a month's or quarter's end run for at most so long, and then pause for at most so long.
    private static let longestBurst: Int = 16 * Seconds.day
    private static let longestSeason: Int = 100 * Seconds.day

    /// In ascending order, and not empty.
    let starts: [Int]
    let runs: ArraySlice<CountedRun>

    /// nil without runs in the years 1 to 9999.
    init?(_ all: ArraySlice<CountedRun>) {
        let plausible: ArraySlice<CountedRun> = all.started(
            from: Timestamp(seconds: TimeBuckets.keys.lowerBound),
            before: Timestamp(seconds: TimeBuckets.keys.upperBound))
        guard let last = plausible.last?.startedAt.seconds else { return nil }
        func count(days: Int) -> Int {
            plausible.started(from: Timestamp(seconds: last - days * Seconds.day)).count
        }
        let recent: Int = min(count(days: Self.days), max(count(days: 22), Self.manyRuns))
        runs = plausible.suffix(max(recent, Self.leastRuns))
        let starts: [Int] = runs.map { Timestamp.seconds(ofMicroseconds: $0.start) }
        guard zip(starts, starts.dropFirst()).allSatisfy({ $0 <= $1 }) else { return nil }
        self.starts = starts
    }

    var count: Int { starts.count }
    var last: Int { starts[count - 1] }

    func run(_ index: Int) -> CountedRun { runs[runs.startIndex + index] }

    func gap(before index: Int) -> Int { starts[index] - starts[index - 1] }

    /// nil while the run is open, and for a run of over a week, whose stop is probably a mistake.
    func end(_ index: Int) -> Int? {
        let seconds: UInt64 = run(index).duration / 1_000_000
        return seconds <= Seconds.week ? starts[index] + Int(seconds) : nil
    }

    /// The run that ended the only pause of weeks, if the job came back from an outage then. Repeated
    /// pauses, one between short bursts, and one before a single day's runs may be the job's habit.
    var endOfOutage: Int? {
        let pauses: [Int] = (1..<count).filter { gap(before: $0) > LooseSchedule.longestOutage }
        guard pauses.count == 1, let end = pauses.last, last - starts[end] > Seconds.day / 2 else {
            return nil
        }
        if gap(before: end) > Self.longestSeason { return end }
        /// The length of the period up to this run with no gap longer than a long weekend.
        func stretch(upTo index: Int) -> Int {
            let first: Int? = (1..<index + 1).last { gap(before: $0) > 4 * Seconds.day }
            return starts[index] - starts[first ?? 0]
        }
        return max(stretch(upTo: end - 1), stretch(upTo: count - 1)) > Self.longestBurst ? end : nil
    }

    /// The first run that started at `time` or later.
    func index(from time: Int) -> Int { starts.firstIndex(whereRising: { $0 >= time }) }
}

extension RandomAccessCollection where Index == Int {
    /// The first element with a property that all later ones have too, or `endIndex`.
    func firstIndex(whereRising holds: (Element) -> Bool) -> Int {
        var (low, high): (Int, Int) = (startIndex, endIndex)
        while low < high {
            let middle: Int = (low + high) / 2
            if holds(self[middle]) { high = middle } else { low = middle + 1 }
        }
        return low
    }
}

extension ArraySlice<CountedRun> {
    /// The runs that started in this range. The slice must be sorted by start time.
    func started(
        from start: Timestamp, before end: Timestamp = Timestamp(microseconds: .max)
    ) -> ArraySlice<CountedRun> {
        let (from, before): (Int64, Int64) = (start.microseconds, end.microseconds)
        let rest: ArraySlice<CountedRun> = self[firstIndex(whereRising: { $0.start >= from })...]
        return rest[..<rest.firstIndex(whereRising: { $0.start >= before })]
    }
}
