import ExportFormat
import Monitoring
import Records
import Times

/// Reads when and for what a monitor is muted.
enum QuietTimeRequest {
    static let parameters: [RouteParameter] = [
        .optional(.hostName, .text(Limits.shortStringBytes)),
        .optional(.scriptName, .text(Limits.longStringBytes)), .optional(.from, .text(64)),
        .optional(.until, .text(64)), .optional(.durationSeconds, .integer),
        .optional(.cron, .text(MonitorLimits.textBytes, isName: true)), .optional(.timeZone, .slug),
    ]

    /// `rule`: the monitor's, whose zone is the default.
    static func quietTime(
        for rule: MonitorRule, _ request: inout Request, _ bytes: Span<UInt8>, _ state: GatewayState
    ) throws(Refusal) -> QuietTime {
        try request.readBody(bytes)
        var reader = request.parameters
        let now = request.time.wall
        // An empty value may come from an unset script variable. Treating it as absent would mute
        // more than intended.
        for name in parameters.map(\.name) where reader.set.isEmpty(name) {
            reader.fault(name, .empty, "at least one character")
        }
        var quiet = QuietTime()
        quiet.hostName = reader.text(.hostName) ?? ""
        quiet.scriptName = reader.text(.scriptName) ?? ""
        (quiet.from, quiet.until) = (time(.from, &reader), time(.until, &reader))
        let seconds = reader.number(.durationSeconds, in: 1...MonitorRequest.longestSeconds, bytes)
        let cron = reader.text(.cron)
        let zone = ApplicationParameters.timeZone(&reader, state)
        try reader.validateInDeclaredOrder()
        if let cron {
            quiet.repetition = repetition(
                cron, zone: zone ?? MonitorJSON.zoneName(of: rule, state), seconds: seconds, &reader
            )
        } else {
            if zone != nil { reader.fault(.timeZone, .notAllowed, "only together with cron") }
            readEnd(into: &quiet, seconds: seconds, now: now, &reader)
        }
        validateEnd(of: quiet, now: now, &reader)
        try reader.validateInDeclaredOrder()
        guard quiet.window(at: now, state.zones) != nil else {
            let detail = "it is never due in the time that the mute lasts"
            throw Refusal.judging([ParameterFault("cron", .notAllowed, detail)])
        }
        return quiet
    }

    /// Warns of a single quiet time so long that its year may be mistyped. One that repeats may do so for ever.
    static func lengthWarning(of quiet: QuietTime, now: Timestamp) -> String? {
        let longest = MonitorRequest.longestSeconds
        guard quiet.repetition == nil, let until = quiet.until,
            until.microseconds - max(quiet.from ?? now, now).microseconds > longest * 1_000_000
        else { return nil }
        return "This was saved, but lasts over \(longest / 86_400) days. Check the year of its end."
    }

    private static func time(_ name: ParameterName, _ reader: inout ParameterReader) -> Timestamp? {
        guard let text = reader.text(name) else { return nil }
        if let time = RequestedQuery.parse(text) { return time }
        reader.fault(name, .notATime, "a time with an offset, such as 2026-11-24T10:00:00Z")
        return nil
    }

    private static func readEnd(
        into quiet: inout QuietTime, seconds: Int64?, now: Timestamp,
        _ reader: inout ParameterReader
    ) {
        switch (quiet.until, seconds) {
        case (nil, nil): reader.fault(.until, .missing, "it is required")
        case (.some, .some):
            reader.fault(.durationSeconds, .notAllowed, "not together with until, unless with cron")
        case (nil, let seconds?):
            let end = (quiet.from ?? now).advanced(byMicroseconds: Int(seconds) * 1_000_000)
            guard Timestamp.calendarSeconds.contains(Int(end.microseconds / 1_000_000)) else {
                return reader.fault(.durationSeconds, .notAllowed, "it ends after the year 9999")
            }
            quiet.until = end
        case (.some, nil): break
        }
    }

    private static func validateEnd(
        of quiet: QuietTime, now: Timestamp, _ reader: inout ParameterReader
    ) {
        if quiet.isOver(at: now) {
            reader.fault(
                .until, .notAllowed, "it must be in the future; now is \(RFC3339.text(now))")
        } else if let from = quiet.from, quiet.isOver(at: from) {
            reader.fault(.until, .notAllowed, "it must be after from")
        }
    }

    private static func repetition(
        _ cron: String, zone: String, seconds: Int64?, _ reader: inout ParameterReader
    ) -> QuietTime.Repetition? {
        guard let seconds else {
            reader.fault(.durationSeconds, .missing, "cron needs the length of each window")
            return nil
        }
        do throws(ScheduleError) {
            let period = try CronExpression(parsing: cron).periodSeconds
            if seconds > period {
                let gap = DurationText.text(seconds: UInt64(period))
                let detail = "at most \(gap), because cron begins the next maintenance window then"
                reader.fault(.durationSeconds, .notAllowed, detail)
            }
        } catch {
            reader.fault(.cron, .unrecognized, error.message)
        }
        return QuietTime.Repetition(cron: cron, zone: zone, seconds: UInt32(seconds))
    }
}
