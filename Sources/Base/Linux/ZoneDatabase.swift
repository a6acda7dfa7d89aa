package import Times

/// The machine's tz database: a directory with a file for each zone.
package enum ZoneDatabase {
    /// Where Linux systems have it.
    package static let standardPath = "/usr/share/zoneinfo"
    /// Where this machine has it: `TZDIR` applies, as for other programs.
    package static var machinePath: String {
        Environment.value("TZDIR").flatMap { $0.isEmpty ? nil : $0 } ?? standardPath
    }
    /// Parts of a name, such as America/Argentina/Salta.
    private static let nameParts = 3
    /// Copies of the whole database, and the machine's own zone.
    private static let passedOver = ["posix", "right", "posixrules", "localtime"]

    /// This machine's zone as the C library finds it: a file or a rule in `TZ`, else /etc/localtime, else UTC.
    package static var machineRules: ZoneRules {
        let name = String((Environment.value("TZ") ?? "/etc/localtime").trimmingPrefix(":"))
        let path = name.hasPrefix("/") ? name : "\(machinePath)/\(name)"
        guard let file = try? SmallFile.read(path, limit: ZoneFile.byteLimit) else {
            let rule = Array(name.utf8)
            return (try? ZoneFile.rules(ofRule: rule.span)) ?? .utc
        }
        return (try? ZoneFile.rules(file.span)) ?? .utc
    }

    /// The name of `machineRules`; nil if the tz database has no such zone. A copy of a zone's file, as
    /// containers mount it, is recognized by its content.
    package static var machineZone: String? {
        let rules = machineRules
        if rules == .utc { return "UTC" }
        guard let zones = try? read(machinePath).zones else { return nil }
        var path = String((Environment.value("TZ") ?? "/etc/localtime").trimmingPrefix(":"))
        if path.hasPrefix("/") { path = (try? Paths.resolved(path)) ?? "" }
        let name = String(path.split(separator: "/zoneinfo/").last ?? "")
        return zones[name] == rules ? name : zones.name(of: rules)
    }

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
}
