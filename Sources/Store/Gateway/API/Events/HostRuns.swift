import Records

// Invariant: a run is of first posts alone, each as far from its recording as the one before.

/// Hosts whose events are whole half hours away from their recording, as this gateway sees them.
struct HostRuns: Sendable {
    /// First posts in a row that raise a warning.
    static let length: UInt8 = 5
    /// How far an event may be from the full half hour.
    private static let toleranceMicroseconds: Int64 = 60_000_000
    private static let quarterMicroseconds: Int64 = 900_000_000
    private static let farthestMinutes: Int64 = 14 * 60
    /// Nepal, Eucla and the Chatham Islands are quarter hours away from UTC.
    private static let quarters: [Int64] = [5 * 60 + 45, 8 * 60 + 45, 12 * 60 + 45, 13 * 60 + 45]

    private struct Run: Sendable {
        var minutesAhead: Int16 = 0
        var count: UInt8 = 0
    }

    private var runs: KeyedSlots<Run>
    private(set) var isUsed = false

    init(seed: UInt64) {
        runs = KeyedSlots(count: GatewayLimits.hostSlots, empty: Run(), seed: seed)
    }

    /// How far `time` is ahead of `recordedAt`, in minutes, where a zone can be the reason; else 0.
    static func minutesAhead(of time: Timestamp, at recordedAt: Timestamp) -> Int16 {
        let (distance, isTooFar) = time.microseconds.subtractingReportingOverflow(
            recordedAt.microseconds)
        guard !isTooFar else { return 0 }
        let (quotient, rest) = distance.quotientAndRemainder(dividingBy: quarterMicroseconds)
        var minutes = quotient * 15
        if rest.magnitude > toleranceMicroseconds {
            guard quarterMicroseconds - Int64(rest.magnitude) <= toleranceMicroseconds else {
                return 0
            }
            minutes += rest > 0 ? 15 : -15
        }
        let isOffset = minutes % 30 == 0 || quarters.contains(minutes)
        return isOffset && abs(minutes) <= farthestMinutes ? Int16(minutes) : 0
    }

    /// Takes note of a first post; whether the host has made so many in a row.
    mutating func note(_ minutesAhead: Int16, of host: LimitKey) -> Bool {
        guard minutesAhead != 0 else {
            if let place = runs.place(of: host) { runs[place] = Run() }
            return false
        }
        isUsed = true
        let place = runs.takePlace(of: host) { UInt64($0.count) }
        if runs[place].minutesAhead != minutesAhead {
            runs[place] = Run(minutesAhead: minutesAhead)
        }
        runs[place].count = min(runs[place].count + 1, Self.length)
        return runs[place].count == Self.length
    }
}
