package import Records

// Invariants:
// - changes rise in time; every offset is within `greatestOffset`
// - each moment is in exactly one period

/// How far the clocks of one time zone are ahead of UTC, over time.
package struct ZoneRules: Equatable, Sendable {
    /// From a moment on clocks are so far ahead of UTC, in seconds.
    struct Change: Equatable {
        var start: Int
        var offset: Int32
    }

    /// A stretch of time in which the offset stays. Seconds since 1970; `end` is behind it.
    package struct Period: Equatable, Sendable {
        package var start = Int.min
        package var end = Int.max
        package var offset: Int
    }

    /// Beyond all that zones have had, in seconds (RFC 9636, section 3.2).
    package static let greatestOffset = 26 * 3_600
    package static let utc = ZoneRules(
        firstOffset: 0, changes: [], yearly: YearlyChanges(offset: 0))

    /// Before the first change.
    let firstOffset: Int
    let changes: [Change]
    /// Behind the last change; nil where its offset stays.
    let yearly: YearlyChanges?
    /// The only offset of a zone that never changed it, such as UTC.
    private let onlyOffset: Int?

    init(firstOffset: Int, changes: [Change], yearly: YearlyChanges?) {
        onlyOffset = changes.isEmpty && yearly?.hasSummer == false ? yearly?.offset : nil
        self.firstOffset = firstOffset
        self.changes = changes
        self.yearly = yearly
    }

    /// The first and the last moment at which clocks showed this time. Where they passed over it,
    /// both are the moment when they did.
    package func moments(showing time: CivilTime) -> (first: Timestamp, last: Timestamp) {
        if let onlyOffset {
            let moment = time.timestamp(secondsAhead: onlyOffset)
            return (moment, moment)
        }
        let shown = time.seconds
        var first: Int?
        var last = 0
        var passed = 0
        var period = period(at: shown - Self.greatestOffset)
        while true {
            let moment = shown - period.offset
            if moment >= period.end {
                passed = period.end
            } else if moment >= period.start {
                first = first ?? moment
                last = moment
            }
            guard period.end <= shown + Self.greatestOffset else { break }
            period = self.period(at: period.end)
        }
        guard let first else {
            let end = Timestamp(microseconds: Int64(passed) * 1_000_000)
            return (end, end)
        }
        let fraction = Int64(time.microsecond)
        return (
            Timestamp(microseconds: Int64(first) * 1_000_000 + fraction),
            Timestamp(microseconds: Int64(last) * 1_000_000 + fraction)
        )
    }

    /// How far clocks were ahead of UTC.
    package func secondsAhead(at moment: Timestamp) -> Int {
        onlyOffset ?? period(at: Int(moment.microseconds / 1_000_000)).offset
    }

    /// The period that `moment` is in.
    package func period(at moment: Int) -> Period {
        // The number of changes until then.
        var (low, high) = (0, changes.count)
        while low < high {
            let middle = (low + high) / 2
            if changes[middle].start <= moment { low = middle + 1 } else { high = middle }
        }
        let start = low == 0 ? .min : changes[low - 1].start
        if low == changes.count, let yearly {
            var period = yearly.period(at: moment)
            period.start = max(period.start, start)
            return period
        }
        return Period(
            start: start, end: low == changes.count ? .max : changes[low].start,
            offset: low == 0 ? firstOffset : Int(changes[low - 1].offset))
    }
}
