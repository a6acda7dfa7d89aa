import Records
import Times

/// Time zones that consist of one yearly rule, so that tests need no tz database.
enum RuleZones {
    static let vienna: ZoneRules = zone("CET-1CEST,M3.5.0,M10.5.0/3")
    static let newYork: ZoneRules = zone("EST5EDT,M3.2.0,M11.1.0")
    /// Changes its clocks at midnight.
    static let santiago: ZoneRules = zone("<-04>4<-03>,M9.1.6/24,M4.1.6/24")
    /// Changes them by half an hour.
    static let lordHowe: ZoneRules = zone("<+1030>-10:30<+11>-11,M10.1.0,M4.1.0")
    static let sydney: ZoneRules = zone("AEST-10AEDT,M10.1.0,M4.1.0/3")
    static let kathmandu: ZoneRules = zone("<+0545>-5:45")
    static let tokyo: ZoneRules = zone("JST-9")
    static let all: [ZoneRules] = [vienna, newYork, santiago, lordHowe, sydney, kathmandu, .utc]

    /// A TZif file without transitions, and with this footer.
    private static func zone(_ rule: String) -> ZoneRules {
        let counts: [UInt8] = [UInt8](repeating: 0, count: 16) + [0, 0, 0, 1, 0, 0, 0, 1]
        let block: [UInt8] =
            Array("TZif2".utf8) + [UInt8](repeating: 0, count: 15) + counts
            + [UInt8](repeating: 0, count: 7)
        let file: [UInt8] = block + block + Array("\n\(rule)\n".utf8)
        guard let rules = try? ZoneFile.rules(file.span) else {
            preconditionFailure("bad rule \(rule)")
        }
        return rules
    }
}
