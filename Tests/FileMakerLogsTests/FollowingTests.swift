import Bytes
import FileMakerLogs
import Sampling
import Testing

/// A server whose schedules show their names late, and a collector that follows its rotating logs.
private struct FollowedServer {
    static let schedules: Int = 6
    private static let period: Int = 3_600

    /// All lines, without rotation.
    private(set) var whole: Logs = .init()
    private(set) var recording: Recording
    /// The sum of all reads.
    private(set) var report: ReadReport = .init()
    private var folder: Logs = .init()
    private var copiedBytes: [String: Int] = [:]
    private var random: RandomSource
    /// The round from which Access.log is on.
    private let accessRound: Int

    init(seed: UInt64, accessRound: Int) {
        random = RandomSource(seed: seed)
        recording = Recording(recentLimit: [1, 10, 2_000][random.below(3)])
        self.accessRound = accessRound
    }

    /// Runs most schedules once. The first two share a script, and the last one is a backup.
    mutating func run(round: Int) throws {
        for index in 0..<Self.schedules where round == 0 && index < 2 || random.below(4) > 0 {
            let (name, start) = ("Schedule \(index)", round * Self.period + index * 120)
            let (time, isBackup) = (Double(start), index == Self.schedules - 1)
            if index >= 2, random.below(round + 2) == 0 {
                whole.start(time, name)
                whole.schedule(time + 1, 732, name, "aborted; invalid account name or password")
            } else {
                whole.start(
                    time, name, script: isBackup ? nil : "Script \(max(index, 1))",
                    file: isBackup || round < accessRound ? nil : "Orders")
                try mayRead()
                if index >= 2, !isBackup, random.below(3) == 0 {
                    whole.stepError(time + 20, name, "401", at: "File \(round) : S : 1 : Find")
                }
                switch random.below(8) {
                case 0: whole.error(time + 30, 646, "Schedule \"\(name)\" aborted; no room.")
                case 1: whole.line(time + 30, 486, "Database Server started.")
                default: whole.complete(time + 30, name)
                }
            }
            try mayRead()
            for edit in 0...random.below(2) {
                let due = Logs.due(start + (1 + random.below(3)) * Self.period)
                whole.schedule(time + 40 + Double(edit), 126, name, "scheduled for \(due)")
            }
            if random.below(8) == 0 { whole.error(time + 60, 627, "Unable to open a database.") }
            try mayRead()
        }
    }

    /// Reads the new lines. A run that its schedule has followed with another is not posted again.
    mutating func read() throws {
        for (name, bytes) in whole.contents {
            folder.contents[name, default: []] += bytes[(copiedBytes[name] ?? 0)...]
            copiedBytes[name] = bytes.count
        }
        let past = Dictionary(grouping: recording.newest) { $0["schedule"] }.values
            .flatMap { $0.dropLast() }
        report.add(try recording.read(folder))
        #expect(Set(past).subtracting(recording.newest) == [])
    }

    private mutating func mayRead() throws {
        guard random.below(6) == 0 else { return }
        try read()
        for stem in ["Event", "Access", "scriptEvent"]
        where random.below(2) == 0 && folder.contents[stem + ".log"] != nil {
            folder.rotate(stem)
        }
    }
}

@Suite struct FollowingTests {
    @Test(arguments: 0..<UInt64(sampleSize(200)), [0, 6, Int.max])
    func `each schedule is one job, with the runs, outcomes and due times of a whole read`(
        seed: UInt64, accessRound: Int
    ) throws {
        var server = FollowedServer(seed: seed, accessRound: accessRound)
        for round in 0..<10 { try server.run(round: round) }
        try server.read()
        let (runs, report) = try server.whole.read()
        let recorded = server.recording.newest
        #expect(recorded.map(\.result) == runs.map(\.result))
        let jobs = Set(recorded.map { [$0["schedule"], $0["script_name"], $0["file_name"]] })
        #expect(jobs.count == FollowedServer.schedules, "\(jobs)")
        #expect(server.report.lines.lines == report.lines.lines)
        #expect(server.report.unmatched.serverErrors == report.unmatched.serverErrors)
    }

