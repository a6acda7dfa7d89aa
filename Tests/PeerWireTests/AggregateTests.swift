import Bytes
import Records
import Testing
import Times

@testable import PeerWire

/// Aggregates against sums over lists of runs.
@Suite struct AggregateTests {
    private typealias Event = (run: CountedRun, values: [String])

    /// The figures that a response gives for one group.
    private struct Figures: Equatable {
        var numbers: [UInt128]
        var starts: ClosedRange<Timestamp>?
        var percentiles: [UInt64?]

        init(_ table: SumTable, _ group: Int) {
            let sum: RunSum = table[group]
            numbers = [sum.count, sum.running, sum.failed].map { UInt128($0) }
            numbers += [sum.microseconds, UInt128(sum.longest), UInt128(sum.longestAt.value)]
            starts = sum.starts
            percentiles = [50, 95].map { table.percentile($0, of: group) }
        }
    }

    private static func grouping(_ seed: UInt64) -> Grouping {
        var grouping = Grouping()
        grouping.attributes = Array([.hostName, .scriptName].prefix(Int(seed % 3)))
        if seed % 4 > 0, let zone = TimeZones.utc["UTC"] {
            grouping.buckets = TimeBuckets(seed % 4 == 1 ? .hour : .month, in: zone)
            grouping.hasCells = seed % 4 != 2
        }
        return grouping
    }

    private static func events(_ count: Int, _ random: inout RandomSource) -> [Event] {
        let starts: [Int64] = [.min, .min + 1, .max, -1, 0]
        // The longest one is there many times, and a few of it exceed 64 bits.
        let durations: [UInt64] = [CountedRun.running, CountedRun.running, 0, .max >> 1]
        return (0..<count).map { number in
            let start: Int64 =
                random.below(20) == 0
                ? starts[random.below(starts.count)] : random.below(Int64(20_000_000_000))
            let duration: UInt64 =
                random.below(4) == 0
                ? durations[random.below(durations.count)]
                : random.next() >> (24 + random.below(UInt64(40)))
            let run = CountedRun(
                sequence: Sequence(UInt64(number)), startedAt: Timestamp(microseconds: start),
                duration: duration, isFailed: random.below(5) == 0)
            return (run, ["h\(random.below(2))", "s\(random.below(1 + random.below(30)))"])
        }
    }

    private static func encoded(_ events: ArraySlice<Event>, _ grouping: Grouping) -> [UInt8] {
        var aggregate = Aggregate(grouping)
        var groups: [Int] = []
        for event in events {
            for attribute in grouping.attributes.indices {
                let value: [UInt8] = Array(event.values[attribute].utf8)
                groups.append(aggregate.group(of: value.span, attribute: attribute))
            }
        }
        let runs: [CountedRun] = events.map(\.run)
        aggregate.add(runs.span, groups: groups.span)
        var bytes: [UInt8] = []
        aggregate.append(to: &bytes)
        return bytes
    }

    private static func merged(_ parts: [ArraySlice<Event>], _ grouping: Grouping) throws
        -> Aggregate
    {
        var aggregate = Aggregate(grouping)
        for part in parts {
            let bytes: [UInt8] = encoded(part, grouping)
            try aggregate.merge(bytes.span)
        }
        return aggregate
    }

    /// Every group, by a name that says which runs it has.
    private static func figures(_ aggregate: Aggregate) -> [String: Figures] {
        var figures: [String: Figures] = ["all": Figures(aggregate.total(), 0)]
        for (key, group) in aggregate.buckets {
            figures["@\(key)"] = Figures(aggregate.table, group)
        }
        for values in aggregate.values {
            for index in 0..<values.count {
                let name = String(decoding: values.value(at: index), as: UTF8.self)
                let group: Int = values.group(at: index)
                figures[name] = Figures(aggregate.table, group)
                for (key, cell) in aggregate.cells(of: [group])[group] ?? [:] {
                    figures["\(name)@\(key)"] = Figures(aggregate.table, cell)
                }
            }
        }
        return figures
    }

    private static func lists(_ events: [Event], _ grouping: Grouping) -> [String: [CountedRun]] {
        var lists: [String: [CountedRun]] = [:]
        for (run, all) in events {
            let values: [String] = Array(all.prefix(grouping.attributes.count))
            var names: [String] = ["all"] + values
            if run.startedAt != .absent, let key = grouping.buckets?.bucket(at: run.startedAt).key {
                names += ([""] + (grouping.hasCells ? values : [])).map { "\($0)@\(key)" }
            }
            for name in names { lists[name, default: []].append(run) }
        }
        return lists
    }

    private static func compare(_ found: Figures, _ runs: [CountedRun]) {
        let finished: [CountedRun] = runs.filter { $0.duration != CountedRun.running }
        let durations: [UInt64] = finished.map(\.duration).sorted()
        let longest: CountedRun? = finished.first { $0.duration == durations.last }
        let counts: [Int] = [
            runs.count, runs.count - finished.count, runs.filter(\.isFailed).count,
        ]
        var numbers: [UInt128] = counts.map { UInt128($0) }
        numbers.append(durations.reduce(UInt128(0)) { $0 + UInt128($1) })
        numbers.append(UInt128(longest?.duration ?? 0))
        numbers.append(UInt128(longest?.sequence.value ?? UInt64.max))
        #expect(found.numbers == numbers)
        let starts: [Timestamp] = runs.map(\.startedAt).filter { $0 != .absent }
        #expect(found.starts?.lowerBound == starts.min())
        #expect(found.starts?.upperBound == starts.max())
        for (percent, estimate) in zip([50, 95], found.percentiles) {
            #expect((estimate == nil) == durations.isEmpty)
            guard let estimate, !durations.isEmpty else { continue }
            let exact: UInt64 = durations[(durations.count * percent + 99) / 100 - 1]
            let error: UInt64 = max(estimate, exact) - min(estimate, exact)
            #expect(error <= exact / 128)
        }
    }

