import Bytes
import Ledger
import Records
import Testing

@testable import Gateway

/// The routes of monitors, incidents and dismissals, with the leader's judgement of their commands.
struct MonitorRouteTests {
    private var gateway: TestGateway = .init()
    private let root: String = TestGateway.administrator.text
    /// A session of planox2 with the role that `grant` makes.
    private let employee: String = TestGateway.employee.text

    init() {
        gateway.core.state.logEnd = Sequence(10)
    }

    private var book: MonitorBook { gateway.core.state.directory?.monitors ?? MonitorBook() }

    private func request(_ target: String, _ members: String, as token: String?) -> TestRequest {
        TestRequest(
            target: target, headers: [("Authorization", "Bearer \(token ?? root)")],
            body: Array("{\(members)}".utf8))
    }

    @discardableResult
    private mutating func post(
        _ target: String, _ members: String = "", as token: String? = nil
    ) throws -> TestAnswer {
        try TestAnswer(gateway.answer(request(target, members, as: token)))
    }

    private mutating func get(_ target: String) throws -> TestAnswer {
        try TestAnswer(gateway.answer(.get(target, bearer: root)))
    }

    private mutating func grant(_ permissions: [String]) {
        gateway.make(
            .updateRole(
                RoleAssignment(application: "planox2", role: "employee"), name: nil,
                permissions: permissions, reach: .own), at: gateway.wall)
    }

