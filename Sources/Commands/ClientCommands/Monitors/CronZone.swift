import CommandLine
import JSON

extension Arguments {
    /// These arguments with this machine's zone as `--time-zone`, if they have a `--cron` without one.
    /// The monitor at `path` keeps the zone of its schedule. On a machine in UTC, the gateway takes the
    /// zone of the monitor's application.
    func withCronZone(ofMonitorAt path: String? = nil) throws -> Arguments {
        guard value("cron") != nil, value("time-zone") == nil else { return self }
        if let path {
            do {
                let request = HTTPRequest(target: path)
                let monitor = try JSONAnswer(try HTTPClient(self).answer(to: request))
                if monitor.member("cron", monitor.document.root) != nil { return self }
            } catch let failure as CommandFailure where failure.isDenied {
                throw UsageError(
                    "--time-zone is missing, and this token may not look up the monitor's zone: \(failure)"
                )
            }
        }
        let zone = try zoneName()
        return zone == "UTC" ? self : setting("time-zone", to: zone)
    }
}
