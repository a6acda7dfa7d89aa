package import Records

/// A time that people type without a date: `today`, `yesterday`, `tomorrow`, `now`, `1h30m`.
package enum RelativeTime: Equatable, Sendable {
    /// Days from today.
    case day(Int)
    /// Microseconds from now.
    case distance(Int)

    /// A duration counts back from now. With `looksAhead` it counts forward, unless it has a minus.
    package init?(_ text: String, looksAhead: Bool = false) {
        if let index = ["yesterday", "today", "tomorrow"].firstIndex(of: text.lowercased()) {
            self = .day(index - 1)
        } else if text.lowercased() == "now" {
            self = .distance(0)
        } else if let length = try? DurationText.parse(String(text.trimmingPrefix("-"))) {
            self = .distance(looksAhead && !text.hasPrefix("-") ? Int(length) : -Int(length))
        } else {
            return nil
        }
    }

    /// The date of a day on clocks that are `secondsAhead` of UTC, or else the time in UTC. nil outside
    /// the years that can be written.
    package func text(now: Timestamp, secondsAhead: Int) -> String? {
        switch self {
        case .day(let days):
            let time = now.advanced(byMicroseconds: days * 86_400_000_000)
            guard CivilTime.writable.contains(time) else { return nil }
            return String(RFC3339.text(time, secondsAhead: secondsAhead).prefix(10))
        case .distance(let microseconds):
            let time = now.advanced(byMicroseconds: microseconds)
            return CivilTime.writable.contains(time) ? RFC3339.text(time) : nil
        }
    }
}
