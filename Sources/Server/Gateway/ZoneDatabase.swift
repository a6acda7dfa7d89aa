import Gateway
import Ledger
package import Linux
package import Records

/// The machine's tz database: a directory with a file for each zone.
package enum ZoneDatabase {
    /// Where Linux systems have it.
    package static let standardPath = "/usr/share/zoneinfo"
    /// Parts of a name, such as America/Argentina/Salta.
    private static let nameParts = 3
    /// Copies of the whole database, and the machine's own zone.
    private static let passedOver = ["posix", "right", "posixrules", "localtime"]

    /// The zones of the database at `path`, and the files that say they are one and are damaged.
    /// Throws when there is no such directory.
    package static func read(
        _ path: String
    ) throws(SystemError) -> (zones: TimeZones, damaged: [String]) {
        var rules: [String: ZoneRules] = [:]
        var damaged: [String] = []
        var names = try SmallFile.names(in: path).filter { !passedOver.contains($0) }
        while let name = names.popLast() {
            guard let bytes = try? SmallFile.read("\(path)/\(name)", limit: ZoneFile.byteLimit)
            else {
                // A directory, or something that is no zone.
                guard name.split(separator: "/").count < nameParts else { continue }
                names += ((try? SmallFile.names(in: "\(path)/\(name)")) ?? []).map {
                    "\(name)/\($0)"
                }
                continue
            }
            guard ZoneFile.isOne(bytes.span) else { continue }
            if let read = try? ZoneFile.rules(bytes.span) {
                rules[name] = read
            } else {
                damaged.append(name)
            }
        }
        return (TimeZones(rules), damaged)
    }

    /// The same, whatever is wrong with it told to the operator.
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
