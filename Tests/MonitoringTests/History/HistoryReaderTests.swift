import Bytes
import Monitoring
import PeerWire
import Records
import Testing

struct HistoryReaderTests {
    private static let hour: Int64 = 3_600_000_000
    private static let day: Int64 = 24 * hour
    /// 2026-09-21T14:13:20Z
    private static let now: Int64 = 1_790_000_000_000_000

    private static func reader(before: Sequence? = nil, _ limits: HistoryLimits = HistoryLimits())
        -> HistoryReader
    {
        HistoryReader(now: Timestamp(microseconds: now), before: before, limits: limits)
    }

    private static func regular(
        _ script: String, count: Int, every gap: Int64, last: Int64 = now
    ) -> [ListedLog.Run] {
        (0..<count).reversed().map { ListedLog.Run(script: script, start: last - Int64($0) * gap) }
    }

    /// The sequences of each script and host.
    private static func sequences(_ reader: HistoryReader) -> [String: [Int]] {
        var found: [String: [Int]] = [:]
        for history in reader.histories {
            for host in history.hosts {
                let name = String(
                    decoding: history.key.scriptName + host.hostName, as: UTF8.self)
                found[name] = host.runs.map { Int($0.sequence.value) }
            }
        }
        return found
    }

    private static func expected(_ runs: [ListedLog.Run]) -> [String: [Int]] {
        let plausible: Range<Int64> = 365 * day..<now + 26 * hour
        let indexes: [Int] = runs.indices.filter { plausible.contains(runs[$0].start) }
            .sorted { (runs[$0].start, $0) < (runs[$1].start, $1) }
        let groups: [String: [Int]] = Dictionary(grouping: indexes) {
            runs[$0].script + runs[$0].host
        }
        return groups.mapValues { (all: [Int]) -> [Int] in
            var later = runs[all[all.count - 1]].start
            var age = min(now - later, 0)
            let recent = all.reversed().prefix {
                age += min(later - runs[$0].start, 7 * day)
                later = runs[$0].start
                return age <= 36 * day
            }
            return Array(all.suffix(max(recent.count, 40)))
        }
    }

    @Test(arguments: UInt64(0)..<8)
    func `every host gets the runs of its window, however rare, old or misdated they are`(
        seed: UInt64
    ) {
        var random = RandomSource(seed: seed)
        let gaps: [Int64] = [0, Self.hour, Self.day, 7 * Self.day, 30 * Self.day]
        var runs: [ListedLog.Run] = []
        for _ in 0..<14 {
            let age: Int = [0, 0, 20, 37, 900][random.below(5)]
            var part: [ListedLog.Run] = Self.regular(
                "s\(random.below(9))", count: [1, 39, 41, 300][random.below(4)],
                every: gaps[random.below(gaps.count)], last: Self.now - Int64(age) * Self.day)
            let misdated: [Int64] = [
                -62_135_596_800_000_000, 0, 253_402_300_799_000_000, .min, .max,
            ]
            for start in misdated where random.below(3) == 0 {
                part.append(.init(script: part[0].script, start: start))
            }
            let host: String = "h\(random.below(2))"
            for index in part.indices { part[index].host = host }
            runs += part
        }
        for _ in 0..<200 { runs.swapAt(random.below(runs.count), random.below(runs.count)) }
        var log = ListedLog(runs)
        let whole: HistoryReader = log.finish(Self.reader())
        #expect(whole.isComplete && Self.sequences(whole) == Self.expected(runs))
        let half: Int = runs.count / 2
        let earlier: HistoryReader = log.finish(Self.reader(before: Sequence(UInt64(half))))
        #expect(Self.sequences(earlier) == Self.expected(Array(runs[..<half])))
    }

