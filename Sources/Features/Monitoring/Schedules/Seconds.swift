import Records

/// Lengths of time. Schedules compute in whole seconds since 1970, where no sum of two times overflows.
enum Seconds {
    static let minute: Int = 60
    static let hour: Int = 3_600
    static let day: Int = 86_400
    static let week: Int = 604_800

    /// The number of the day, from 1970, on which a clock shows `time`.
    static func dayNumber(_ time: Int) -> Int { (time - ofDay(time)) / day }

    /// The seconds since midnight.
    static func ofDay(_ time: Int) -> Int {
        let rest: Int = time % day
        return rest < 0 ? rest + day : rest
    }

    /// How far apart two times of day are, over midnight if that is nearer.
    static func distanceOnClock(_ first: Int, _ second: Int) -> Int {
        abs(ofDay(first - second + day / 2) - day / 2)
    }
}

extension Timestamp {
    /// `seconds` is within a few centuries of the years 1 to 9999.
    init(seconds: Int) { self.init(microseconds: Int64(seconds) * 1_000_000) }

    /// Rounded down.
    var seconds: Int { Self.seconds(ofMicroseconds: microseconds) }

    static func seconds(ofMicroseconds microseconds: Int64) -> Int {
        let (whole, rest): (Int64, Int64) = microseconds.quotientAndRemainder(dividingBy: 1_000_000)
        return Int(rest < 0 ? whole - 1 : whole)
    }
}
