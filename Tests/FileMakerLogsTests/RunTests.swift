import FileMakerLogs
import Records
import Testing
import Times

@Suite struct RunTests {
    @Test func `an event keeps its bytes, because a later release must find it recorded`() throws {
        var logs = Logs(hoursAhead: 1)
        logs.start(0.02, "Nightly", script: "Import", file: "Orders")
        logs.schedule(60, 644, "Nightly", "completed; last scripting error (401)")
        logs.schedule(60, 126, "Nightly", "scheduled for 11/24/2026 01:00 AM")
        let expected: String = """
            {"unique_id":"fms-393260c32c8f47525decf97dc330eefd","script_name":"Import",\
            "host_name":"fms1","file_name":"Orders","start_time":"2026-11-23T00:00:00.020Z",\
            "stop_time":"2026-11-23T00:01:00.000Z","notes":[{"outcome":"ok","schedule":"Nightly",\
            "ending":"completed","last_code":401,"account":"robot",\
            "next_due":"2026-11-24T00:00:00.000Z"}],"updated_in":"daybook collect"}
            """
        #expect(try logs.read().runs.map(\.description) == [expected])
        var options = CollectOptions()
        options.ignoredCodes = []
        #expect(try logs.read(options).runs.map { $0["error"] } == ["401"])
    }

    @Test func `a run without an end is lost, and takes no other run's end`() throws {
        var logs = Logs()
        logs.start(0, "A", script: "S")
        logs.start(10, "A", script: "S")
        logs.start(11, "Backup")
        logs.line(12, 760, "The script engine crashed.")
        logs.complete(13, "Backup")
        logs.start(20, "A", script: "S")
        logs.line(30, 486, "Database Server started.")
        logs.complete(40, "A")
        let (runs, report) = try logs.read()
        #expect(runs.map { $0["message_id"] } == ["148", "760", nil, "486"])
        #expect(runs.map { $0["stop_time"] } == [nil, nil, Logs.utc(13), nil])
        #expect(runs.map { $0["outcome"] } == ["failed", "failed", "ok", "failed"])
        #expect(report.unmatched.endsWithoutStart == 1)
    }

    @Test func `all runs of a schedule have its names, also those before their lines`() throws {
        var logs = Logs()
        for time in [0.0, 200] {
            logs.start(time, "Payroll")
            logs.schedule(time + 1, 732, "Payroll", "aborted; invalid account name or password")
            logs.start(time + 100, "Payroll", script: "Pay", file: time > 0 ? "Staff" : nil)
            logs.complete(time + 101, "Payroll")
        }
        logs.start(400, "Payroll")
        let runs: [Row] = try logs.read().runs
        #expect(runs.count == 5)
        #expect(runs.allSatisfy { $0["script_name"] == "Pay" && $0["file_name"] == "Staff" })
    }

    @Test func `a session is a run only if its name is that of Perform Script on Server`() throws {
        var logs = Logs()
        logs.start(0, "Sync - robot 12", script: "Sync", file: "F")
        for name in ["Make - PDF - clerk 17", "Unknown", "Other - somebody 3"] {
            logs.open(1, name, file: "F", account: "Clerk")
        }
        logs.close(2, "Make - PDF - clerk 17")
        logs.stepError(2.001, "Make - PDF - clerk 17", "101", at: "F : Make : 1 : Go")
        for name in ["Unknown", "Other - somebody 3", "Sync - robot 12"] { logs.close(3, name) }
        let (runs, report) = try logs.read()
        #expect(runs.map { $0["script_name"] } == ["Sync", "Make - PDF"])
        #expect(runs.map { $0["ending"] } == [nil, "ended"])
        #expect(runs.last?["steps"] != nil)
        #expect(report.unmatched.sessionsWithoutRun == 2)
    }

    @Test func `a session that no longer responds is lost`() throws {
        var logs = Logs()
        logs.open(0, "P - robot 1", file: "F")
        logs.line(9, 30, "Client \"P - robot 1 (FileMaker Script)\" no longer responding. (51)")
        #expect(try logs.read().runs.map { $0["ending"] } == ["lost"])
    }

