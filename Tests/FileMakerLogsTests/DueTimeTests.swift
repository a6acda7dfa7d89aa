import FileMakerLogs
import Records
import Testing
import Times

@Suite struct DueTimeTests {
    private static let day: Double = 86_400
    /// 2026-10-25T01:00:00Z, when Europe's clocks go back.
    private static let clockChange: Double = -29 * day + 3_600

    private func due(
        _ text: String, at time: Double = 0, hoursAhead: Int = 0,
        _ options: CollectOptions = CollectOptions()
    ) throws -> String? {
        var logs = Logs(hoursAhead: hoursAhead)
        logs.start(time, "A")
        logs.complete(time, "A", due: text)
        return try logs.read(options).runs.first?["next_due"]
    }

    @Test(arguments: [
        "12/01/2026 01:05 PM", "12/1/26 1:05\u{202F}pm", "01.12.2026 13:05", "1. 12. 2026 um 13.05",
        "01/12/2026 13:05:00", "01/12/2026 1:05 p. m.", "2026-12-01 13:05", "2026/12/01 午後1:05",
        "2026年12月1日 13:05", "01-12-2026 13h05",
    ])
    func `dates are read in the only order that is still ahead`(text: String) throws {
        #expect(try due(text) == "2026-12-01T13:05:00.000Z")
    }

    @Test func `twelve o'clock is midnight or noon`() throws {
        #expect(try due("11/24/2026 12:00 AM") == "2026-11-24T00:00:00.000Z")
        #expect(try due("11/24/2026 12:00 PM") == "2026-11-24T12:00:00.000Z")
    }

    @Test(arguments: [
        "02/30/2027 01:00 AM", "11/24/2026", "11/24/2026 24:00", "12/31/9999 11:59 PM", "soon",
    ])
    func `a due time that cannot be read is counted`(text: String) throws {
        var logs = Logs()
        logs.complete(0, "A", due: text)
        #expect(try logs.read().report.lines.notUnderstood == 1)
    }

    @Test func `an ambiguous date needs the flag, another date, or its run`() throws {
        var options = CollectOptions()
        #expect(try due("01/02/2027 10:00") == nil)
        options.dateOrder = .dayFirst
        #expect(try due("01/02/2027 10:00", options) == "2027-02-01T10:00:00.000Z")
        var logs = Logs()
        logs.start(0, "A")
        logs.complete(1, "A", due: "01/02/2027 10:00")
        var withRun: Logs = logs
        logs.complete(2, "B", due: "24/11/2026 10:00")
        #expect(try logs.read().runs.first?["next_due"] == "2027-02-01T10:00:00.000Z")
        withRun.start(40 * Self.day + 36_000, "A")
        #expect(try withRun.read().runs.first?["next_due"] == "2027-01-02T10:00:00.000Z")
    }

    @Test func `a zone is used if it is stated or fits the log, with the later reading`() throws {
        let vienna: ZoneRules = try .of("CET-1CEST,M3.5.0,M10.5.0/3", secondsAhead: 3_600)
        let york: ZoneRules = try .of("EST5EDT,M3.2.0,M11.1.0", secondsAhead: -18_000)
        let before: Double = Self.clockChange - 7_200
        var options = CollectOptions()
        options.likelyZones = [york]
        let text: String = "10/25/2026 02:30 AM"
        #expect(try due(text, at: before, hoursAhead: 2, options) == "2026-10-25T00:30:00.000Z")
        options.likelyZones = [york, vienna]
        #expect(try due(text, at: before, hoursAhead: 2, options) == "2026-10-25T01:30:00.000Z")
        options.zone = york
        #expect(try due(text, at: before, hoursAhead: 2, options) == "2026-10-25T01:30:00.000Z")
        (options.zone, options.likelyZones) = (vienna, [])
        #expect(try due(text, at: before, hoursAhead: 2, options) == "2026-10-25T01:30:00.000Z")
    }

    @Test func `without a zone, a later line of any kind shows the clock change`() throws {
        var logs = Logs(hoursAhead: 2)
        logs.start(Self.clockChange - 7_200, "A")
        logs.complete(Self.clockChange - 7_000, "A", due: "10/25/2026 04:05 AM")
        let before: Logs = logs
        logs.hoursAhead = 1
        logs.line(Self.clockChange + 60, 518, "Administrator connected.")
        var recording = Recording()
        for folder in [before, logs, before] {
            recording.saved = nil
            try recording.read(folder)
        }
        let dues: [String?] = recording.revisions.values.flatMap { $0.map { $0["next_due"] } }
        #expect(dues == ["2026-10-25T02:05:00.000Z", "2026-10-25T03:05:00.000Z"])
    }

    @Test func `without a zone, a due time in the repeated hour is after its line`() throws {
        var logs = Logs(hoursAhead: 2)
        logs.start(Self.clockChange - 300, "A")
        logs.complete(Self.clockChange - 299, "A", due: "10/25/2026 02:05 AM")
        logs.hoursAhead = 1
        logs.start(Self.clockChange + 60, "B")
        logs.complete(Self.clockChange + 61, "B", due: "10/25/2026 02:30 AM")
        let dues: [String?] = try logs.read().runs.map { $0["next_due"] }
        #expect(dues == ["2026-10-25T01:05:00.000Z", "2026-10-25T01:30:00.000Z"])
    }