    @Test(arguments: UInt64(0)..<12)
    func `without percentiles the other figures stay`(_ seed: UInt64)
        throws
    {
        var random = RandomSource(seed: seed)
        let events = Self.events(1_000, &random)
        let full = Self.grouping(seed)
        var reduced = full
        reduced.hasPercentiles = false
        #expect(Self.encoded(events[...], reduced).count < Self.encoded(events[...], full).count)
        let aggregate = try Self.merged([events[..<300], events[300...]], reduced)
        var expected = Self.figures(try Self.merged([events[...]], full))
        for name in expected.keys { expected[name]?.percentiles = [nil, nil] }
        #expect(Self.figures(aggregate) == expected)
    }

    @Test(arguments: UInt64(0)..<12)
    func `the figures are those of a list, wherever the log is cut`(_ seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let grouping: Grouping = Self.grouping(seed)
        let events: [Event] = Self.events(2_500, &random)
        let cuts: [Int] = [0] + (0..<3).map { _ in random.below(2_500) }.sorted() + [2_500]
        let parts: [ArraySlice<Event>] = zip(cuts, cuts.dropFirst()).map { events[$0..<$1] }
        let whole: [String: Figures] = Self.figures(try Self.merged([events[...]], grouping))
        #expect(Self.figures(try Self.merged(parts, grouping)) == whole)
        #expect(Self.figures(try Self.merged(parts.reversed(), grouping)) == whole)
        let lists: [String: [CountedRun]] = Self.lists(events, grouping)
        #expect(Set(whole.keys) == Set(lists.keys))
        for (name, runs) in lists { Self.compare(try #require(whole[name]), runs) }
    }

    @Test(arguments: [0, 1, 503, 504, 505], [0, 1, 504, 505])
    func `histograms merge at the limit of a list`(_ first: Int, _ second: Int) throws {
        let events: [Event] = (0...first + second).map {
            let run = CountedRun(
                sequence: Sequence(UInt64($0)), startedAt: .absent,
                duration: UInt64($0 * 7_919 % 1_013) * 1_000, isFailed: false)
            return (run, [])
        }
        let parts: [ArraySlice<Event>] = [
            events[..<first], events[first..<first + second], events.suffix(1),
        ]
        Self.compare(Figures(try Self.merged(parts, Grouping()).total(), 0), events.map(\.run))
    }

    @Test func `whole seconds up to two minutes and milliseconds up to 120 are exact`() {
        for duration in (UInt64(0)...120).flatMap({ [$0, $0 * 1_000, $0 * 1_000_000] }) {
            let bin: Int = DurationHistograms.bin(of: duration)
            #expect(DurationHistograms.microseconds(in: bin) == duration)
        }
        for bin in 0...DurationHistograms.bin(of: .max) {
            #expect(DurationHistograms.bin(of: DurationHistograms.microseconds(in: bin)) == bin)
        }
    }

    @Test(arguments: UInt64(0)..<12)
    func `damaged bytes are a defect or other figures, never a trap`(_ seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let grouping: Grouping = Self.grouping(seed)
        let events: [Event] = Self.events(seed % 3 == 0 ? 700 : 20, &random)
        let whole: [UInt8] = Self.encoded(events[...], grouping)
        for _ in 0..<30 {
            var aggregate = Aggregate(grouping)
            let cut: [UInt8] = Array(whole.prefix(random.below(whole.count)))
            #expect(throws: ByteDefect.self) { try aggregate.merge(cut.span) }
            var bytes: [UInt8] = whole
            bytes[random.below(random.below(2) == 0 ? 64 : bytes.count)] ^= 1 << random.below(8)
            aggregate = Aggregate(grouping)
            guard (try? aggregate.merge(bytes.span)) != nil else { continue }
            #expect(aggregate.total()[0].count <= aggregate.runCount)
        }
    }

    @Test func `values beyond the limit count in the total, and each takes little memory`() throws {
        let events: [Event] = (0..<ValueGroups.valueLimit + 2).map {
            let run = CountedRun(
                sequence: Sequence(UInt64($0)), startedAt: .absent, duration: 5, isFailed: false)
            return (run, ["h\($0 % (ValueGroups.valueLimit + 1))"])
        }
        let aggregate: Aggregate = try Self.merged([events[..<9], events[9...]], Self.grouping(4))
        let values: ValueGroups = aggregate.values[0]
        #expect(values.hasOverflowed && values.count == ValueGroups.valueLimit)
        #expect(aggregate.table[values.group(at: 0)].count == 2)
        #expect(Int(aggregate.total()[0].count) == events.count)
        #expect(aggregate.heldBytes < 256 * ValueGroups.valueLimit)
    }

    @Test(arguments: UInt64(0)..<12)
    func `a request carries its grouping`(_ seed: UInt64) throws {
        var request = SliceRequest(
            from: .zero, until: nil, form: .aggregate, byteLimit: 1, filter: EventFilter())
        request.grouping = Self.grouping(seed)
        var bytes: [UInt8] = []
        request.append(to: &bytes)
        var cursor = ByteCursor(0..<bytes.count)
        let read = try SliceRequest(&cursor, bytes.span)
        #expect(read == request)
    }
}
