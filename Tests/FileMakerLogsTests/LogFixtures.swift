import FileMakerLogs
import JSON
import Records
import Testing
import Times

/// The files of a log folder, by name.
struct Logs {
    static let host: String = "fms1"
    /// 2026-11-23T00:00:00Z. Times of lines are seconds after it.
    static let origin: Int = CivilTime.day(2_026, 11, 23) * 86_400

    var contents: [String: [UInt8]] = [:]
    /// The UTC offset of the lines that are written from now on.
    var hoursAhead: Int = 0

    var files: [LogFile] {
        contents.keys.sorted().compactMap { LogFile(name: $0, bytes: contents[$0] ?? []) }
    }

    static func utc(_ seconds: Double) -> String {
        let time = Timestamp(
            microseconds: Int64(origin) * 1_000_000 + Int64((seconds * 1_000).rounded()) * 1_000)
        return RFC3339.text(time).dropLast(4) + "Z"
    }

    /// Formats a due time as in log lines with message id 126.
    static func due(_ seconds: Int) -> String {
        let time = CivilTime(
            Timestamp(microseconds: Int64(origin + seconds) * 1_000_000))
        let minute: String = (time.minute < 10 ? "0" : "") + "\(time.minute)"
        return "\(time.month)/\(time.day)/\(time.year) \((time.hour + 11) % 12 + 1):\(minute) "
            + (time.hour < 12 ? "AM" : "PM")
    }

    func stamp(_ seconds: Double) -> String {
        let local: String = Self.utc(seconds + Double(hoursAhead * 3_600))
        return "\(local.prefix(10)) \(local.dropFirst(11).dropLast()) +0\(hoursAhead)00"
    }

    mutating func append(_ text: String, to name: String = "Event.log") {
        contents[name, default: []] += text.utf8
    }

    mutating func line(_ time: Double, _ id: Int, _ text: String, in name: String = "Event.log") {
        append("\(stamp(time))\tInformation\t\(id)\t\(Self.host)\t\(text)\n", to: name)
    }

    mutating func error(_ time: Double, _ id: Int, _ text: String, level: String = "Error") {
        append("\(stamp(time))\t\(level)\t\(id)\t\(Self.host)\t\(text)\n")
    }

    mutating func schedule(_ time: Double, _ id: Int, _ name: String, _ text: String) {
        line(time, id, "Schedule \"\(name)\" \(text).")
    }

    mutating func start(_ time: Double, _ name: String, script: String? = nil, file: String? = nil)
    {
        schedule(time, 148, name, "running")
        if let file { open(time, name, file: file) }
        if let script { schedule(time, 689, name, "has started FileMaker script \"\(script)\"") }
    }

    mutating func complete(_ time: Double, _ name: String, due: String? = nil) {
        schedule(time, 150, name, "completed")
        if let due { schedule(time, 126, name, "scheduled for \(due)") }
    }

    mutating func open(_ time: Double, _ name: String, file: String, account: String = "robot") {
        let connecting: String = "opening a connection from \"FileMaker Script\" using \"Server\"."
        line(time, 638, "Client \"\(name)\" \(connecting)", in: "Access.log")
        let opening: String = "opening database \"\(file)\" as \"\(account)\"."
        line(time, 94, "Client \"\(name) (FileMaker Script)\" \(opening)", in: "Access.log")
    }

    mutating func close(_ time: Double, _ name: String) {
        line(
            time, 22, "Client \"\(name) (FileMaker Script)\" closing a connection.",
            in: "Access.log")
    }

    mutating func stepError(_ time: Double, _ name: String, _ code: String, at place: String) {
        append(
            "\(stamp(time))\t0\tSchedule \"\(name)\" scripting error (\(code)) at \"\(place)\".\n",
            to: "scriptEvent.log")
    }

    mutating func rotate(_ stem: String = "Event") {
        contents[stem + "-old.log"] = contents.removeValue(forKey: stem + ".log")
    }

