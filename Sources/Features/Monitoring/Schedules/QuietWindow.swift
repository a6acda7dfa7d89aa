package import Records
package import Times

extension QuietTime {
    /// The stretch that contains `now`, or else the next one. nil if none follows, or if this machine
    /// cannot read the repetition: then messages are sent.
    package func window(at now: Timestamp, _ zones: TimeZones) -> Range<Timestamp>? {
        var (start, end) = (from ?? .absent, until ?? .never)
        if let repetition {
            let length = Int(repetition.seconds) * MonitorPeriod.second
            guard let zone = zones[repetition.zone],
                let cron = try? CronExpression(parsing: repetition.cron),
                let due = cron.firstDue(
                    after: max(now, start).advanced(byMicroseconds: -length), in: zone)
            else { return nil }
            (start, end) = (max(start, due), min(end, due.advanced(byMicroseconds: length)))
        }
        return max(start, now) < end ? start..<end : nil
    }
}

extension CronExpression {
    /// The shortest time between two of its first due times, in seconds.
    package var periodSeconds: Int {
        guard case .cron(_, _, let period) = JobSchedule(cron: self, zone: .utc).times else {
            preconditionFailure("a schedule of a cron expression is of another kind")
        }
        return period / MonitorPeriod.second
    }
}
