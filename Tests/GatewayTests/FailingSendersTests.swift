import Diagnosis
import HTTPWire
import Records
import Testing

@testable import Gateway

/// Which refused posts are counted, and when their sender is reported.
@Suite struct FailingSendersTests {
    private static let (minute, hour, day) = (60, 3_600, 86_400)
    private static let wrongNotes = TestRequest.create(["notes": "\"a private\""])

    private struct Site {
        var gateway = TestGateway()
        var senders = FailingSenders()

        var failing: [FailingSenderView] { senders.view(at: gateway.wall, gateway.core.state) }

        mutating func post(_ request: TestRequest = wrongNotes, times: Int = 1) {
            var connection = HTTPConnection(now: 0)
            connection.receive(request.bytes.span, now: 0)
            _ = connection.advance(now: 0)
            let state = gateway.core.state
            for _ in 0..<times {
                guard case .respond(let response) = gateway.admit(request).admission,
                    let reason = response.lossReason
                else { continue }
                gateway.core.features.refusedPosts.count(
                    reason, ofUnidentified: connection.head, connection.bytes.span, state)
            }
            collect()
        }

        mutating func collect() {
            let state = gateway.core.state
            _ = senders.add(&gateway.core.features.refusedPosts, at: gateway.wall, state)
        }

        mutating func wait(_ seconds: Int) {
            gateway.wall = gateway.wall.advanced(byMicroseconds: seconds * 1_000_000)
        }
    }

    @Test func `ten refusals are reported for an hour, without their content`() {
        var site = Site()
        site.post(times: 9)
        #expect(site.failing.isEmpty)
        site.post()
        site.post(.create())
        site.wait(Self.hour - 1)
        #expect(site.failing.map(\.count) == [10])
        #expect(
            site.failing.map(\.lastReason)
                == ["invalid-param (notes: wrong type, expected an array of JSON values)"])
        site.wait(1)
        #expect(site.failing.isEmpty)
        site.wait(Self.day)
        site.post()
        #expect(site.failing.isEmpty)
    }

    @Test(arguments: [minute, 20 * minute, 45 * minute, hour, 12 * hour, day])
    func `a job that is always refused stays reported between its runs`(period: Int) {
        var site = Site()
        for run in 1...30 {
            site.post()
            site.wait(period)
            let recurs = run >= 3 && (run - 1) * period >= 12 * Self.hour
            #expect(site.failing.isEmpty != (period < 30 * Self.minute ? run >= 10 : recurs))
        }
        site.wait(26 * Self.hour - period)
        #expect(site.failing.isEmpty)
    }

    @Test(arguments: [(7, true), (9, false)])
    func `a weekly job is found, and rarer refusals are forgotten`(days: Int, isFound: Bool) {
        var site = Site()
        for _ in 0..<3 {
            site.wait(days * Self.day)
            site.post()
        }
        #expect(site.failing.isEmpty != isFound)
    }

    @Test func `a clock that is set back does not prolong a finding`() {
        var site = Site()
        site.post(times: 10)
        site.wait(-365 * Self.day)
        #expect(site.failing.isEmpty)
    }

    @Test(arguments: [minute, day])
    func `bulk posts with some bad rows are reported only if they go on without a pause`(
        period: Int
    ) {
        var site = Site()
        for step in 0..<120 {
            let (id, state) = (TestGateway.application.row.id, site.gateway.core.state)
            site.gateway.core.features.refusedPosts.count(
                "a reason", of: id, isPartial: true, state)
            site.collect()
            #expect(site.failing.count == (step >= 90 && period == Self.minute ? 1 : 0))
            site.wait(period)
        }
    }

    @Test func `bad rows count once beside another refusal of the same moment`() {
        var site = Site()
        let (id, state) = (TestGateway.application.row.id, site.gateway.core.state)
        for _ in 0..<20 {
            site.gateway.core.features.refusedPosts.count(
                "a reason", of: id, isPartial: true, state)
        }
        site.post()
        #expect(site.failing.isEmpty)
    }

    @Test func `a post counts wherever its token stands, and keeps nothing that was sent`() {
        let token = TestGateway.application.text
        var (form, cut, path, method, strict, coding, foreign) = (
            TestRequest(), Self.wrongNotes, TestRequest.create(), TestRequest.create(),
            TestRequest.create(["private": "1"]), TestRequest.create(), TestRequest.create()
        )
        form.contentType = "application/x-www-form-urlencoded"
        form.body = Array("unique_id=private&token=\(token)".utf8)
        cut.body.removeLast()
        path.target += ".json"
        method.method = "PUT"
        strict.target += "?strict=true"
        coding.headers = [("Content-Encoding", "private")]
        foreign.headers = [("Authorization", "Bearer dbk_private")]
        let time = TestRequest.create(["start_time": "\"private\""])
        let application = TestRequest.create(["application": "\"planoorder\""])
        var (wide, slashes) = (TestRequest.create(), TestRequest.create())
        wide.body = [0xFF, 0xFE] + wide.body.flatMap { [$0, 0] }
        slashes.target = "/" + slashes.target
        for request in [
            wide, slashes, form, cut, path, method, strict, coding, foreign, time, application,
        ] {
            var site = Site()
            site.post(request, times: 10)
            #expect(site.failing.map(\.token) == ["\(TestGateway.application.row.id)"])
            #expect(site.failing.allSatisfy { !$0.lastReason.contains("private") })
            let isHidden = site.failing.contains { $0.lastReason.contains("hides this token") }
            #expect(isHidden == (request.bytes == foreign.bytes))
        }
    }

    @Test func `the sessions of an application are one sender`() {
        var site = Site()
        for session in [TestGateway.employee, TestGateway.manager] {
            site.post(.create(["notes": "1"], token: session.text), times: 5)
        }
        #expect(site.failing.map(\.title) == ["users of planox2"])
    }

    @Test func `strangers, ended sessions and other routes are not counted`() {
        let forged = TestGateway.application.text.dropLast(8) + "AAAAAAAA"
        var site = Site()
        for token in [nil, "x", String(forged), TestGateway.expired.text] {
            site.post(.create(["notes": "1"], token: token), times: 20)
        }
        site.post(.post("audit_events_fmp/read", token: TestGateway.application.text), times: 20)
        #expect(site.failing.isEmpty)
    }
}
