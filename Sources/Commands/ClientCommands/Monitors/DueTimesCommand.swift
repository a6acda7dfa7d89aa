import CommandLine
import Linux
import Monitoring
import Records
import Times

/// `daybook monitor due`: the due times of a cron expression, without a server.
enum DueTimesCommand {
    /// Due times of one call. More are refused.
    private static let countLimit: UInt64 = 10_000

    static let due: Command =
        .init(
            words: ["monitor", "due"], operands: "CRON", operandCount: 1,
            summary: "print the next due times of a cron expression",
            details: """
                CRON has five fields: minute, hour, day of the month, month and day of the
                week. Put it in quotes. @hourly, @daily, @weekly, @monthly and @yearly work too.

                Needs no server. Time zones come from this machine's tz database.
                """,
            flags: [
                .value(
                    "time-zone", "ZONE",
                    "the zone of CRON, such as Europe/Vienna (default: this machine's)"),
                .value("after", "TIME", "start after this time (default: now)"),
                .value("count", "N", "how many due times to print (default: 5)"),
            ],
            examples: [
                "daybook monitor due '30 2 * * MON-FRI' --time-zone Europe/Vienna",
                "daybook monitor due '0 6 L * *' --after 2027-01-01T00:00:00Z --count 12",
            ], run: run)

    static func run(_ arguments: Arguments) throws -> ExitCode {
        let expression: CronExpression
        do throws(ScheduleError) {
            expression = try CronExpression(parsing: arguments.positional[0])
        } catch {
            throw CommandFailure(.usage, error.message)
        }
        let count: UInt64 = try arguments.number("count", in: 1...countLimit) ?? 5
        let zone = try arguments.value("time-zone").map(zone(named:)) ?? ZoneDatabase.machineRules
        var time: Timestamp = try start(arguments.time("after", looksAhead: true))
        for _ in 0..<count {
            guard let due = expression.firstDue(after: time, in: zone) else {
                throw CommandFailure(
                    .refused,
                    "no due time after \(text(time, zone)) within \(CronExpression.horizonYears) years "
                        + "and before the year 10000")
            }
            StandardStream.output.write(text(due, zone) + "\n")
            time = due
        }
        return .done
    }

    static func zone(named name: String) throws(CommandFailure) -> ZoneRules {
        if let utc = TimeZones.utc[name] { return utc }
        let zones: TimeZones
        do throws(SystemError) {
            zones = try ZoneDatabase.read(ZoneDatabase.standardPath).zones
        } catch {
            throw CommandFailure(.local, "cannot read this machine's tz database: \(error)")
        }
        if let rules = zones[name] { return rules }
        throw CommandFailure(
            .usage,
            "--time-zone: unknown zone \(Printable.text(name))"
                + (zones.nearest(to: name).map { "; did you mean \($0)?" } ?? ""))
    }

    private static func start(_ text: String?) throws(CommandFailure) -> Timestamp {
        guard let text else { return Timestamp.now }
        guard let time = EventTimes.moment(text) else {
            throw CommandFailure(.usage, "--after needs a time, such as '2027-03-28 00:00'")
        }
        return time
    }

    private static func text(_ time: Timestamp, _ zone: ZoneRules) -> String {
        RFC3339.text(time, secondsAhead: zone.secondsAhead(at: time))
    }
}