    @Test func `a run by hand keeps the due time, and the run that was due does not`() throws {
        var logs = Logs()
        logs.schedule(0, 126, "A", "scheduled for \(Logs.due(3_600))")
        logs.schedule(0, 126, "Never", "scheduled for \(Logs.due(3_600))")
        logs.schedule(100, 146, "A", "run now by \"ops\"")
        logs.start(100, "A")
        logs.schedule(101, 152, "A", "aborted; aborted by user")
        logs.start(3_599.99, "A")
        let (runs, report) = try logs.read()
        #expect(runs.map { $0["next_due"] } == [Logs.utc(3_600), nil])
        #expect(runs.map { $0["started_by"] } == ["ops", nil])
        #expect(report.neverRan == ["Never"])
    }

    @Test(arguments: [true, false])
    func `editing, disabling and enabling revise the last run`(hasState: Bool) throws {
        var (logs, recording): (Logs, Recording) = (Logs(), Recording())
        logs.start(0, "A")
        logs.complete(1, "A", due: Logs.due(3_600))
        let first: Logs = logs
        let changes: [(id: Int, text: String, due: Double?)] = [
            (126, "scheduled for \(Logs.due(3_600))", 3_600),
            (126, "scheduled for \(Logs.due(7_200))", 7_200), (675, "disabled by \"ops\"", nil),
            (736, "enabled by \"ops\"", nil), (126, "scheduled for \(Logs.due(3_600))", 3_600),
        ]
        for (index, change) in changes.enumerated() {
            logs.schedule(Double(10 + index), change.id, "A", change.text)
            for folder in [logs, first] {
                if !hasState { recording.saved = nil }
                try recording.read(folder)
                #expect(recording.newest.map { $0["next_due"] } == [change.due.map(Logs.utc)])
                #expect(recording.revisionCount == index + 1)
            }
        }
    }

    @Test func `a due time that was missed stays until a run, or until it is disabled`() throws {
        var logs = Logs()
        logs.start(0, "A")
        logs.complete(1, "A", due: Logs.due(3_600))
        logs.line(3_660, 486, "Database Server started.")
        logs.schedule(3_661, 126, "A", "scheduled for \(Logs.due(86_400))")
        #expect(try logs.read().runs.map { $0["next_due"] } == [Logs.utc(3_600)])
        var disabled: Logs = logs
        disabled.schedule(4_000, 675, "A", "disabled by \"ops\"")
        #expect(try disabled.read().runs.map { $0["next_due"] } == [nil])
        logs.start(4_000, "A")
        #expect(try logs.read().runs.last?["next_due"] == Logs.utc(86_400))
    }

    @Test func `a missed due time goes only with the schedule that missed it`() throws {
        var logs = Logs()
        for (time, name, due) in [(0.0, "Hourly", 3_600), (100, "Daily", 86_400)] {
            logs.start(time, name, script: "Sync", file: "F")
            logs.complete(time + 1, name, due: Logs.due(due))
        }
        logs.schedule(3_661, 126, "Hourly", "scheduled for \(Logs.due(7_200))")
        for (name, due) in [("Daily", 3_600.0), ("Hourly", 86_400)] {
            var (disabled, recording): (Logs, Recording) = (logs, Recording())
            try recording.read(logs)
            disabled.schedule(4_000, 675, name, "disabled by \"ops\"")
            try recording.read(disabled)
            #expect(try disabled.read().runs.last?["next_due"] == Logs.utc(due))
            #expect(recording.newest.last?["next_due"] == Logs.utc(due))
        }
    }

    @Test func `a time that had passed when it was announced was not missed`() throws {
        var logs = Logs()
        logs.start(0, "A")
        logs.complete(1, "A", due: Logs.due(86_400))
        logs.schedule(3_700, 126, "A", "scheduled for \(Logs.due(3_600))")
        logs.schedule(3_710, 126, "A", "scheduled for \(Logs.due(7_200))")
        #expect(try logs.read().runs.map { $0["next_due"] } == [Logs.utc(7_200)])
    }

    @Test func `a due time that passes during the run is replaced`() throws {
        var logs = Logs()
        logs.start(0, "A")
        logs.schedule(0, 126, "A", "scheduled for \(Logs.due(60))")
        logs.complete(90, "A", due: Logs.due(120))
        #expect(try logs.read().runs.map { $0["next_due"] } == [Logs.utc(120)])
    }

    @Test func `the last run of a script has the earliest due time of its schedules`() throws {
        var logs = Logs()
        logs.start(0, "Morning", script: "Sync", file: "F")
        logs.complete(1, "Morning", due: Logs.due(86_400))
        logs.start(50, "Other file", script: "Sync", file: "G")
        logs.complete(51, "Other file", due: Logs.due(7_200))
        logs.start(100, "Weekly", script: "Sync", file: "F")
        logs.complete(101, "Weekly", due: Logs.due(7 * 86_400))
        #expect(try logs.read().runs.last?["next_due"] == Logs.utc(86_400))
        logs.schedule(200, 675, "Morning", "disabled by \"ops\"")
        #expect(try logs.read().runs.last?["next_due"] == Logs.utc(7 * 86_400))
    }
}
