import Bytes
import Ledger
import PeerWire
import Records
import Testing

@testable import Gateway

/// Times of events and conditions in an application with settings.
@Suite struct ApplicationTimesTests {
    private static func vienna(
        _ zone: String = "Europe/Vienna", _ order: TimeConventions.DateOrder = .dayFirst
    ) -> TestGateway {
        var gateway = TestGateway()
        var change = ApplicationChange(slug: "planox2")
        (change.timeZone, change.dateOrder) = (zone, order)
        gateway.make(.updateApplication(change), at: gateway.wall)
        return gateway
    }

    /// Start and stop of the record that was made last, in RFC 3339.
    private func times(_ gateway: TestGateway) throws -> [String] {
        let bytes = gateway.core.features.events.draft
        let record = try RecordView(decoding: bytes.span, at: 0, end: bytes.count)
        return [record.startedAt, record.stoppedAt].filter { $0 != .absent }.map(RFC3339.text)
    }

    @Test func `an event is read by the conventions of its application`() throws {
        var gateway = Self.vienna()
        let request = TestRequest.create([
            "start_time": "\"25/10/2026 02:59:30\"", "stop_time": "\"25/10/2026 02:00:10\"",
        ])
        #expect(gateway.answer(request).status == 200)
        #expect(
            try times(gateway) == ["2026-10-25T00:59:30.000000Z", "2026-10-25T01:00:10.000000Z"])
    }

    @Test func `a repeated post is known whatever the settings are by then`() throws {
        var gateway = Self.vienna()
        let request = TestRequest.create(["start_time": "\"05/11/2026 8:15\""])
        #expect(gateway.answer(request).status == 200)
        #expect(try times(gateway) == ["2026-11-05T07:15:00.000000Z"])
        var change = ApplicationChange(slug: "planox2")
        (change.timeZone, change.dateOrder) = ("UTC", .monthFirst)
        gateway.make(.updateApplication(change), at: gateway.wall)
        let repeated = gateway.answer(request)
        #expect(repeated.status == 200)
        #expect(String(decoding: repeated.body, as: UTF8.self).contains("\"duplicate\":true"))
    }

    @Test func `a post whose stop no longer fits is known if it was recorded, and else refused`() {
        var gateway = Self.vienna("UTC")
        func request(_ id: String, _ stop: String) -> TestRequest {
            .create([
                "unique_id": "\"\(id)\"", "start_time": "\"2026-06-01T09:00:00Z\"",
                "stop_time": "\"\(stop)\"",
            ])
        }
        #expect(gateway.answer(request("a", "2026-06-01 10:00")).status == 200)
        var change = ApplicationChange(slug: "planox2")
        change.timeZone = "Europe/Vienna"
        gateway.make(.updateApplication(change), at: gateway.wall)
        let repeated = gateway.answer(request("a", "2026-06-01 10:00"))
        #expect(repeated.status == 200)
        #expect(String(decoding: repeated.body, as: UTF8.self).contains("\"duplicate\":true"))
        for (id, stop) in [
            ("a", "2026-06-01 10:01"), ("b", "2026-06-01 10:00"), ("b", "2026-06-01T08:00Z"),
        ] {
            let refused = gateway.answer(request(id, stop))
            #expect(refused.status == 400, "\(id) \(stop)")
            #expect((try? TestAnswer(refused).errors) == ["stop_time before start_time"])
        }
    }

    @Test func `a dry run tells nobody of a date that contradicts the setting`() throws {
        var gateway = Self.vienna("UTC", .monthFirst)
        let body = Array(
            ("{\"unique_id\":\"a\",\"script_name\":\"s\",\"host_name\":\"h\",\"file_name\":\"f\","
                + "\"start_time\":\"12/11/2026\",\"stop_time\":\"13/11/2026\"}").utf8)
        let authority = try #require(
            gateway.core.state.directory?.authority(
                of: TestGateway.application.row.id, application: ""))
        for (isDryRun, count) in [(true, 0), (false, 1)] {
            var bulk = try BulkParsing(
                body, in: 0..<body.count, isArray: false, credential: Credential(authority))
            guard case .event = bulk.nextEvent(isDryRun: isDryRun, in: &gateway.core) else {
                Issue.record("no event")
                return
            }
            #expect(gateway.core.features.warnings.takeReports().count == count)
        }
    }

    @Test func `a date that contradicts the setting is read, and tells of it`() throws {
        var gateway = Self.vienna("UTC", .monthFirst)
        let request = TestRequest.create([
            "start_time": "\"12/11/2026 23:59\"", "stop_time": "\"13/11/2026 00:01\"",
        ])
        #expect(gateway.answer(request).status == 200)
        #expect(
            try times(gateway) == ["2026-11-12T23:59:00.000000Z", "2026-11-13T00:01:00.000000Z"])
        #expect(gateway.core.features.warnings.takeReports().count == 1)
        #expect(gateway.answer(.create(["start_time": "\"13.11.2026\""])).status == 200)
        #expect(gateway.core.features.warnings.takeReports().isEmpty)
    }

    @Test func `without the zone's rules a time needs its offset, and the client may come again`()
        throws
    {
        var gateway = Self.vienna("America/Denver")
        #expect(ApplicationTimes.withoutZone(gateway.core.state).map(\.zone) == ["America/Denver"])
        let refused = gateway.answer(.create(["start_time": "\"2026-11-02 08:15\""]))
        #expect(refused.status == 503)
        let text = String(decoding: refused.body, as: UTF8.self)
        #expect(text.contains("America/Denver") && text.contains("tzdata"), "\(text)")
        let read = gateway.answer(.create(["start_time": "\"2026-11-02 08:15 -0700\""]))
        #expect(read.status == 200)
        // The client's own error is reported first.
        let faulty = gateway.answer(
            .create(["start_time": "\"2026-11-02 08:15\"", "host_name": "1"]))
        #expect(faulty.status == 400)
    }

    @Test func `conditions are read like the times of events`() throws {
        var gateway = Self.vienna()
        let request = TestRequest.get(
            "/v1/events?since=05/11/2026%2008:15&until_time=2026-11-06",
            bearer: TestGateway.application.text)
        guard case .readLog(let replay as ReplayPlan) = gateway.admit(request).admission else {
            Issue.record("no replay")
            return
        }
        let filter = replay.slice.filter
        #expect(filter.since.map(RFC3339.text) == "2026-11-05T07:15:00.000000Z")
        #expect(filter.untilTime.map(RFC3339.text) == "2026-11-05T23:00:00.000000Z")
    }

    @Test func `every faulty time is named with what was sent`() throws {
        var gateway = TestGateway()
        let answer = gateway.answer(
            .create(["start_time": "\"11/02/2026 08:15.30\"", "stop_time": "\"2026-13-01\""]))
        #expect(try TestAnswer(answer).errors == ["start_time not a time", "stop_time not a time"])
        let text = String(decoding: answer.body, as: UTF8.self)
        #expect(text.contains("08:15.30") && text.contains("no month 13"), "\(text)")
    }
}