    /// The runs of one whole read, in the order of their starts.
    func read(_ options: CollectOptions = CollectOptions()) throws -> (
        runs: [Row], report: ReadReport
    ) {
        var collector = LogCollector()
        var runs: [Row] = []
        let report: ReadReport = try collector.read(files, options: options) {
            runs.append(Row($0.json(options)))
        }
        return (runs.sorted { $0["start_time"] ?? "" < $1["start_time"] ?? "" }, report)
    }
}

/// An event as it is posted.
struct Row: Hashable, CustomStringConvertible {
    let bytes: [UInt8]

    init(_ bytes: [UInt8]) { self.bytes = bytes }

    var description: String { String(decoding: bytes, as: UTF8.self) }

    /// What does not depend on when the logs were read.
    var result: [String?] {
        ["unique_id", "stop_time", "outcome", "ending", "next_due"].map { self[$0] }
    }

    /// A parameter or a member of the note: a string's text, or another value as JSON.
    subscript(name: StaticString) -> String? {
        var document = JSONDocument()
        guard (try? document.parse(bytes.span)) != nil,
            let notes = document.member("notes", of: 0, in: bytes.span),
            let note = document.firstChild(of: notes),
            let node = document.member(name, of: 0, in: bytes.span)
                ?? document.member(name, of: note, in: bytes.span)
        else { return nil }
        return document.string(node, from: bytes.span)
            ?? String(decoding: bytes[document[node].range], as: UTF8.self)
    }
}

/// A collector and a cluster that follows the rules for repeated posts.
struct Recording {
    var options: CollectOptions = .init()
    var recentLimit: Int = CollectLimits.recentEntries
    /// The state file; nil for none.
    var saved: [UInt8]?
    /// The recorded revisions by unique_id.
    var revisions: [String: [Row]] = [:]
    private(set) var postCount: Int = 0

    var revisionCount: Int { revisions.values.reduce(0) { $0 + $1.count } }

    var newest: [Row] {
        revisions.values.compactMap(\.last).map { (($0["start_time"] ?? "") + $0.description, $0) }
            .sorted { $0.0 < $1.0 }.map(\.1)
    }

    @discardableResult
    mutating func read(_ logs: Logs) throws -> ReadReport {
        let new = LogCollector(recentLimit: recentLimit)
        var state = CollectorState(collector: new)
        if let saved { state = try #require(CollectorState(decoding: saved, into: new)) }
        let (previous, options): (SentRuns, CollectOptions) = (state.sent, options)
        var sent = SentRuns()
        let report: ReadReport = try state.collector.read(logs.files, options: options) { event in
            guard let post = sent.post(for: event, after: previous, options) else { return }
            try record(post, in: &sent)
        }
        state.sent = sent
        saved = state.encoded()
        return report
    }

    private mutating func record(_ post: RunPost, in sent: inout SentRuns) throws {
        postCount += 1
        let suffix: Int = ",\"expected_revision\":\(post.expectedRevision)}".utf8.count
        let row = Row(post.line.dropLast(suffix) + "}".utf8)
        let known: [Row] = revisions[post.id] ?? []
        if post.expectedRevision == known.count, known.last != row {
            revisions[post.id] = known + [row]
            return sent.settle(post, revision: known.count + 1)
        }
        if let index = known.lastIndex(of: row) { return sent.settle(post, revision: index + 1) }
        let current: Row = try #require(known.last)
        let merged = try #require(post.merged(with: current.bytes, revision: known.count, options))
        guard merged.isNew else { return sent.settle(merged.post, revision: known.count) }
        try record(merged.post, in: &sent)
    }
}

extension ZoneRules {
    /// A zone without history, from a rule as in `TZ`.
    static func of(_ rule: String, secondsAhead: Int32) throws -> ZoneRules {
        let counts: [UInt8] = [0, 0, 0, 0, 1, 4].flatMap { [0, 0, 0, $0] }
        let offset: [UInt8] = [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: secondsAhead >> $0) }
        let header: [UInt8] = Array("TZif2".utf8) + [UInt8](repeating: 0, count: 15) + counts
        let block: [UInt8] = header + offset + [0, 0] + Array("STD\0".utf8)
        let file: [UInt8] = block + block + Array("\n\(rule)\n".utf8)
        return try ZoneFile.rules(file.span)
    }
}
