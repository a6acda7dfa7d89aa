import Bytes
import Records

@testable import FileMakerLogs

// Also built into `tools/fuzz`, as its targets `logs` and `state`.

/// Reads any bytes as what a server writes to its logs, or as a collector's state. Traps if an
/// invariant fails.
///
/// The first byte of each line says what happens:
/// - `E`, `A`, `S`: Event.log, Access.log or scriptEvent.log gets a line. The next byte chooses the
///   delay since the previous line, and the rest follows the time and the level
/// - `e`, `a`, `s`: that log gets the rest as it is
/// - `R`: the log of the next byte is rotated
enum LogTrial {
    private struct Folder {
        var files: [String: [UInt8]] = [:]
        /// Whether times never go back, and no file was lost.
        var isOrdered: Bool = true
        private var time: Int64 = 1_792_886_400_000

        var logs: [LogFile] {
            files.keys.sorted().compactMap { LogFile(name: $0, bytes: files[$0] ?? []) }
        }

        mutating func apply(_ line: ArraySlice<UInt8>) {
            guard let first = line.first, let second = line.dropFirst().first else { return }
            if first == UInt8(ascii: "R"), let stem = stems[second] {
                isOrdered = isOrdered && files[stem + "-old.log"] == nil
                files[stem + "-old.log"] = files.removeValue(forKey: stem + ".log")
                // Files are told apart by their first times. No server fills one in a millisecond.
                time += 1
            } else if let stem = stems[first] {
                time += delays[Int(second) % delays.count]
                let level: String = stem == "scriptEvent" ? "" : "Information\t"
                files[stem + ".log", default: []] +=
                    stamp + Array(" +0000\t\(level)".utf8) + line.dropFirst(2) + [0x0A]
            } else if let stem = stems[first ^ 0x20] {
                isOrdered = false
                files[stem + ".log", default: []] += line.dropFirst() + [0x0A]
            }
        }

        private var stamp: [UInt8] {
            let text: String = RFC3339.text(Timestamp(microseconds: time * 1_000))
            return text.utf8.prefix(23).map { $0 == UInt8(ascii: "T") ? 0x20 : $0 }
        }
    }

    private static let stems: [UInt8: String] = [
        0x45: "Event", 0x41: "Access", 0x53: "scriptEvent",
    ]
    /// In milliseconds, for the digits 0 to 7.
    private static let delays: [Int64] = [0, 1, 50, 1_500, 5_000, 60_000, 3_600_000, 86_400_000]
    /// Every byte is a character in this encoding.
    private static let options: CollectOptions = {
        var options = CollectOptions()
        options.encoding = TextEncoding(named: "iso-8859-1")
        return options
    }()
    /// So few that short inputs settle entries.
    private static let recentLimit: Int = 4

    /// A collector that stops and resumes anywhere finds the runs of one whole read, and unless a name
    /// came late, also their content. Returns their number.
    @discardableResult
    static func logs(_ input: [UInt8], _ random: inout RandomSource) -> Int {
        var folder = Folder()
        var collector = LogCollector(recentLimit: recentLimit)
        var resumed: [String: RunEvent] = [:]
        var names: [RunKey: Set<ScheduleNames>] = [:]
        let lines: [ArraySlice<UInt8>] = input.split(separator: 0x0A)
        for (index, line) in lines.enumerated() {
            folder.apply(line)
            guard index == lines.count - 1 || random.below(lines.count) < 2 else { continue }
            var restored: LogCollector = restore(collector)
            let events: [RunEvent] = read(folder, with: &collector)
            precondition(
                read(folder, with: &restored).map(text) == events.map(text),
                "the state gives other runs than the collector that saved it")
            for event in events { resumed[event.uniqueID] = event }
            var fresh = LogCollector()
            _ = read(folder, with: &fresh)
            for schedule in fresh.settled.schedules.all {
                names[schedule.key, default: []].insert(schedule.firstNames)
            }
        }
        var fresh = LogCollector()
        let whole: [RunEvent] = read(folder, with: &fresh)
        guard folder.isOrdered else { return whole.count }
        precondition(whole.allSatisfy { resumed[$0.uniqueID] != nil }, "a run is missing")
        // A script that logs errors after a crash has kept it from starting has no one right reading.
        // If its end is logged too, all that remains is a file name from an error that no run has.
        let isContradictory: Bool = whole.contains { event in
            guard !event.run.hasScript, event.otherFile != nil else { return false }
            return event.run.messageID == MessageID.engineCrashed
                || !whole.contains {
                    $0.key == event.key && ($0.run.isOpen || !$0.run.steps.isEmpty)
                }
        }
        guard !isContradictory, names.values.allSatisfy({ $0.count == 1 }) else {
            return whole.count
        }
        for event in whole {
            let expected: String = comparable(event, among: whole)
            let other: String =
                resumed[event.uniqueID].map { comparable($0, among: whole) } ?? "missing"
            precondition(other == expected, "\(expected) is \(other) after resuming")
        }
        return whole.count
    }

