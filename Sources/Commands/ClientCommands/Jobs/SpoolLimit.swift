import Bytes
import Linux

/// Keeps a spool within its number of runs. Files that were set aside count too, and so do running jobs,
/// which are never dropped.
enum SpoolLimit {
    /// The script of the event that reports dropped runs.
    static let reportScript: String = "daybook spool"

    /// Drops the oldest runs beyond `limit`. Their report is durable first, so a kill in between can
    /// only make its count too high.
    static func enforce(_ limit: Int, on spool: Spool) throws(SystemError) {
        guard try counted(in: spool).count > limit else { return }
        let lock: SharedFile = try spool.lockDirectory()
        defer { withExtendedLifetime(lock) {} }
        let names: [String] = try counted(in: spool)
        var victims: [String] = []
        var reports: [String: SpoolRecord] = [:]
        for name in names {
            guard names.count - victims.count > limit else { break }
            if !name.hasSuffix(Spool.Suffix.damaged) {
                guard let entry = try spool.open(name), entry.state == .ended else { continue }
                let reportName: String = entry.record.destination.key + Spool.Suffix.dropped
                var report: SpoolRecord? = reports[reportName]
                if report == nil { report = try spool.open(reportName)?.record }
                reports[reportName] = adding(entry.record, to: report)
            }
            victims.append(name)
        }
        for (name, report) in reports.sorted(by: { $0.key < $1.key }) {
            _ = try spool.store(report, as: name)
        }
        // Somebody may have put a directory under such a name.
        let count: Int = victims.count { (try? spool.remove($0)) == true }
        guard count > 0 else { return }
        spool.warn(
            "the spool \(spool.path) is full (--spool-limit): dropped the events of the oldest "
                + Counted.text(count, "run"))
    }

    /// Removes a report that has been recorded, unless it has grown since.
    static func removeReport(_ entry: SpoolEntry, from spool: Spool) throws(SystemError) {
        let lock: SharedFile = try spool.lockDirectory()
        defer { withExtendedLifetime(lock) {} }
        if entry.file.isAtItsPath { try spool.remove(entry.name) }
    }

    private static func counted(in spool: Spool) throws(SystemError) -> [String] {
        let suffixes: [String] = [Spool.Suffix.run, Spool.Suffix.refused, Spool.Suffix.damaged]
        return try spool.list().filter { name in suffixes.contains { name.hasSuffix($0) } }
    }

    /// A report keeps its id while it grows: if it was posted meanwhile, it gets another revision.
    private static func adding(_ record: SpoolRecord, to report: SpoolRecord?) -> SpoolRecord {
        let start: String = record.run.startTime
        let before: DroppedRuns =
            report?.dropped ?? DroppedRuns(count: 0, firstStart: start, lastStart: start)
        let dropped: DroppedRuns = before.adding(record.run)
        var run: JobRun =
            report?.run
            ?? JobRun(
                id: JobRun.newID(), script: reportScript, file: JobRun.writer,
                host: record.run.host, startTime: JobRun.now)
        run.stop = JobRun.Stop(
            time: run.startTime, note: JobNote.dropped(dropped, reportedAt: JobRun.now))
        return SpoolRecord(destination: record.destination, run: run, dropped: dropped)
    }
}
