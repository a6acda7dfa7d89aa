import Bytes

@testable import Records
@testable import Times

extension TimeZones {
    /// UTC and Vienna, as it is since 1996.
    static let forTests: TimeZones = {
        let rule = Array("CET-1CEST,M3.5.0,M10.5.0/3".utf8)
        guard let yearly = try? YearlyChanges(rule.span, 0..<rule.count) else {
            preconditionFailure("a rule that is none")
        }
        return TimeZones([
            "Europe/Vienna": ZoneRules(firstOffset: yearly.offset, changes: [], yearly: yearly)
        ])
    }()
}