    /// Only a whole read shares a schedule's due time with runs before its first one, which also
    /// changes their `due_changed_at`. Monitors read the last run's `next_due`, so that must agree.
    private static func comparable(_ event: RunEvent, among runs: [RunEvent]) -> String {
        func script(of run: RunEvent) -> [String] {
            [run.host, run.scriptName, run.fileName(options)]
        }
        let isLast: Bool = !runs.contains {
            $0.run.start > event.run.start
                && ($0.key == event.key || script(of: $0) == script(of: event))
        }
        var event: RunEvent = event
        event.due = NextDue(time: isLast ? event.due.time : nil, disabledBy: event.due.disabledBy)
        return text(event)
    }

    /// The state after `input`, without its checksum.
    static func state(after input: [UInt8]) -> [UInt8] {
        var folder = Folder()
        for line in input.split(separator: 0x0A) { folder.apply(line) }
        var collector = LogCollector(recentLimit: recentLimit)
        _ = read(folder, with: &collector)
        return CollectorState(collector: collector).encoded().dropLast(4)
    }

    /// Any state with a valid checksum is refused, or can be used. Returns whether it was read.
    @discardableResult
    static func state(_ input: [UInt8]) -> Bool {
        var bytes: [UInt8] = input
        bytes.append(littleEndian: CRC32C.checksum(input.span))
        guard var collector: LogCollector = CollectorState(decoding: bytes)?.collector else {
            return false
        }
        var folder = Folder()
        for line in [
            "E7150\th\tSchedule \"a\" completed.", "E1148\th\tSchedule \"a\" running.",
            "E1126\th\tSchedule \"a\" scheduled for 10/27/2026 01:00 AM.", "E3486\th\t",
        ] {
            _ = try? collector.read(folder.logs, options: options) { _ = $0.json(options) }
            folder.apply(ArraySlice(line.utf8))
        }
        _ = try? collector.read(folder.logs, options: options) { _ = $0.json(options) }
        return true
    }

    private static func restore(_ collector: LogCollector) -> LogCollector {
        let saved: [UInt8] = CollectorState(collector: collector).encoded()
        let state: CollectorState? = CollectorState(
            decoding: saved, into: LogCollector(recentLimit: recentLimit))
        guard let state, state.encoded() == saved else {
            preconditionFailure("the state is not read as it was written")
        }
        return state.collector
    }

    private static func read(_ folder: Folder, with collector: inout LogCollector) -> [RunEvent] {
        var events: [RunEvent] = []
        do {
            _ = try collector.read(folder.logs, options: options) { events.append($0) }
        } catch let error as UndecodableLog {
            precondition(!folder.isOrdered && events.isEmpty, error.problem)
        } catch {
            preconditionFailure("files that do not change cannot be read: \(error)")
        }
        for event in events { check(event) }
        return events
    }

    /// A gateway would take the event, and a merge with its own recording changes nothing.
    private static func check(_ event: RunEvent) {
        let json: [UInt8] = event.json(options)
        precondition((1...Limits.shortStringBytes).contains(event.host.utf8.count), text(event))
        for name in [event.scriptName, event.fileName(options)] {
            precondition((1...Limits.longStringBytes).contains(name.utf8.count), text(event))
        }
        precondition(json.count <= Limits.notesBytes && !json.contains(0x0A), text(event))
        guard let stored = RunEvent(stored: json) else {
            preconditionFailure("\(text(event)) is not read back")
        }
        let merged: String = text(event.merged(with: stored, options))
        precondition(merged == text(event), "\(text(event)) merges to \(merged)")
    }

    private static func text(_ event: RunEvent) -> String {
        String(decoding: event.json(options), as: UTF8.self)
    }
}
