import FileMakerLogs
import Testing

/// The ids from 9001 on are invented.
@Suite struct LevelTests {
    @Test(arguments: [9001, 690])
    func `an error that names a schedule ends its run`(id: Int) throws {
        let text = #"Schedule "Nightly" aborted; database "Orders" is not open."#
        var logs = Logs()
        logs.start(0, "Nightly")
        logs.error(5, id, text)
        let (runs, report) = try logs.read()
        #expect(
            runs.map { [$0["outcome"], $0["message"], $0["message_id"]] } == [
                ["failed", text, "\(id)"]
            ])
        #expect(runs[0]["stop_time"] == Logs.utc(5))
        logs.complete(9, "Nightly")
        #expect(
            try logs.read().runs.map { [$0["outcome"], $0["stop_time"]] } == [
                ["failed", Logs.utc(9)]
            ])
        #expect(report.lines.notUnderstood == 0 && report.unmatched == ReadReport().unmatched)
    }

    @Test(arguments: ["Error", "Fehler", "エラー"])
    func `an error about a backup fails the backup, also across reads`(level: String) throws {
        let text = #"Consistency check failed on backup of database "Stock"."#
        var (logs, recording) = (Logs(), Recording(recentLimit: 1))
        logs.start(0, "Nightly")
        logs.start(1, "Import", script: "Import")
        logs.error(5, 9002, text, level: level)
        logs.complete(6, "Import")
        try recording.read(logs)
        logs.complete(9, "Nightly")
        try recording.read(logs)
        #expect(recording.newest.map { $0["outcome"] } == ["failed", "ok"])
        #expect(recording.newest[0]["message"] == text)
    }

    @Test func `an abort without a start is a failed run, but not right after one`() throws {
        var logs = Logs()
        logs.schedule(0, 732, "Payroll", "aborted; invalid account name or password")
        logs.error(1, 9001, #"Schedule "Payroll" sent no mail."#)
        logs.schedule(3_600, 732, "Payroll", "aborted; invalid account name or password")
        let (runs, report) = try logs.read()
        #expect(runs.map { $0["outcome"] } == ["failed", "failed"])
        #expect(report.unmatched.serverErrors == 1)
    }

    @Test func `other errors are counted, and a crash of the script engine loses its runs`() throws
    {
        var logs = Logs()
        logs.start(0, "Import", script: "Import")
        logs.error(1, 701, "Web Publishing Engine process has terminated abnormally.")
        logs.error(2, 9003, "The disk is nearly full.", level: "Warning")
        #expect(try logs.read().runs.map { $0["outcome"] } == [nil])
        logs.error(3, 701, "FileMaker Script Engine process has terminated abnormally.")
        let (runs, report) = try logs.read()
        #expect(runs.map { $0["outcome"] } == ["failed"])
        #expect(
            report.unmatched.shownServerErrors.map { $0.contains("701: Web Publishing") } == [
                true, false,
            ])
    }
}
