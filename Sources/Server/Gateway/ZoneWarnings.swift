import Gateway
import Ledger
import Linux
import Records
import Times

extension ZoneDatabase {
    /// Reads the zones, and logs what is wrong with the database.
    static func read(_ path: String, _ log: ServerLog) -> TimeZones {
        do throws(SystemError) {
            let (zones, damaged) = try read(path)
            if !damaged.isEmpty {
                log.write(
                    .warning, "cannot read time zones",
                    [("path", path), ("zones", damaged.sorted().joined(separator: ","))])
            }
            if zones.count == 1 { tellAbsence("\(path) holds no zone", log) }
            return zones
        } catch {
            tellAbsence("\(error)", log)
            return .utc
        }
    }

    private static func tellAbsence(_ reason: String, _ log: ServerLog) {
        log.write(.warning, "has no tz database: knows UTC alone", [("why", reason)])
    }
}

extension GatewayServer {
    /// Names the applications whose time zone this machine does not know, each once.
    func tellUnknownZones() {
        guard core.state.directory?.version != zonesToldOf else { return }
        zonesToldOf = core.state.directory?.version
        for (application, zone) in ApplicationTimes.withoutZone(core.state)
        where toldZones.insert("\(application) \(zone)").inserted {
            log.write(
                .warning,
                "does not know an application's time zone: refuses times without an offset",
                [("application", application), ("zone", zone)])
        }
    }
}
