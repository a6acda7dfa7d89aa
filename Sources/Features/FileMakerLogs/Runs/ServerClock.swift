import Records
import Times

/// A 126 line: when a schedule is due next, by the server's clock.
struct Announcement: Equatable {
    var due: WrittenDue
    /// The line's own time and offset.
    var time: Int
    var offset: Int
}

/// The server's UTC offset and date order, inferred from its logs to resolve announced due times.
struct ServerClock {
    /// Stretches that are remembered; older ones are dropped.
    private static let stretchLimit: Int = 3
    /// A due time may be this far before its line: the hour that a clock change repeats.
    private static let pastMilliseconds: Int = 2 * 3_600_000
    /// A run that starts this close to a due time is the one that was due.
    private static let punctualMilliseconds: Int = 60_000

    /// Consecutive lines with one offset.
    fileprivate struct Stretch {
        var first: Int = 0
        var last: Int = 0
        var offset: Int = 0
    }

    struct Moment {
        let time: Int
        /// Whether no zone is known, so that a clock change which the log does not show is missed.
        let isByOffset: Bool
    }

    private var stretches: [Stretch] = []
    private var dateOrder: TimeConventions.DateOrder?

    mutating func observe(_ entry: LogEntry) {
        if let last = stretches.indices.last, stretches[last].offset == entry.offset {
            stretches[last].last = max(stretches[last].last, entry.time)
        } else {
            let stretch = Stretch(
                first: entry.time, last: entry.time, offset: entry.offset)
            stretches = stretches.suffix(Self.stretchLimit - 1) + [stretch]
        }
    }

    /// Learns the order of dates if only one gives a date, or only one a date that is still ahead.
    mutating func learnDateOrder(from announcement: Announcement) {
        let valid: [TimeConventions.DateOrder] = orders(of: announcement) { _ in true }
        if valid.count == 1 {
            dateOrder = valid[0]
        } else if dateOrder.map(valid.contains) != true {
            let ahead: [TimeConventions.DateOrder] = ordersAhead(of: announcement)
            if ahead.count == 1 { dateOrder = ahead[0] }
        }
    }

    /// Learns the order of dates from a run that starts at one reading of its announcement.
    mutating func learnDateOrder(from announcement: Announcement, start: LogEntry) {
        guard dateOrder == nil else { return }
        let matching: [TimeConventions.DateOrder] = orders(of: announcement) {
            abs($0 - (start.time + start.offset * 1_000)) <= Self.punctualMilliseconds
        }
        if matching.count == 1 { dateOrder = matching[0] }
    }

    /// Whether the announced time is later than that of a run that starts with this line.
    func isAhead(_ announcement: Announcement, of start: LogEntry, _ options: CollectOptions)
        -> Bool
    {
        let shown: Int = start.time + start.offset * 1_000
        return localTime(of: announcement, options) ?? .min > shown + Self.punctualMilliseconds
    }

    /// The due time on the server's clock; nil if the date has two readings.
    func localTime(of announcement: Announcement, _ options: CollectOptions) -> Int? {
        if let order = options.dateOrder, let time = announcement.due[order] { return time }
        if let dateOrder, let time = announcement.due[dateOrder] { return time }
        let ahead: [TimeConventions.DateOrder] = ordersAhead(of: announcement)
        let times: [Int] = (ahead.isEmpty ? orders(of: announcement) { _ in true } : ahead)
            .compactMap { announcement.due[$0] }
        return ahead.isEmpty || times.allSatisfy { $0 == times[0] } ? times.max() : nil
    }

    /// The later moment where a clock shows the time twice.
    func moment(of announcement: Announcement, _ options: CollectOptions) -> Moment? {
        guard let local = localTime(of: announcement, options) else { return nil }
        let stated = options.zone.flatMap {
            $0.has(offset: announcement.offset, at: announcement.time) ? $0 : nil
        }
        if let zone = stated ?? options.likelyZones.first(where: { fits($0, announcement) }) {
            let shown = CivilTime(Timestamp(milliseconds: local))
            return Moment(time: zone.moments(showing: shown).last.milliseconds, isByOffset: false)
        }
        var best: (distance: Int, time: Int) = (.max, local - announcement.offset * 1_000)
        for stretch in stretches {
            let time: Int = local - stretch.offset * 1_000
            guard time > announcement.time else { continue }
            let distance: Int = max(stretch.first - time, time - stretch.last, 0)
            if (distance, -time) < (best.distance, -best.time) { best = (distance, time) }
        }
        return Moment(time: best.time, isByOffset: true)
    }

    private func fits(_ zone: ZoneRules, _ announcement: Announcement) -> Bool {
        zone.has(offset: announcement.offset, at: announcement.time)
            && stretches.allSatisfy {
                zone.has(offset: $0.offset, at: $0.first)
                    && zone.has(offset: $0.offset, at: $0.last)
            }
    }

    private func ordersAhead(of announcement: Announcement) -> [TimeConventions.DateOrder] {
        let shown: Int = announcement.time + announcement.offset * 1_000
        return orders(of: announcement) { $0 >= shown - Self.pastMilliseconds }
    }

    private func orders(
        of announcement: Announcement, where fits: (Int) -> Bool
    ) -> [TimeConventions.DateOrder] {
        TimeConventions.DateOrder.allCases.filter { announcement.due[$0].map(fits) ?? false }
    }
}

extension ZoneRules {
    func has(offset: Int, at time: Int) -> Bool {
        secondsAhead(at: Timestamp(milliseconds: time)) == offset
    }
}

extension Announcement: StateValue {
    static var blank: Announcement { Announcement(due: .blank, time: 0, offset: 0) }

    mutating func code(with coder: inout StateCoder) {
        coder.code(&due)
        coder.code(&time)
        coder.code(offset: &offset)
    }
}

extension ServerClock.Stretch: StateValue {
    static var blank: Self { Self() }

    mutating func code(with coder: inout StateCoder) {
        coder.code(&first)
        coder.code(&last)
        coder.code(offset: &offset)
    }
}

extension ServerClock: StateValue {
    static var blank: ServerClock { ServerClock() }

    mutating func code(with coder: inout StateCoder) {
        coder.code(&stretches)
        coder.code(case: &dateOrder)
    }
}
