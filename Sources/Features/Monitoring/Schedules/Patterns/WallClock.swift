import Records
import Times

/// The clock that a scheduler follows. Its readings are seconds since it showed 1970.
struct WallClock: Equatable, Sendable {
    static let utc: WallClock = .init(zone: .utc)

    let zone: ZoneRules
    /// Seconds by which it is ahead of the zone's clocks.
    var shift: Int = 0

    func reading(at moment: Int) -> Int { moment + zone.period(at: moment).offset + shift }

    /// The clock's readings at `moments`, which must be in ascending order.
    func readings(at moments: ArraySlice<Int>) -> [Int] {
        var (end, offset): (Int, Int) = (.min, 0)
        return moments.map { (moment: Int) -> Int in
            if moment >= end {
                let period: ZoneRules.Period = zone.period(at: moment)
                (end, offset) = (period.end, period.offset + shift)
            }
            return moment + offset
        }
    }

    /// The last moment at which it shows `reading`; the end of the gap if a clock change skips that.
    func moment(showing reading: Int) -> Int {
        zone.moments(showing: CivilTime(Timestamp(seconds: reading - shift))).last.seconds
    }

    func changes(withinAYearOf moment: Int) -> Bool {
        zone.period(at: moment).end < moment + 366 * Seconds.day
    }
}
