import CommandLine
import JSON
import Linux

extension Arguments {
    /// These arguments with this machine's zone as `--time-zone`, if they have a `--cron` without one.
    /// The monitor at `path` keeps the zone of its schedule. On a machine in UTC, the gateway takes the
    /// zone of the monitor's application.
    func withCronZone(ofMonitorAt path: String? = nil) throws -> Arguments {
        guard value("cron") != nil, value("time-zone") == nil,
            case let zone = ZoneDatabase.machineZone, zone != "UTC"
        else { return self }
        if let path {
            let monitor = try JSONAnswer(try HTTPClient(self).answer(to: HTTPRequest(target: path)))
            if monitor.member("cron", monitor.document.root) != nil { return self }
        }
        return setting("time-zone", to: zone)
    }
}
