internal import CLinux
internal import Glibc
import Synchronization

/// The clocks. Deciders never ask for them: drivers do, and pass the reading on.
package enum Clock {
    /// The microseconds by which this process's wall clock is set back.
    private static let lag: Atomic<Int64> = .init(0)

    /// Nanoseconds since some point before this machine's start; never goes back.
    package static func monotonicNanoseconds() -> UInt64 { daybook_clock(0) }

    /// Microseconds of UTC since 1970-01-01; may jump.
    package static func wallMicroseconds() -> Int64 {
        Int64(daybook_clock(1) / 1_000) - lag.load(ordering: .relaxed)
    }

    /// Sets this process's wall clock to a past second; nil returns to the present. Only the demo may
    /// call it, to record its samples.
    package static func setBack(toSecond second: Int?) {
        let now = Int64(daybook_clock(1) / 1_000)
        lag.store(second.map { max(now - Int64($0) * 1_000_000, 0) } ?? 0, ordering: .relaxed)
    }

    /// How far the machine's own zone, or that of `TZ`, is ahead of UTC then.
    package static func secondsAheadOfUTC(at microseconds: Int64) -> Int {
        var time = time_t(microseconds / 1_000_000)
        var local = unsafe tm()
        tzset()
        return unsafe localtime_r(&time, &local) == nil ? 0 : local.tm_gmtoff
    }
}
