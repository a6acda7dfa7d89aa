import CommandLine
import Records
import Testing

@testable import ClientCommands

struct DateEvidenceTests {
    private static let day: Int = 86_400_000_000

    private func evidence(_ dates: [String], on today: String, chosen: DateOrder? = nil) throws
        -> DateEvidence
    {
        let now = try #require(RFC3339.timestamp("\(today)T12:00:00.000000Z"))
        var evidence = DateEvidence(chosen: chosen)
        for (line, date) in dates.enumerated() {
            evidence.add([Array("\(date) 02:00".utf8)], line: UInt64(line + 1), now: now)
        }
        return evidence
    }

    @Test(arguments: [DateOrder.monthFirst, .dayFirst], [1, 3, 10])
    func `a nightly import of the last days is read right on every day of a year`(
        order: DateOrder, days: Int
    ) throws {
        let first = try #require(RFC3339.timestamp("2027-01-01T00:00:00.000000Z"))
        func date(_ number: Int) -> String {
            String(RFC3339.text(first.advanced(byMicroseconds: number * Self.day)).prefix(10))
        }
        for today in 0..<365 {
            let parts = (today - days + 1...today).map { date($0).split(separator: "-") }
            let dates = parts.map {
                order == .dayFirst ? "\($0[2])/\($0[1])/\($0[0])" : "\($0[1])/\($0[2])/\($0[0])"
            }
            var found = try evidence(dates, on: date(today))
            let settled = try found.settle()
            #expect(settled == order || parts.allSatisfy { $0[1] == $0[2] }, "\(dates)")
        }
    }

    @Test(
        arguments: [
            (["02/11/2026", "03/11/2026"], nil, nil),
            (["02/11/2026", "03/11/2026"], .dayFirst, .dayFirst),
            (["02/11/2026", "24/11/2026"], .monthFirst, .dayFirst),
            (["02/11/2026", "24/11/2026", "11/25/2026"], nil, nil),
            (["02/11/2026", "24/11/2026", "11/25/2026"], .dayFirst, .dayFirst),
            (["02/11/2026"], .yearFirst, nil),
            (["26/11/02"], nil, nil),
            (["26/11/02"], .yearFirst, .yearFirst),
            // Month first, the third is today, but the last would be in the future.
            (["01/01/2027", "02/01/2027", "03/01/2027", "04/01/2027"], nil, nil),
        ] as [([String], DateOrder?, DateOrder?)])
    func `older dates need a proof or a choice`(
        dates: [String], chosen: DateOrder?, expected: DateOrder?
    ) throws {
        var found = try evidence(dates, on: "2027-03-01", chosen: chosen)
        guard let expected else {
            #expect(throws: CommandFailure.self) { try found.settle() }
            return
        }
        #expect(try found.settle() == expected)
    }
}
