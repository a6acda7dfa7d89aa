import Diagnosis
import HTTPWire
import Ledger
import Records
import Testing

@testable import Gateway

/// Which refused posts are counted, and when their sender is reported.
@Suite struct FailingSendersTests {
    private static let (minute, hour, day) = (60, 3_600, 86_400)
    private static let wrongNotes = TestRequest.create(["notes": "\"a private\""])

    private struct Site {
        var gateway = TestGateway()
        var reporter = RefusedPostReporter()
        var now: Instant = .zero
        /// Those that have reached the log.
        var reports: [RefusalReport] = []
        var lastID: UInt64 = 0
        var losesReports: Bool = false

        init(rules: LogRules = .newest) { gateway.core.state.logRules = rules }

        var failing: [FailingSenderView] {
            reporter.failingSenders(at: gateway.wall, gateway.core.state)
        }

        mutating func post(
            _ request: TestRequest = wrongNotes, times: Int = 1,
            from address: ClientAddress = RequestSource.local.address
        ) {
            var connection = HTTPConnection(now: 0)
            connection.receive(request.bytes.span, now: 0)
            _ = connection.advance(now: 0)
            connection.admitBody(limit: 1 << 20, now: 0)
            _ = connection.advance(now: 0)
            let (state, time) = (gateway.core.state, gateway.wall)
            for _ in 0..<times {
                guard case .respond(let response) = gateway.admit(request).admission,
                    let reason = response.lossReason
                else { continue }
                gateway.core.features.refusedPosts.count(
                    reason, ofUnidentified: connection, from: address, at: time, state)
            }
            collect()
        }

        mutating func postPartly() {
            let (id, state) = (TestGateway.application.row.id, gateway.core.state)
            let time = gateway.wall
            gateway.core.features.refusedPosts.count(
                "a reason", of: id, isPartial: true, at: time, state)
        }

        mutating func collect(isLast: Bool = false) {
            for _ in 0..<2 {
                let (state, time) = (gateway.core.state, Moment(now: now, wall: gateway.wall))
                reporter.collect(&gateway.core.features.refusedPosts, at: time.wall, state)
                lastID += 1
                let id = lastID
                let due = reporter.advance(at: time, isLast: isLast, seed: id, state)
                guard let report = due.report, !losesReports else { continue }
                reports.append(report)
                record(report)
            }
        }

        mutating func record(_ report: RefusalReport) {
            let (change, time) = (DirectoryChange.mail(.reports([.refusals(report)])), gateway.wall)
            let fits = gateway.core.state.directory?.apply(.directory(change), at: time)
            #expect(fits == true)
        }

        mutating func wait(_ seconds: Int) {
            gateway.wall = gateway.wall.advanced(byMicroseconds: seconds * 1_000_000)
            now = now.advanced(byNanoseconds: UInt64(max(seconds, 0)) * 1_000_000_000)
            collect()
        }

        /// Forgets all but the stored bytes of the directory.
        mutating func restart(isClean: Bool = true) throws {
            if isClean { collect(isLast: true) }
            let directory = try #require(gateway.core.state.directory)
            let bytes = directory.whole
            let reread = try Directory(whole: bytes.span)
            #expect(reread.refusals == directory.refusals)
            reporter = RefusedPostReporter()
        }
    }

    private static func address(_ number: Int) -> ClientAddress {
        ClientAddress(high: 0x2001_0DB8 << 32, low: UInt64(number))
    }

    @Test(arguments: [LogRules.v8, .v9])
    func `ten refusals are reported for an hour, without their content`(rules: LogRules) {
        var site = Site(rules: rules)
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
        #expect(site.reports.isEmpty == (rules == .v8))
    }

    @Test(arguments: [minute, 20 * minute, 45 * minute, hour, 12 * hour, day])
    func `a job that is always refused stays reported between its runs, and across restarts`(
        period: Int
    ) throws {
        var site = Site()
        for run in 1...30 {
            site.post()
            try site.restart()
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
            site.postPartly()
            site.collect()
            // Counts reach the book in rounds, so the tenth may come a round later.
            if step < 90 || step > 105 {
                #expect(site.failing.count == (step >= 90 && period == Self.minute ? 1 : 0))
            }
            site.wait(period)
        }
    }

    @Test func `bad rows count once beside another refusal of the same moment`() {
        var site = Site()
        for _ in 0..<20 { site.postPartly() }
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

    @Test(arguments: [
        nil, "private", String(TestGateway.application.text.dropLast(8)) + "AAAAAAAA",
    ])
    func `complete events without a known token are found by their address`(token: String?) {
        var site = Site()
        site.post(.create(token: token), times: 10, from: Self.address(7))
        #expect(site.failing.map(\.title) == ["2001:db8::7"])
        #expect(site.failing.map(\.lastReason) == ["invalid-token (unknown or missing)"])
    }

    @Test func `incomplete events, ended sessions and other routes are not counted`() {
        var site = Site()
        site.post(.post("audit_events_fmp/create", token: "x"), times: 20)
        site.post(.create(token: TestGateway.expired.text), times: 20)
        site.post(.post("audit_events_fmp/read", token: TestGateway.application.text), times: 20)
        #expect(site.failing.isEmpty && site.reports.isEmpty)
    }

    @Test func `a good token ends the finding of its own job, until the next refusal`() throws {
        var site = Site()
        site.post(.create(token: "old"), times: 10)
        site.post(.create(["script_name": "\"Another\""]))
        #expect(site.failing.count == 1)
        site.post(.create())
        #expect(site.failing.isEmpty)
        try site.restart()
        #expect(site.failing.isEmpty)
        site.wait(1)
        site.post(.create(token: "old"))
        #expect(site.failing.map(\.count) == [11])
        site.wait(1)
        site.post(.create())
        try site.restart()
        #expect(site.failing.map(\.count) == [11])
    }

    @Test func `the same script at another address ends nothing`() {
        var site = Site()
        site.post(.create(token: "old"), times: 10, from: Self.address(7))
        site.post(.create())
        #expect(site.failing.count == 1)
    }

    @Test func `a known sender's finding survives a crash at once`() throws {
        var site = Site()
        for _ in 0..<10 { site.post() }
        try site.restart(isClean: false)
        #expect(site.failing.map(\.count) == [10])
    }

    @Test func `a lost report is repeated, and a repeated one counts once`() throws {
        var site = Site()
        site.losesReports = true
        site.post(times: 10)
        #expect(site.failing.map(\.count) == [10])
        site.losesReports = false
        site.wait(1)
        site.record(try #require(site.reports.first))
        try site.restart(isClean: false)
        #expect(site.failing.map(\.count) == [10])
    }

    @Test func `many addresses add few reports and rows, and displace nobody`() throws {
        var site = Site()
        site.post(times: 10)
        site.post(.create(token: "old"), times: 10, from: Self.address(0))
        for step in 1...300 {
            site.post(.create(token: "old"), from: Self.address(step))
            site.wait(10)
        }
        try site.restart()
        #expect(site.reports.count <= 11)
        #expect(site.reports.allSatisfy { $0.counts.count <= RefusalReport.addressLimit + 1 })
        let rows = try #require(site.gateway.core.state.directory).refusals.rows
        #expect(rows.count <= RefusalBook.addressLimit + 2)
        #expect(rows.reduce(0) { $0 + $1.total.posts } == 320)
        #expect(site.failing.map(\.address) == [nil, "2001:db8::", "others"])
    }
}
