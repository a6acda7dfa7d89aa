import Bytes
import JSON
import Records

/// The invented runs of `daybook demo`. They follow from the demo's start alone, so it can go on
/// posting them for as long as it runs. Schedules are in UTC.
struct SampleRuns: Sendable {
    /// One revision of a run.
    struct Run: Equatable, Sendable {
        let script: String
        let file: String
        let host: String
        /// Seconds since 1970.
        let start: Int
        var postedAt: Int
        /// nil while it runs.
        var stop: Int?
        var error: String?
        var rows: Int = 0
        /// The number of notes that list a checked article.
        var articleCount: Int = 0
        var isCorrected: Bool = false
    }

    private enum Trouble {
        case none
        /// One run in so many has failed, but none lately.
        case rareFailures(Int, String)
        case failing(sinceHours: Int, String)
        case dead(sinceDays: Int)
        /// The last run that is at least an hour older than the demo, and any between it and the demo.
        case hung
        /// Ten times as long after two weeks.
        case slowing
    }

    private struct Script {
        let name: String
        let file: String
        let host: String
        /// Seconds between its due times, and the first of them after midnight of 1 January 1970.
        let period: Int
        var phase: Int = 0
        let seconds: Int
        var isOfficeHours: Bool = false
        /// People start it: only some of its due times have a run, anywhere in the period.
        var isManual: Bool = false
        var trouble: Trouble = .none
        /// Revisions between its start and its stop, each with longer notes.
        var progressCount: Int = 0
        /// Each week, somebody corrects Tuesday's count of rows.
        var isCorrected: Bool = false
    }

    static let days: Int = 42
    private static let hour: Int = 3_600
    private static let day: Int = 86_400

    private static let scripts: [Script] = [
        Script(
            name: "Nightly import", file: "Orders", host: "fms-1", period: day, phase: 9_000,
            seconds: 240, trouble: .rareFailures(15, "Error 100: the file orders.csv is missing")),
        Script(
            name: "Backup to NAS", file: "Admin", host: "fms-2", period: day, phase: hour,
            seconds: 720, trouble: .dead(sinceDays: 5)),
        Script(
            name: "Sync web shop", file: "Orders", host: "fms-1", period: hour, phase: 600,
            seconds: 35, trouble: .failing(sinceHours: 5, "Error 1631: the connection failed")),
        Script(
            name: "Export to accounting", file: "Invoices", host: "fms-2", period: 6 * hour,
            phase: 1_200, seconds: 110, trouble: .hung),
        Script(
            name: "Rebuild search index", file: "Customers", host: "fms-1", period: day,
            phase: 4 * hour, seconds: 20, trouble: .slowing),
        Script(
            name: "Poll mailbox", file: "Customers", host: "fms-1", period: hour, seconds: 4,
            trouble: .rareFailures(100, "Error 1502: the mail server refused the connection")),
        Script(
            name: "Update exchange rates", file: "Invoices", host: "fms-2", period: 1_800,
            seconds: 6, isOfficeHours: true),
        Script(
            name: "Send invoices", file: "Invoices", host: "fms-2", period: day, phase: 9 * hour,
            seconds: 85, isOfficeHours: true, isCorrected: true),
        Script(
            name: "Check stock", file: "Orders", host: "fms-2", period: day, phase: 22 * hour,
            seconds: 900, progressCount: 4),
        Script(
            name: "Weekly report", file: "Orders", host: "fms-1", period: 7 * day,
            phase: 4 * day + 6 * hour, seconds: 150),
        Script(
            name: "Print labels", file: "Orders", host: "warehouse", period: 1_200, seconds: 9,
            isOfficeHours: true, isManual: true,
            trouble: .rareFailures(60, "Error 301: the record is in use by another user")),
        Script(
            name: "Merge customers", file: "Customers", host: "office", period: 4 * hour,
            seconds: 14, isOfficeHours: true, isManual: true),
    ]

    /// When the demo started, in seconds since 1970.
    let origin: Int

    init(origin: Int) { self.origin = origin }

    var firstSecond: Int { origin - Self.days * Self.day }

    /// The revisions to post in these seconds, in their order.
    func revisions(in seconds: Range<Int>) -> [Run] {
        var found: [Run] = []
        for (number, script) in Self.scripts.enumerated() {
            let first = (seconds.lowerBound - script.phase - Self.hour) / script.period
            for slot in first...(seconds.upperBound / script.period) {
                guard let run = run(of: script, number: number, slot: slot),
                    run.start >= firstSecond
                else { continue }
                found += Self.revisions(of: run, script).filter { seconds.contains($0.postedAt) }
            }
        }
        return found.sorted { ($0.postedAt, $0.script) < ($1.postedAt, $1.script) }
    }

