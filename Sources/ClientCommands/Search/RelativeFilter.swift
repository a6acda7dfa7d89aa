import Linux
import Records

/// Filters such as `since:24h` and `until:yesterday`, which the command line turns into times.
enum RelativeFilter {
    private static let names: Set<Substring> = [
        "since", "until", "until_time", "recorded_since", "recorded_until",
    ]
    private static let dayMicroseconds: Int = 86_400_000_000

    /// Every `--filter`, with the time or date that it stands for now.
    static func all(in arguments: Arguments) -> [String] {
        let now: Int64 = Clock.wallMicroseconds()
        let offset: Int = Clock.secondsAheadOfUTC(at: now)
        return arguments.all("filter").map {
            resolve($0, now: Timestamp(microseconds: now), secondsAhead: offset)
        }
    }

    /// `today` and `yesterday` become dates of this machine's calendar. Other filters stay as they are.
    static func resolve(_ filter: String, now: Timestamp, secondsAhead: Int) -> String {
        let parts: [Substring] = filter.split(separator: ":", maxSplits: 1)
        guard parts.count == 2, names.contains(parts[0]) else { return filter }
        if let days = ["today", "yesterday"].firstIndex(of: parts[1]) {
            let day: Timestamp = now.advanced(byMicroseconds: -days * dayMicroseconds)
            return "\(parts[0]):\(RFC3339.text(day, secondsAhead: secondsAhead).prefix(10))"
        }
        let length = String(parts[1].trimmingPrefix("-"))
        guard let seconds = try? WrittenDuration.seconds(length, flag: "filter") else {
            return filter
        }
        let time: Timestamp = now.advanced(byMicroseconds: -Int(seconds) * 1_000_000)
        return "\(parts[0]):\(RFC3339.text(time))"
    }
}
