/// Runs that follow each other at a fixed distance, whatever the clock shows.
struct IntervalPattern: Equatable, Sendable {
    /// Seconds from a run's start to the next start, or from its end.
    let seconds: Int
    /// The median and the longest duration of the runs, if `seconds` count from their ends.
    let durations: Durations?
    let clock: WallClock
    var quiet: QuietHours?
    /// A due time, from which `firstDue` counts.
    var anchor: Int = 0

    struct Durations: Equatable, Sendable {
        let median: Int
        let longest: Int
    }

    /// The usual time from one start to the next.
    var period: Int { seconds + (durations?.median ?? 0) }

    /// The run's end is unknown here, so it may take twice as long as any before it.
    func nextDue(afterRunAt start: Int) -> Int? {
        due(after: start + 2 * (durations?.longest ?? 0))
    }

    /// `base` is a run's start, or its end if `seconds` count from there.
    func due(after base: Int) -> Int? {
        let due: Int = max(base + seconds, dueByClock(after: base))
        guard let quiet else { return due }
        return quiet.deferring(due, period: period)
    }

    /// The next due time for a scheduler that adds the interval to the time on the clock.
    func dueByClock(after base: Int) -> Int {
        guard seconds >= 90 * Seconds.minute else { return base + seconds }
        return clock.moment(showing: clock.reading(at: base) + seconds)
    }

    func firstDue(after moment: Int) -> Int? {
        let isByClock: Bool = period % Seconds.day == 0
        let origin: Int = isByClock ? clock.reading(at: anchor) : anchor
        let time: Int = isByClock ? clock.reading(at: moment) : moment
        let next: Int = time + period - ((time - origin) % period + period) % period
        let due: Int = max(isByClock ? clock.moment(showing: next) : next, moment + 1)
        guard let quiet else { return due }
        return quiet.deferring(due, period: period)
    }

    func count(from due: Int, through end: Int) -> Int {
        let range: Range<Int> = due..<max(due, end)
        return 1 + (quiet?.activeSeconds(in: range) ?? range.count) / period
    }
}