    @Test(arguments: [
        (#""query":"started:>-1h""#, "query unrecognized"),
        (#""failed_query":"(a""#, "failed_query unrecognized"),
        (#""cron":"61 * * * *""#, "cron unrecognized"),
        (#""cron":"0 3 * * *","time_zone":"Vienna""#, "time_zone unrecognized"),
        (#""time_zone":"Europe/Vienna""#, "time_zone not allowed"),
        (#""cron":"0 3 * * *","interval_seconds":60"#, "interval_seconds not allowed"),
        (#""interval_seconds":60,"observed_schedule":true"#, "observed_schedule not allowed"),
        (#""interval_seconds":4294967296,"grace_seconds":5"#, "interval_seconds wrong type"),
        (#""grace_seconds":60"#, "grace_seconds not allowed"),
        (#""misses":2"#, "misses not allowed"),
        (#""failures":65536"#, "failures wrong type"), (#""failures":-1"#, "failures wrong type"),
        (#""failures":0"#, "failures not allowed"), (#""per":"file""#, "per unrecognized"),
        (#""per":"all","hung":true"#, "per not allowed"),
        (#""targets":["slack:ops","teams:ops"]"#, "targets conflict"),
        (#""targets":["a@b.example","A@b.example"],"from":"c@d.example""#, "targets conflict"),
        (#""targets":["slack:../x"]"#, "targets unrecognized"),
        (#""targets":[""]"#, "targets unrecognized"),
        (#""targets":["a@b.example"]"#, "from missing"),
        (#""from":"nobody""#, "from unrecognized"),
        (#""reminder_seconds":59"#, "reminder_seconds not allowed"),
        (#""application":"none""#, "application unrecognized"),
        (#""grace":60"#, "grace unrecognized"),
    ])
    mutating func `a bad definition is refused with its one cause`(
        members: String, error: String
    ) throws {
        for target in ["/v1/monitors", "/v1/monitor-previews"] {
            #expect(try post(target, #""name":"a",\#(members)"#).errors == [error])
        }
        #expect(book.monitors.isEmpty)
    }

    @Test mutating func `a refusal does not repeat the URL of a webhook`() throws {
        let response: TestAnswer = try post(
            "/v1/monitors", #""name":"a","targets":["https://example.com/secret"]"#)
        #expect(response.errors == ["targets unrecognized"])
        #expect(!response.text.contains("example.com"))
    }

    @Test mutating func `a new monitor shows its due times, and its name is taken`() throws {
        let members: String = #""name":"a","cron":"30 2 * * *","time_zone":"Europe/Vienna""#
        let created: TestAnswer = try post("/v1/monitors", members)
        #expect(created.text.contains(#""next_due":["2026-09-22T00:30:00.000000Z","2026-09-23"#))
        #expect(try get("/v1/monitors/a").text == created.text)
        let again: TestAnswer = try post("/v1/monitors", members)
        #expect(again.code == 409 && again.string("title") == "monitor-exists")
        #expect(try get("/v1/monitors/b").string("title") == "no-such-monitor")
    }

    @Test mutating func `the monitor beyond the limit is refused with the limit`() throws {
        for number in 0..<MonitorLimits.monitors {
            let name: String = "m\(100_000 + number)"
            gateway.make(
                .monitor(.create(MonitorDefinition(name: name, rule: MonitorRule()))),
                at: gateway.wall)
        }
        let response: TestAnswer = try post("/v1/monitors", #""name":"a""#)
        #expect(response.code == 409 && response.text.contains("the limit is 10000 monitors"))
    }

    @Test mutating func `an update keeps what it leaves out, and clears what is null`() throws {
        try post(
            "/v1/monitors",
            #""name":"a","query":"x","cron":"0 3 * * *","time_zone":"Europe/Vienna","misses":2,"#
                + #""grace_seconds":60,"targets":["slack:ops"]"#)
        var expected: MonitorDefinition = try #require(book.monitors.first).definition
        try post("/v1/monitors/a/update", #""cron":"0 4 * * *","hung":true"#)
        expected.rule.schedule = .cron("0 4 * * *", zone: "Europe/Vienna")
        (expected.rule.checks, expected.rule.grouping) = (.hung, .script)
        #expect(book.monitors.first?.definition == expected)
        try post("/v1/monitors/a/update", #""interval_seconds":900,"query":null,"targets":[]"#)
        expected.rule.schedule = .interval(seconds: 900)
        (expected.rule.query, expected.delivery.targets) = ("", [])
        #expect(book.monitors.first?.definition == expected)
        try post("/v1/monitors/a/update", #""interval_seconds":0"#)
        (expected.rule.schedule, expected.rule.graceSeconds, expected.rule.misses) = (.none, 0, 1)
        #expect(book.monitors.first?.definition == expected)
        let blind: TestAnswer = try post("/v1/monitors/a/update", #""failures":0,"hung":null"#)
        #expect(blind.errors == ["failures not allowed"])
        #expect(try post("/v1/monitors/a/update", #""name":"b""#).errors == ["name not allowed"])
    }

    @Test mutating func `a monitor sees no more than its maker, whoever changes it`() throws {
        grant(["monitors/*", "audit_events_fmp/index"])
        try post("/v1/monitors", #""name":"wide","targets":["slack:ops"]"#)
        #expect(try post("/v1/monitors", #""name":"own""#, as: employee).string("reach") == "own")
        let other: String = #""name":"b","application":"planoorder""#
        #expect(try post("/v1/monitors", other, as: employee).code == 403)
        #expect(try post("/v1/monitor-previews", other, as: employee).code == 403)
        for members in [#""targets":["slack:mine"]"#, #""application":"planox2""#] {
            #expect(try post("/v1/monitors/wide/update", members, as: employee).code == 403)
        }
        #expect(try post("/v1/monitors/wide/test", as: employee).code == 403)
        #expect(try post("/v1/monitors/own/update", #""failures":2"#).string("reach") == "own")
        for value in ["null", #""""#, #""planoorder""#] {
            let widened: TestAnswer = try post(
                "/v1/monitors/own/update", #""application":\#(value)"#)
            #expect(widened.errors == ["application not allowed"])
        }
        grant(["monitors/*"])
        #expect(try post("/v1/monitors", #""name":"c""#, as: employee).code == 403)
    }

    @Test mutating func `muting ends in the future, and is shown until then`() throws {
        try post("/v1/monitors", #""name":"a""#)
        for (time, error) in [
            ("2026-01-01T00:00:00Z", "until not allowed"), ("2027-01-01", "until not a time"),
            ("9999-12-31T23:59:59-23:00", "until not a time"),
        ] {
            #expect(try post("/v1/monitors/a/mute", #""until":"\#(time)""#).errors == [error])
        }
        let until: String = RFC3339.text(gateway.wall.advanced(byMicroseconds: 5))
        #expect(
            try post("/v1/monitors/a/mute", #""until":"\#(until)""#).string("muted_until") == until)
        gateway.wall = gateway.wall.advanced(byMicroseconds: 5)
        #expect(try get("/v1/monitors/a").string("muted_until") == nil)
    }

    @Test mutating func `a dismissal is within reach and log, and its record has no names`() throws
    {
        grant(["scripts/dismiss", "audit_events_fmp/index"])
        func members(_ application: String, _ sequence: Int) -> String {
            #""application":"\#(application)","file_name":"Payroll","script_name":"Erika","#
                + #""problem":"hung","sequence":\#(sequence)"#
        }
        let target: String = "/v1/scripts/dismiss"
        for application in ["planoorder", ""] {
            #expect(try post(target, members(application, 9), as: employee).code == 403)
        }
        let beyond: TestRequest = request(target, members("planox2", 10), as: employee)
        guard case .readLog(let check as PositionCheck) = gateway.admit(beyond).admission,
            case .readLog(let search as NewestRunSearch) = gateway.admit(
                request(target, members("planox2", 9), as: employee)
            ).admission, case .command(let plan) = search.plan(Sequence(9))
        else {
            Issue.record("another plan")
            return
        }
        #expect(check.refusal(logEnd: Sequence(10)) != nil)
        let mark: UInt64 = ScriptKey(
            application: Array("planox2".utf8), fileName: Array("Payroll".utf8),
            scriptName: Array("Erika".utf8)
        ).mark()
        var dismissal = Dismissal(script: mark, problem: .hung, through: Sequence(9))
        dismissal.application = "planox2"
        #expect(plan.command.change == .directory(.monitor(.dismiss(dismissal))))
        let record = String(decoding: plan.record, as: UTF8.self)
        #expect(record.contains(String(mark, radix: 16)) && record.contains(#""sequence":9"#))
        #expect(!record.contains("Erika") && !record.contains("Payroll"))
    }

    @Test mutating func `incidents come newest first, by state and in pages`() throws {
        try post("/v1/monitors", #""name":"a""#)
        let keys: [IncidentKey] = (1...3).map {
            IncidentKey(monitor: 1, problem: .overdue, subject: $0)
        }
        let report = MonitorReport(
            revision: book.revision, position: .zero,
            transitions: keys.map { .open($0, IncidentCause(run: nil)) }
                + [.close(keys[1], .recovered, run: nil)])
        gateway.make(.mail(.reports([.monitors(report)])), at: gateway.wall)
        let pages: [(query: String, ids: [Int], next: String?)] = [
            ("", [3, 1], nil), ("state=closed&monitor=a", [2], nil),
            ("state=all&limit=2", [3, 2], "2"), ("state=all&limit=2&before=2", [1], nil),
        ]
        for (query, ids, next) in pages {
            let page: TestAnswer = try get("/v1/incidents?\(query)")
            let found: [Int] = page.text.split(separator: "{").dropFirst().compactMap {
                Int($0.dropFirst(5).prefix(1))
            }
            #expect(found == ids && page.node("next").map(page.raw) == next)
            #expect(page.node("open").map(page.raw) == "2")
        }
        #expect(try get("/v1/incidents?monitor=b").code == 404)
        let bad: TestAnswer = try get("/v1/incidents?state=x&limit=0&before=-1")
        #expect(bad.errors == ["state unrecognized", "limit not allowed", "before wrong type"])
    }
}