    @Test func `lines of other logs may be stamped just outside their run`() throws {
        var logs = Logs()
        logs.open(9.999, "A", file: "F")
        logs.start(10, "A", script: "S")
        logs.complete(11, "A")
        logs.stepError(11.001, "A", "3", at: "G : S : 1 : Go")
        logs.stepError(20, "A", "4", at: "G : S : 1 : Go")
        let (runs, report) = try logs.read()
        #expect(runs.map { $0["file_name"] } == ["F"])
        #expect(runs.first?["steps"]?.contains(#""code":3"#) == true)
        #expect(report.unmatched.stepErrorsWithoutRun == 1)
    }

    @Test func `a clock that is set back keeps the logs together, and invents no stop`() throws {
        var logs = Logs()
        logs.start(1_000, "Long", script: "L", file: "F")
        logs.open(1_001, "P - a 1", file: "F", account: "a")
        logs.close(1_002, "P - a 1")
        logs.start(100, "A", script: "S", file: "G")
        logs.complete(101, "A")
        logs.complete(102, "Long")
        logs.start(200, "A", script: "S", file: "H")
        let runs: [Row] = try logs.read().runs
        #expect(runs.map { $0["file_name"] } == ["G", "H", "F", "F"])
        #expect(runs.map { $0["stop_time"] } == [Logs.utc(101), nil, nil, Logs.utc(1_002)])
        #expect(runs.map { $0["outcome"] } == ["ok", nil, "ok", "ok"])
    }

    @Test func `a start is provisional until its names are known, or the logs have gone on`() throws
    {
        func isProvisional(_ logs: Logs) throws -> Bool? {
            var (collector, found): (LogCollector, Bool?) = (LogCollector(), nil)
            _ = try collector.read(logs.files, options: CollectOptions()) {
                found = $0.isProvisional
            }
            return found
        }
        var logs = Logs()
        logs.close(0, "Earlier")
        logs.start(1, "A")
        var later: Logs = logs
        later.line(20, 518, "Administrator connected.")
        #expect(try [isProvisional(logs), isProvisional(later)] == [true, false])
        logs.schedule(1, 689, "A", "has started FileMaker script \"S\"")
        #expect(try isProvisional(logs) == true)
        logs.open(1, "A", file: "F")
        #expect(try isProvisional(logs) == false)
    }

    @Test func `the largest notes stay within the limit of an event`() throws {
        var logs = Logs()
        let (name, text): (String, String) = (
            String(repeating: "\\", count: 1_024), String(repeating: "\\\u{1}\\", count: 500)
        )
        logs.schedule(0, 146, name, "run now by \"\(name)\"")
        logs.start(0, name, script: name)
        logs.open(0, name, file: name, account: name)
        for code in 0..<(CollectLimits.steps + 5) {
            logs.stepError(1, name, "\(code) [2x]", at: "\(text) : \(text) : 1 : \(text)")
        }
        logs.complete(2, name)
        logs.schedule(2, 675, name, "disabled by \"\(name)\"")
        let run: Row = try #require(try logs.read().runs.first)
        #expect(run["steps_omitted"] == "10")
        #expect(run.bytes.count < Limits.notesBytes)
    }

    @Test func `runs beyond the limits are still emitted, once`() throws {
        var logs = Logs()
        for index in 0...CollectLimits.schedules {
            logs.start(Double(index), "S\(index)")
            logs.open(Double(index), "P - robot \(index)", file: "F")
        }
        var (collector, ids): (LogCollector, [String]) = (LogCollector(), [])
        let report: ReadReport = try collector.read(logs.files, options: CollectOptions()) {
            ids.append($0.uniqueID)
        }
        #expect(ids.count == 2 * (CollectLimits.schedules + 1) && Set(ids).count == ids.count)
        #expect(report.unmatched.forgottenRuns > CollectLimits.schedules / 4)
    }
}
