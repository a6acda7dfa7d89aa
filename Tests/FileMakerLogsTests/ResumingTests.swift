import Bytes
import FileMakerLogs
import Sampling
import Testing

extension Logs {
    /// Interleaved runs of a few schedules and sessions, with every kind of end.
    static func random(_ random: inout RandomSource, steps: Int) -> Logs {
        var logs = Logs()
        var (time, open, sessions): (Double, Set<Int>, [String]) = (0, [], [])
        for step in 0..<steps {
            time += [0.001, 3, 100, 1_000][random.below(4)]
            let index: Int = random.below(5)
            let name: String = "Schedule \(index)"
            let due: String = Logs.due((Int(time) / 60 + 2 + random.below(90)) * 60)
            switch random.below(20) {
            case 0:
                logs.line(time, 486, "Database Server started.")
                (open, sessions) = ([], [])
            case 1: logs.schedule(time, 675, name, "disabled by \"ops\"")
            case 2: logs.schedule(time, 126, name, "scheduled for \(due)")
            case 3, 4:
                sessions.append("Report - robot \(step)")
                logs.open(time, "Report - robot \(step)", file: "Reports")
            case 5...7 where !sessions.isEmpty:
                logs.stepError(time, sessions[0], "101", at: "Reports : Report : 2 : Go")
                logs.close(time, sessions.removeFirst())
            case 8...11 where open.contains(index):
                logs.stepError(time, name, "\(random.below(3))", at: "File \(index) : S : 1 : Go")
            case _ where open.remove(index) != nil: logs.complete(time, name, due: due)
            case 12:
                logs.start(time, name)
                logs.schedule(time, 732, name, "aborted; invalid account name or password")
                time += 3
            default:
                // The first schedule is a backup, and the last one never shows its file.
                open.insert(index)
                time += 3
                logs.start(
                    time, name, script: index > 0 ? "Script \(index)" : nil,
                    file: (1...3).contains(index) ? "File \(index)" : nil)
            }
        }
        return logs
    }

    /// Each log up to a random byte. Some of them have been rotated at the start of a line.
    func cut(_ random: inout RandomSource, rotations: [String: Int]) -> Logs {
        var part = Logs()
        for (name, bytes) in contents.sorted(by: { $0.key < $1.key }) {
            part.contents[name] = Array(bytes[..<random.below(bytes.count + 1)])
        }
        return part.rotated(at: rotations)
    }

    func rotated(at offsets: [String: Int]) -> Logs {
        var logs: Logs = self
        for (name, bytes) in contents {
            guard let offset = offsets[name], offset <= bytes.count else { continue }
            logs.contents[name.dropLast(4) + "-old.log"] = Array(bytes[..<offset])
            logs.contents[name] = Array(bytes[offset...])
        }
        return logs
    }

    func randomRotations(_ random: inout RandomSource) -> [String: Int] {
        var offsets: [String: Int] = [:]
        for (name, bytes) in contents.sorted(by: { $0.key < $1.key }) {
            let from: Int = random.below(bytes.count)
            offsets[name] = bytes[from...].firstIndex(of: 0x0A).map { $0 + 1 }
        }
        return offsets
    }
}

@Suite struct ResumingTests {
    private static let seeds: Range<UInt64> = 0..<UInt64(sampleSize(300))

    private func wholeRead(_ logs: Logs) throws -> [Row] {
        var recording = Recording()
        try recording.read(logs)
        return recording.newest
    }

    @Test(arguments: seeds)
    func `cuts, rotations and lost states end in the runs of one whole read`(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        var logs = Logs.random(&random, steps: 120)
        // This line shows that Access.log has no end for the sessions before a restart.
        logs.close(1e6, "Last")
        let rotations: [String: Int] = logs.randomRotations(&random)
        var recording = Recording(recentLimit: [1, 10, 2_000][random.below(3)])
        for _ in 0..<6 {
            let before: [UInt8]? = recording.saved
            try recording.read(logs.cut(&random, rotations: rotations))
            if random.below(4) == 0 { recording.saved = random.below(2) == 0 ? before : nil }
        }
        try recording.read(logs.rotated(at: rotations))
        let whole = try wholeRead(logs)
        #expect(recording.newest.map(\.result) == whole.map(\.result))
        if recording.recentLimit == 2_000 {
            let details = [recording.newest, whole].map { $0.map { [$0["steps"], $0["account"]] } }
            #expect(details[0] == details[1])
        }
        let posts: Int = recording.postCount
        try recording.read(logs.rotated(at: rotations))
        #expect(recording.postCount == posts)
    }

