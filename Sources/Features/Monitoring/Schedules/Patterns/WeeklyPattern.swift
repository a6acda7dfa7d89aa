/// Times of day, each on some days of the week.
struct WeeklyPattern: Equatable, Sendable {
    struct Slot: Equatable, Sendable {
        /// Seconds since midnight, in whole minutes.
        let time: Int
        /// Not empty.
        var days: Weekdays
    }

    /// In ascending order of times, and not empty.
    let slots: [Slot]
    let clock: WallClock
    /// The clock that the scheduler might follow instead. It shows the same as `clock` until a clock
    /// change that the runs have not settled yet. The later of the two due times counts.
    let rival: WallClock
    /// A run satisfies a due time up to so many seconds later.
    let earliness: Int
    /// The application's clocks change, and the runs have ignored that.
    let followsUTC: Bool

    func nextDue(afterRunAt start: Int) -> Int {
        max(
            due(after: clock.reading(at: start) + earliness, on: clock),
            due(after: rival.reading(at: start) + earliness, on: rival))
    }

    func firstDue(after moment: Int) -> Int {
        var reading: Int = clock.reading(at: moment)
        while true {
            let due: Int = due(after: reading, on: clock)
            if due > moment { return due }
            reading = next(after: reading)
        }
    }

    func count(from due: Int, through end: Int) -> Int {
        let (first, last): (Int, Int) = (clock.reading(at: due), clock.reading(at: end))
        return slots.reduce(1) { (count: Int, slot: Slot) -> Int in
            let firstDay: Int = Seconds.dayNumber(first - slot.time) + 1
            let days: Int = max(Seconds.dayNumber(last - slot.time) + 1 - firstDay, 0)
            return count + days / 7 * slot.days.bits.nonzeroBitCount
                + (0..<days % 7).count { slot.days.contains(day: firstDay + $0) }
        }
    }

    /// The first due reading of the clock after `reading`.
    func next(after reading: Int) -> Int {
        var day: Int = Seconds.dayNumber(reading)
        let time: Int = Seconds.ofDay(reading)
        var rest: ArraySlice<Slot> = slots[slots.firstIndex(whereRising: { $0.time > time })...]
        while true {
            let weekday: Int = Weekdays.weekday(ofDay: day)
            if let slot = rest.first(where: { $0.days.contains(weekday) }) {
                return day * Seconds.day + slot.time
            }
            (day, rest) = (day + 1, slots[...])
        }
    }

    /// Schedulers differ in what they do at a clock change. So a skipped time is not due, and a repeated
    /// one is due the second time.
    private func due(after reading: Int, on clock: WallClock) -> Int {
        let match: Int = next(after: reading)
        let moment: Int = clock.moment(showing: match)
        let shown: Int = clock.reading(at: moment)
        return shown <= match ? moment : clock.moment(showing: next(after: shown - 1))
    }
}