    @Test(arguments: [1, 2_000])
    func `a missing name goes into the note, and another name begins another job`(recentLimit: Int)
        throws
    {
        var (logs, recording) = (Logs(), Recording(recentLimit: recentLimit))
        let names = [(nil, nil), ("Pay", "Staff"), ("Pay 2", "Staff"), ("Pay 2", "Wages")]
        for (index, (script, file)) in names.enumerated() {
            logs.start(Double(index * 100), "Payroll", script: script, file: file)
            logs.complete(Double(index * 100 + 1), "Payroll")
            try recording.read(logs)
        }
        let standard = CollectOptions.standardFile
        #expect(
            recording.newest.map { [$0["script_name"], $0["file_name"], $0["script"], $0["file"]] }
                == [
                    ["Payroll", standard, nil, nil], ["Payroll", standard, "Pay", "Staff"],
                    ["Pay 2", standard, nil, "Staff"], ["Pay 2", "Wages", nil, nil],
                ])
        #expect(recording.revisionCount == names.count)
        recording.saved = nil
        try recording.read(logs)
        #expect(recording.newest == (try logs.read().runs))
    }

    @Test func `a run that waits for its names does not fix them`() throws {
        var (logs, recording) = (Logs(), Recording(recentLimit: 1))
        logs.schedule(0, 126, "New", "scheduled for \(Logs.due(60))")
        logs.close(1, "Other")
        try recording.read(logs)
        logs.start(60, "New")
        try recording.read(logs)
        logs.schedule(60.1, 689, "New", "has started FileMaker script \"Import\"")
        try recording.read(logs)
        logs.open(60.05, "New", file: "Orders")
        try recording.read(logs)
        #expect(recording.newest == (try logs.read().runs))
    }

    @Test(arguments: [1, 2_000])
    func `an old file that comes late adds its runs, and ends no newer one`(recentLimit: Int) throws
    {
        var (logs, recording) = (Logs(), Recording(recentLimit: recentLimit))
        logs.start(0, "A", script: "S")
        logs.line(5, 486, "Database Server started.")
        logs.start(100, "A", script: "S")
        logs.schedule(101, 152, "A", "aborted; aborted by user")
        logs.start(200, "Rare", script: "R")
        logs.complete(201, "Rare", due: Logs.due(7_200))
        logs.error(250, 627, "Unable to open the backup.")
        logs.rotate()
        logs.schedule(300, 126, "Rare", "scheduled for \(Logs.due(7_200))")
        logs.start(400, "A", script: "S")
        logs.start(410, "Backup")
        logs.open(420, "P - robot 1", file: "F")
        logs.schedule(430, 690, "A", "is over its limit")
        var copy = logs
        copy.contents["Event-old.log"] = nil
        try recording.read(copy)
        try recording.read(logs)
        #expect(recording.newest.map(\.result) == (try logs.read().runs.map(\.result)))
        logs.complete(500, "A")
        #expect(try recording.read(logs).lines.lines == 1)
    }

    @Test func `a file that was rewritten is read from its first new line`() throws {
        var (logs, recording) = (Logs(), Recording(recentLimit: 1))
        logs.start(0, "A", script: "S")
        logs.complete(1, "A")
        try recording.read(logs)
        logs.schedule(1, 126, "A", "scheduled for \(Logs.due(60))")
        logs.start(60, "A", script: "S")
        logs.contents = logs.contents.mapValues { $0.flatMap { $0 == 0x0A ? [0x0D, $0] : [$0] } }
        #expect(try recording.read(logs).lines.lines == 3)
        #expect(try recording.read(logs).lines.lines == 0)
        #expect(recording.newest == (try logs.read().runs))
    }

    @Test func `a log that begins again with an earlier time is followed`() throws {
        var (logs, recording) = (Logs(), Recording(recentLimit: 1))
        for time in [1_000.0, 100] {
            logs.contents = [:]
            logs.start(time, "A", script: "S")
            try recording.read(logs)
            logs.complete(time + 1, "A", due: Logs.due(3_600))
            try recording.read(logs)
        }
        #expect(recording.newest.map { $0["next_due"] } == [Logs.utc(3_600), Logs.utc(3_600)])
    }
}