    @Test func `a burst long ago is found behind a few recent runs`() {
        let runs: [ListedLog.Run] =
            Self.regular("s", count: 200, every: 1_000 * Self.hour, last: Self.now - 400 * Self.day)
            + Self.regular("s", count: 30, every: Self.hour)
        var log = ListedLog(runs)
        #expect(Self.sequences(log.finish(Self.reader())) == ["sh": Array(190..<230)])
    }

    @Test func `years of history are not sent`() {
        var log = ListedLog(
            Self.regular("daily", count: 2_000, every: Self.day)
                + Self.regular(
                    "dead", count: 2_000, every: Self.day, last: Self.now - 99 * Self.day))
        let reader: HistoryReader = log.finish(Self.reader())
        #expect(Self.sequences(reader).values.map(\.count) == [40, 40])
        #expect(log.listedCount < 160)
    }

    @Test func `only last runs that announce a due time are read`() {
        var runs: [ListedLog.Run] = (0..<30).flatMap { Self.regular("s\($0)", count: 2, every: 9) }
        runs[0].notes = "[{\"next_due\":\"2027-01-01T00:00:00Z\"}]"
        runs[3].notes = "[{\"next_due\":\"2027-01-02T01:00:00+01:00\"}]"
        runs[5].notes = "[{\"next_due\":\"2026-01-01T00:00:00Z\"}]"
        var log = ListedLog(runs)
        let histories: [ScriptHistory] = log.finish(Self.reader()).histories
        let due: [String] = histories.compactMap { $0.hosts[0].nextDue }.map { RFC3339.text($0) }
        #expect(due == ["2027-01-01T00:00:00.000000Z", "2027-01-02T00:00:00.000000Z"])
        #expect(log.recordCount == 3)
    }

    @Test func `limits keep the newest runs and series, and say so`() {
        let runs: [ListedLog.Run] =
            Self.regular("long", count: 700, every: 1) + Self.regular("short", count: 50, every: 1)
        var log = ListedLog(runs)
        var limits: [HistoryLimits] = Array(repeating: HistoryLimits(), count: 3)
        (limits[0].seriesRuns, limits[1].runs, limits[2].series) = (100, 400, 1)
        let readers: [HistoryReader] = limits.map { log.finish(Self.reader($0)) }
        let found: [[String: [Int]]] = readers.map(Self.sequences)
        #expect(readers.allSatisfy { !$0.isComplete })
        #expect(found.allSatisfy { $0["shorth"] == Array(700..<750) })
        #expect(found[0]["longh"] == Array(600..<700) && found[2]["longh"] == nil)
        let kept: [Int] = found[1]["longh"] ?? []
        #expect((300...350).contains(kept.count) && kept == Array(700 - kept.count..<700))
    }

    @Test func `a stopped reader has the newest runs, and a malformed slice is a failure`() {
        var log = ListedLog(Self.regular("s", count: 600, every: 1))
        var reader: HistoryReader = Self.reader()
        var slice: Slice = log.slice(for: reader.question(EventFilter()))
        reader.take(slice, end: log.end)
        var misled: HistoryReader = reader
        reader.stop()
        #expect(reader.isOver && !reader.isComplete)
        #expect(Self.sequences(reader) == ["sh": Array(100..<600)])
        slice.rows.removeLast()
        misled.take(slice, end: log.end)
        #expect(misled.isOver && misled.failure != nil && misled.histories.isEmpty)
    }

    @Test func `a lookup reads many records in parts, and none after the end of the log`() {
        var log = ListedLog(Self.regular("s", count: 1_300, every: 1))
        log.sliceLength = 700
        let wanted: [Sequence] = (UInt64(0)..<3_000).map { Sequence($0) }
        var lookup = RunLookup(wanted + [Sequence(5), .greatest, Sequence(.max)])
        while !lookup.isOver { lookup.take(log.slice(for: lookup.question(reach: .all))) }
        #expect(wanted.compactMap { lookup[$0]?.run.start } == log.runs.map(\.start))
        #expect(lookup.failure == nil && log.recordCount == 1_300)
    }
}
