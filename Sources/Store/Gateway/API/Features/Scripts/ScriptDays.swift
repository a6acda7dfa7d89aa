import JSON
import PeerWire
import Records
import Times

/// The calendar days by which runs are counted, up to today.
struct ScriptDays: Sendable {
    struct Day: Sendable {
        let date: String
        /// Until the next day's start.
        let starts: Range<Timestamp>

        static let members: [Schema.Member] = [
            .required("date", .text()), .required("start", .time), .required("end", .time),
        ]

        var json: JSONObject {
            ["date": date, "start": starts.lowerBound, "end": starts.upperBound]
        }
    }

    /// Days of an overview of scripts. More are `invalid-param`.
    static let limit: UInt64 = 400

    let zoneName: String
    /// The oldest first. A date that the zone has skipped is missing.
    let all: [Day]

    init(count: Int, through now: Timestamp, zoneName: String, zone: ZoneRules) {
        let buckets = TimeBuckets(.day, in: zone)
        let today: TimeBuckets.Key = buckets.bucket(at: now).key
        var days: [Day] = []
        for age in 0..<count {
            let key: TimeBuckets.Key = today - age * TimeBuckets.Unit.day.seconds
            guard TimeBuckets.keys.contains(key), let range = buckets.range(of: key) else {
                continue
            }
            let end: Timestamp = days.last?.starts.lowerBound ?? range.upperBound
            days.append(Day(date: buckets.label(of: key), starts: min(range.lowerBound, end)..<end))
        }
        self.zoneName = zoneName
        all = days.reversed()
    }

    /// Those of `runs`, which are in ascending order, that started on any of the days.
    func part(of runs: [CountedRun]) -> ArraySlice<CountedRun> {
        guard let first = all.first, let last = all.last else { return [] }
        return Self.part(of: runs, in: first.starts.lowerBound..<last.starts.upperBound)
    }

    /// The same for each day.
    func parts(of runs: [CountedRun]) -> [ArraySlice<CountedRun>] {
        all.map { Self.part(of: runs, in: $0.starts) }
    }

    private static func part(
        of runs: [CountedRun], in starts: Range<Timestamp>
    ) -> ArraySlice<CountedRun> {
        let (start, end): (Int64, Int64) = (
            starts.lowerBound.microseconds, starts.upperBound.microseconds
        )
        let first: Int = runs.partitionPoint { $0.start < start }
        return runs[first..<runs.partitionPoint { $0.start < end }]
    }
}
