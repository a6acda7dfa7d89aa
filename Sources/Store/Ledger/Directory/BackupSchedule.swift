package import Records

// The one rule for when a backup is late. It is no part of the replicated state.

extension BackupRow {
    package static let day: Int = 86_400_000_000
    /// A longer gap between two runs counts as this long.
    private static let longestGap: Int = 31 * day

    /// Microseconds between the unattended runs, in ascending order.
    package var gaps: [Int] {
        zip(runs, runs.dropFirst()).map {
            min(max(Int($1.microseconds - $0.microseconds), Self.day), Self.longestGap)
        }.sorted()
    }

    /// Until the gaps show a schedule, the service counts as nightly and any other job as weekly.
    package var lateAt: Timestamp? {
        // A gap that occurs once may be an outage.
        let repeated = gaps.dropLast().last ?? Self.day
        let usual = trigger == .service || gaps.count >= 2 ? repeated : max(repeated, 7 * Self.day)
        return lastSuccess?.time.advanced(byMicroseconds: usual + Self.day / 2)
    }
}
