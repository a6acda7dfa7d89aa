import Bytes
import Testing

@testable import Records
@testable import Times

@Suite struct ZoneRulesTests {
    static let rules = [
        "UTC0", "CET-1CEST,M3.5.0,M10.5.0/3", "MST7MDT,M3.2.0,M11.1.0",
        "<+1030>-10:30<+11>-11,M10.1.0,M4.1.0", "IST-1GMT0,M10.5.0,M3.5.0/1",
        "<-02>2<-01>,M3.5.0/-1,M10.5.0/0", "EET-2EEST,M3.4.4/50,M10.4.4/50",
        "AAA3BBB,J60,J300/-24", "AAA-12BBB-13:45:30,0/0,300/167", "EST5EDT4,0/0,J365/25",
    ]

    @Test(arguments: rules) func `each moment is among those that its clock shows`(text: String)
        throws
    {
        try check(try .yearly(text))
    }

    @Test(arguments: ["zone-vienna", "zone-denver"])
    func `each moment of a file is among those that its clock shows`(name: String) throws {
        try check(try .file(name))
    }

    /// Checks that the local time at a moment names this moment, or its twin an offset away.
    private func check(_ rules: ZoneRules) throws {
        var random = RandomSource(seed: 1)
        var changes: [Int] = []
        var change = rules.period(at: -6_000_000_000).end
        while change < 6_000_000_000 {
            let after = rules.period(at: change)
            #expect(after.start == change && after.end > change)
            #expect(rules.period(at: change - 1).end == change)
            changes.append(change)
            change = after.end
        }
        for number in 0..<4_000 {
            var moment = random.below(12_000_000_000) - 6_000_000_000
            // Close to a change too.
            if number % 2 == 1, let near = changes.randomElement(&random) {
                moment = near + random.below(200_000) - 100_000
            }
            let shown = CivilTime(
                Timestamp(microseconds: Int64(moment + rules.period(at: moment).offset) * 1_000_000)
            )
            let (first, last) = rules.moments(showing: shown)
            let expected = Timestamp(microseconds: Int64(moment) * 1_000_000)
            #expect(first == expected || last == expected, "\(moment)")
            #expect(first <= last)
        }
    }

    @Test func `daylight saving time may last all year`() throws {
        let rules = try ZoneRules.yearly("EST5EDT4,0/0,J365/25")
        for moment in stride(from: 1_700_000_000, to: 1_800_000_000, by: 1_000_003) {
            #expect(rules.period(at: moment).offset == -4 * 3_600)
        }
    }

    @Test(arguments: [
        "", "CET", "CE-1", "CET-1CEST", "CET-1CEST,M3.5.0", "CET-1CEST,M13.5.0,M10.5.0",
        "CET-1CEST,M3.6.0,M10.5.0", "CET-1CEST,M3.5.7,M10.5.0", "CET-1CEST,M3.5.0,M10.5.0/168",
        "CET-25", "<CET-1", "CET-1CEST,J0,J1", "CET-1CEST,366,1", "CET-1CEST,M3.5.0,M10.5.0,",
    ])
    func `a string that is no rule is a defect`(text: String) {
        #expect(throws: ByteDefect.self) { try ZoneRules.yearly(text) }
    }

    @Test(arguments: ["zone-vienna", "zone-denver"])
    func `a damaged file is refused or read, and never more than that`(name: String) throws {
        let whole = try Golden.bytes(name)
        for count in 0..<whole.count {
            #expect(throws: ByteDefect.self) { try ZoneRules.read(Array(whole[..<count])) }
        }
        var random = RandomSource(seed: 2)
        var refused = 0
        for _ in 0..<3_000 {
            var bytes = whole
            for _ in 0...random.below(4) {
                bytes[random.below(bytes.count)] = UInt8(truncatingIfNeeded: random.next())
            }
            guard let rules = try? ZoneRules.read(bytes) else {
                refused += 1
                continue
            }
            for year in [1, 1_900, 2_026, 9_999] {
                let (first, last) = rules.moments(showing: CivilTime(year: year, month: 7, day: 1))
                #expect(first <= last)
            }
        }
        #expect((1..<3_000).contains(refused))
    }

    @Test func `names are found by what somebody may have typed`() throws {
        let zones = try TimeZones.forTests()
        #expect(zones.contains("UTC") && zones.contains("Europe/Vienna"))
        #expect(!zones.contains("europe/vienna"))
        for (text, name) in [
            ("europe/vienna", "Europe/Vienna"), ("Vienna", "Europe/Vienna"),
            ("Europe/Wien", "Europe/Vienna"), ("lord howe", "Australia/Lord_Howe"),
            ("America/Denvre", "America/Denver"),
        ] { #expect(zones.nearest(to: text) == name) }
        #expect(zones.nearest(to: "Mars/Olympus_Mons") == nil)
    }
}

extension [Int] {
    fileprivate func randomElement(_ random: inout RandomSource) -> Int? {
        isEmpty ? nil : self[random.below(count)]
    }
}