    /// Its start, its progress, its stop and any correction.
    private static func revisions(of run: Run, _ script: Script) -> [Run] {
        let stepCount = script.progressCount + 1
        guard let stop = run.stop else { return [run] }
        var all = (0...stepCount).map { step in
            var revision = run
            revision.postedAt += (stop - run.start) * step / stepCount
            revision.stop = step == stepCount ? stop : nil
            revision.articleCount = script.progressCount == 0 ? 0 : 25 * step
            return revision
        }
        if script.isCorrected, (stop / day + 3) % 7 == 1 {
            var corrected = all[stepCount]
            (corrected.postedAt, corrected.isCorrected) = (stop + 50 * 60, true)
            corrected.rows += 2
            all.append(corrected)
        }
        return all
    }

    private func run(of script: Script, number: Int, slot: Int) -> Run? {
        var random = RandomSource(seed: UInt64(slot * 100 + number))
        let due: Int = slot * script.period + script.phase
        let start: Int = due + random.below(script.isManual ? script.period : 4)
        guard !script.isOfficeHours || Self.isInOfficeHours(due),
            !script.isManual || random.below(5) < 2
        else { return nil }
        var length: Int = max(script.seconds * (85 + random.below(31)) / 100, 1)
        var run = Run(
            script: script.name, file: script.file, host: script.host, start: start, postedAt: start
        )
        run.rows = 1 + random.below(400)
        let age: Int = origin - start
        switch script.trouble {
        case .none: break
        case .rareFailures(let share, let error):
            if age > 4 * Self.day, random.below(share) == 0 { run.error = error }
        case .failing(let hours, let error): if age < hours * Self.hour { run.error = error }
        case .dead(let days): if age < days * Self.day { return nil }
        case .hung: if (0..<Self.hour + script.period).contains(origin - due) { return run }
        case .slowing:
            let progress: Int = min(max(14 * Self.day - age, 0), 14 * Self.day)
            length += 9 * length * progress / (14 * Self.day)
        }
        run.stop = start + length
        return run
    }

    /// Monday to Friday from 08:00 to 18:00. 1 January 1970 was a Thursday.
    private static func isInOfficeHours(_ second: Int) -> Bool {
        (second / day + 3) % 7 < 5 && (8 * hour..<18 * hour).contains(second % day)
    }
}

extension SampleRuns.Run {
    /// Appends the run as a line of a bulk post.
    func append(application: String, to output: inout [UInt8]) {
        func time(_ second: Int) -> String {
            RFC3339.text(Timestamp(microseconds: Int64(second) * 1_000_000))
        }
        let slug: String = script.lowercased().replacing(" ", with: "-")
        var object = JSONObjectWriter(to: &output)
        object.member("application", application, to: &output)
        object.member("unique_id", "sample-\(slug)-\(start)", to: &output)
        object.member("script_name", script, to: &output)
        object.member("file_name", "Sample \(file).fmp12", to: &output)
        object.member("host_name", "sample-\(host)", to: &output)
        object.member("start_time", time(start), to: &output)
        if let stop { object.member("stop_time", time(stop), to: &output) }
        if isCorrected { object.member("updated_in", "Accounting review", to: &output) }
        if stop != nil || articleCount > 0 {
            object.name("notes", to: &output)
            appendNotes(to: &output)
        }
        object.close(to: &output)
        output.append(0x0A)
    }

    private func appendNotes(to output: inout [UInt8]) {
        var notes = JSONArrayWriter(to: &output)
        if stop != nil {
            notes.element(to: &output)
            var note = JSONObjectWriter(to: &output)
            note.member("outcome", error == nil ? "ok" : "failed", to: &output)
            if let error {
                note.member("error", error, to: &output)
            } else {
                note.member("rows", UInt64(rows), to: &output)
            }
            note.close(to: &output)
        }
        var random = RandomSource(seed: UInt64(start))
        for _ in 0..<articleCount {
            notes.element(to: &output)
            let (article, count, bin) = (random.below(900_000), random.below(500), random.below(99))
            JSONWriter.append(
                "Article \(100_000 + article): \(count) in stock, in bin \(bin + 1)", to: &output)
        }
        notes.close(to: &output)
    }
}
