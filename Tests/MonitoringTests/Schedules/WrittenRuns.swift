import Monitoring
import PeerWire
import Records
import Times

/// Runs and times for examples, in whole seconds since 1970.
enum WrittenRuns {
    static let day: Int = 86_400

    /// Seconds since 1970 for a text such as `2027-03-28T02:30+01:00`.
    static func seconds(_ text: String) -> Int {
        let offset: [Int] = text.dropFirst(17).split(separator: ":").compactMap { Int($0) }
        let ahead: Int =
            offset.reduce(0) { $0 * 60 + $1 } * (text.dropFirst(16).first == "-" ? -60 : 60)
        guard let shown = RFC3339.timestamp("\(text.prefix(16)):00.000000Z") else {
            preconditionFailure("bad time \(text)")
        }
        return Int(shown.microseconds / 1_000_000) - ahead
    }

    static func time(_ seconds: Int) -> Timestamp {
        Timestamp(microseconds: Int64(seconds) * 1_000_000)
    }

    static func time(_ text: String) -> Timestamp { time(seconds(text)) }

    /// Its sequence is its start. `lasting` is nil for an open run.
    static func run(_ start: Int, lasting: Int? = 20, failed: Bool = false) -> CountedRun {
        CountedRun(
            sequence: Sequence(UInt64(start.magnitude)), startedAt: time(start),
            duration: lasting.map { UInt64($0) * 1_000_000 } ?? CountedRun.running, isFailed: failed
        )
    }

    /// One for each due time of `cron` in the `days` up to `end`.
    static func runs(
        _ cron: String, in zone: ZoneRules = .utc, days: Int = 36, until end: String
    ) throws -> [CountedRun] {
        let expression = try CronExpression(parsing: cron)
        let last: Timestamp = time(end)
        var moment: Timestamp = time(seconds(end) - days * day)
        var runs: [CountedRun] = []
        while let due = expression.firstDue(after: moment, in: zone), due <= last {
            runs.append(run(Int(due.microseconds / 1_000_000) + runs.count % 3))
            moment = due
        }
        return runs
    }
}
