import Ledger
import PeerWire
import Records
import Testing

@testable import Gateway

/// Tests of the warnings for events that suggest a wrong time zone.
@Suite struct SettingWarningTests {
    private static let minute = 60 * 1_000_000

    /// Posts an event that happened so many seconds after now, as a host without a zone writes it.
    private static func post(
        _ gateway: inout TestGateway, _ seconds: Int, host: String = "h", zone: String = "",
        verdict: Receipt.Verdict = .appended, revision: UInt32 = 1, stop: Int? = nil
    ) throws {
        func text(_ seconds: Int) -> String {
            let time = gateway.wall.advanced(byMicroseconds: seconds * 1_000_000)
            return "\"" + RFC3339.text(time).dropLast() + zone + "\""
        }
        let request = TestRequest.create([
            "host_name": "\"\(host)\"", "start_time": text(seconds),
            "stop_time": stop.map(text),
        ])
        guard case .append(let event) = gateway.admit(request).admission else {
            Issue.record("no event")
            return
        }
        var receipt = Receipt(verdict: verdict, revision: Revision(revision))
        receipt.recordedAt = gateway.wall.advanced(byMicroseconds: 20_000)
        SettingWarnings.note(receipt, of: event, in: &gateway.core)
    }

    private static func doubts(_ gateway: inout TestGateway) -> [Int16] {
        gateway.core.features.warnings.takeReports().compactMap { report in
            if case .doubt(let doubt) = report { doubt.minutesAhead } else { nil }
        }
    }

    @Test func `only a zone explains whole half hours, and a few quarters`() {
        let now = TestGateway.start
        func minutes(_ minutes: Int, _ seconds: Int = 0) -> Int16 {
            let distance = minutes * Self.minute + seconds * 1_000_000
            return HostRuns.minutesAhead(of: now.advanced(byMicroseconds: distance), at: now)
        }
        for offset in stride(from: -840, through: 840, by: 30) {
            for seconds in [-60, 0, 60] { #expect(minutes(offset, seconds) == offset) }
            for seconds in [-61, 61, 600, -600] { #expect(minutes(offset, seconds) == 0) }
        }
        #expect([345, 525, 765, 825].allSatisfy { minutes($0) == $0 && minutes(-$0) == 0 })
        #expect(minutes(870) == 0 && minutes(-870) == 0 && minutes(1_000_000_000) == 0)
        #expect(minutes(-1_000_000_000) == 0)
        // A time from a node is not trusted to be valid.
        #expect(HostRuns.minutesAhead(of: now, at: .absent) == 0)
    }

    @Test func `five first posts in a row are a doubt, until the directory has it`() throws {
        var gateway = TestGateway()
        for _ in 0..<4 { try Self.post(&gateway, -5 * 3_600) }
        // Neither says anything: one was there, one is a later revision, one is another host's.
        try Self.post(&gateway, -5 * 3_600, verdict: .duplicate)
        try Self.post(&gateway, 0, revision: 2)
        try Self.post(&gateway, 0, host: "i")
        #expect(Self.doubts(&gateway) == [])
        try Self.post(&gateway, -5 * 3_600)
        let reports = gateway.core.features.warnings.takeReports()
        #expect(reports.count == 1)
        // It is said again until it is known.
        try Self.post(&gateway, -5 * 3_600)
        try Self.post(&gateway, -5 * 3_600)
        #expect(Self.doubts(&gateway) == [-300])
        gateway.make(.mail(.reports(reports)), at: gateway.wall)
        try Self.post(&gateway, -5 * 3_600)
        #expect(Self.doubts(&gateway) == [])
        #expect(gateway.core.state.directory?.doubts.map(\.doubt.host) == ["h"])
    }

    @Test(
        arguments: [
            (0, "", nil), (600, "", nil), (7_200, "", nil), (3_600, "Z", nil),
            (3_600, "+01:00", nil),
            (-3_600, "", 0),
        ] as [(Int, String, Int?)])
    func `an event that tells something else ends the row`(
        seconds: Int, zone: String, stop: Int?
    ) throws {
        var gateway = TestGateway()
        for _ in 0..<4 { try Self.post(&gateway, 3_600) }
        try Self.post(&gateway, seconds, zone: zone, stop: stop)
        for _ in 0..<4 { try Self.post(&gateway, 3_600) }
        #expect(Self.doubts(&gateway) == [])
        try Self.post(&gateway, 3_600)
        #expect(Self.doubts(&gateway) == [60])
    }

    @Test func `an event that is posted at its end is judged by that`() throws {
        var gateway = TestGateway()
        for turn in 0..<10 { try Self.post(&gateway, -1_800 - turn * 7, stop: 0) }
        #expect(Self.doubts(&gateway) == [])
        for turn in 0..<10 { try Self.post(&gateway, turn * 97, host: "i", stop: 3_600) }
        #expect(Self.doubts(&gateway) == [60])
    }

    @Test func `an old file tells nothing, nor does a date without a time`() throws {
        var gateway = TestGateway()
        // One event every half hour, imported at once.
        for turn in 1..<28 { try Self.post(&gateway, -1_800 * turn) }
        let midnight = "\"" + RFC3339.text(gateway.wall).prefix(10) + "\""
        for _ in 0..<10 {
            guard
                case .append(let event) = gateway.admit(.create(["start_time": midnight]))
                    .admission
            else {
                Issue.record("no event")
                return
            }
            #expect(event.hostMoment == nil)
        }
        #expect(Self.doubts(&gateway) == [])
    }

    @Test func `doubts are told to the application, and to those who administer applications`() {
        var gateway = TestGateway()
        for application in ["planox2", "planoorder"] {
            let doubt = SettingWarning(
                application: application, host: "h", setting: .dateOrder, times: TimeConventions())
            gateway.make(.mail(.reports([.doubt(doubt)])), at: gateway.wall)
        }
        func told(_ reader: String) -> [String]? {
            let request = TestRequest.get("/v1/cluster", bearer: reader)
            guard case .clusterStatus(_, _, let doubts, _) = gateway.admit(request).admission else {
                return nil
            }
            return doubts.map(\.doubt.application)
        }
        #expect(told(TestGateway.administrator.text) == ["planox2", "planoorder"])
        #expect(told(TestGateway.application.text) == ["planox2"])
        #expect(told(TestGateway.employee.text) == ["planox2"])
    }
}