    @Test(arguments: seeds)
    func `fewer lines never replace a whole read`(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let logs: Logs = Logs.random(&random, steps: 120)
        var recording = Recording()
        try recording.read(logs)
        let whole: [String: [Row]] = recording.revisions
        for _ in 0..<4 {
            var part: Logs = logs.cut(&random, rotations: logs.randomRotations(&random))
            for name in part.contents.keys.sorted() where random.below(3) == 0 {
                part.contents[name] = nil
            }
            recording.saved = nil
            try recording.read(part)
        }
        #expect(recording.revisions.values.filter { $0.count > 1 } == [])
        #expect(recording.revisions.count == whole.count)
    }

    @Test(arguments: seeds)
    func `a damaged state is refused, or at least harmless`(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let logs: Logs = Logs.random(&random, steps: 40)
        var recording = Recording(recentLimit: 10)
        try recording.read(logs.cut(&random, rotations: [:]))
        let saved: [UInt8] = try #require(recording.saved)
        #expect(CollectorState(decoding: saved)?.encoded() == saved)
        for _ in 0..<10 {
            var bytes: [UInt8] = saved
            bytes[random.below(bytes.count - 4)] ^= 1 << random.below(8)
            #expect(CollectorState(decoding: bytes) == nil)
            #expect(CollectorState(decoding: Array(saved[..<random.below(saved.count)])) == nil)
            let checksum: UInt32 = CRC32C.checksum(bytes.span.extracting(0..<(bytes.count - 4)))
            bytes.put(littleEndian: checksum, at: bytes.count - 4)
            var state: CollectorState? = CollectorState(decoding: bytes)
            _ = try state?.collector.read(logs.files, options: CollectOptions()) {
                #expect(Row($0.json(CollectOptions()))["unique_id"] != nil)
            }
        }
    }

    @Test(arguments: [1, 2_000])
    func `an open run outlives the file of its start, also when another log comes late`(
        recentLimit: Int
    ) throws {
        var (logs, recording): (Logs, Recording) = (Logs(), Recording(recentLimit: recentLimit))
        logs.start(0, "Long", script: "S", file: "F")
        for time in [100.0, 200, 300] {
            try recording.read(logs)
            logs.rotate()
            logs.start(time, "Short")
            logs.complete(time + 1, "Short")
        }
        logs.stepError(50, "Unknown", "3", at: "F : S : 1 : Go")
        try recording.read(logs)
        logs.complete(400, "Long")
        #expect(try recording.read(logs).lines.gaps == [])
        #expect(recording.newest.map { $0["outcome"] } == ["ok", "ok", "ok", "ok"])
        #expect(recording.newest.first?["file_name"] == "F")
    }

    @Test func `two rotations between reads are reported, and pair no start with a later end`()
        throws
    {
        var (logs, recording): (Logs, Recording) = (Logs(), Recording())
        logs.start(0, "A")
        try recording.read(logs)
        logs.complete(1, "A")
        logs.start(100, "A")
        logs.rotate()
        logs.complete(101, "A")
        logs.rotate()
        let report: ReadReport = try recording.read(logs)
        #expect(report.lines.gaps.count == 1 && report.unmatched.endsWithoutStart == 1)
        #expect(recording.newest.map { $0["ending"] } == ["lost"])
    }

    @Test(arguments: [["Event.log", "Event-old.log"], ["Event-old.log", "Event.log"]])
    func `a rotated folder may be copied file by file`(order: [String]) throws {
        var (server, recording): (Logs, Recording) = (Logs(), Recording(recentLimit: 4))
        server.start(0, "A")
        var copy: Logs = server
        try recording.read(copy)
        server.complete(100, "A")
        server.start(200, "B")
        server.line(300, 226, "This log file reached maximum size.")
        server.rotate()
        server.line(300, 228, "The previous log file reached maximum size.")
        server.complete(400, "B")
        for name in order {
            copy.contents[name] = server.contents[name]
            try recording.read(copy)
        }
        #expect(recording.newest == (try wholeRead(server)))
    }

    @Test func `a copy in progress, and late lines, send no earlier run again`() throws {
        var random = RandomSource(seed: 1)
        var logs: Logs = Logs.random(&random, steps: 200)
        logs.start(1e6, "Late", script: "S")
        for time in 1...20 { logs.schedule(1e6 + Double(time), 690, "Late", "is over its limit") }
        var recording = Recording(recentLimit: 5)
        try recording.read(logs)
        let posts: Int = recording.postCount
        let bytes: [UInt8] = logs.contents["Event.log"] ?? []
        for padding in [0, bytes.count - 2_000] {
            logs.contents["Event.log"] = bytes[..<2_000] + [UInt8](repeating: 0, count: padding)
            #expect(try recording.read(logs).lines.shorterFiles == ["Event.log"])
        }
        logs.contents["Event.log"] = bytes
        logs.open(1e6, "Late", file: "F")
        try recording.read(logs)
        #expect(recording.postCount == posts + 1)
        #expect(recording.newest.last?["file_name"] == "F")
    }
}
