/// The interval of scheduled compactions as people write it.
package enum ScheduleInterval {
    /// `flag` is for the error.
    package static func seconds(_ text: String, flag: String) throws(UsageError) -> UInt64 {
        let units: [Character: UInt64] = ["m": 60, "h": 3_600, "d": 86_400]
        guard let unit = text.last.flatMap({ units[$0] }), let count = UInt64(text.dropLast()),
            (1...100_000).contains(count)
        else {
            throw UsageError(
                "--\(flag) takes minutes, hours or days, such as 30m, 24h or 7d, not \"\(text)\"")
        }
        return count * unit
    }

    static func text(seconds: UInt64) -> String {
        if seconds > 86_400, seconds.isMultiple(of: 86_400) { return "\(seconds / 86_400)d" }
        if seconds.isMultiple(of: 3_600) { return "\(seconds / 3_600)h" }
        return seconds.isMultiple(of: 60) ? "\(seconds / 60)m" : "\(seconds)s"
    }
}
