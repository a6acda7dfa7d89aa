/// Durations for people, in at most two units.
package enum DurationText {
    /// "250 ms", "4.5 s", "45 s", "3 min 20 s", "2 h 5 min", "3 d 4 h". What is left out is cut off.
    package static func text(microseconds: UInt64) -> String {
        let seconds = Int(microseconds / 1_000_000)
        let tenths: UInt64 = microseconds / 100_000 % 10
        switch seconds {
        case 0 where microseconds == 0: return "0 s"
        case 0: return microseconds < 1_000 ? "under 1 ms" : "\(microseconds / 1_000) ms"
        case ..<10 where tenths > 0: return "\(seconds).\(tenths) s"
        case ..<Seconds.minute: return "\(seconds) s"
        case ..<Seconds.hour: return pair(seconds / 60, "min", seconds % 60, "s")
        case ..<Seconds.day: return pair(seconds / Seconds.hour, "h", seconds / 60 % 60, "min")
        default: return pair(seconds / Seconds.day, "d", seconds / Seconds.hour % 24, "h")
        }
    }

    private static func pair(_ large: Int, _ unit: String, _ small: Int, _ subunit: String)
        -> String
    {
        "\(large) \(unit)" + (small == 0 ? "" : " \(small) \(subunit)")
    }
}
