import Bytes
import Records
import Testing

@testable import PeerWire

/// Tests of totals over many events.
@Suite struct EventSumsTests {
    private typealias Event = (script: String, host: String, start: Int64, duration: UInt64)

    /// Encodes an event's duration and attributes as a node does.
    private static func facts(_ event: Event) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(littleEndian: event.duration)
        for text in [event.script, event.host, "", "planox2", ""] { bytes.append(counted: text) }
        return bytes
    }

    private static func sums(_ events: [Event], from first: UInt64 = 0) throws -> EventSums {
        var sums = EventSums()
        for (number, event) in events.enumerated() {
            let facts = facts(event)
            try sums.add(
                0..<facts.count, of: facts.span,
                at: EventPlace(
                    sequence: Sequence(first + UInt64(number)),
                    startedAt: Timestamp(microseconds: event.start)))
        }
        return sums
    }

    private static func events(_ count: Int, _ random: inout RandomSource) -> [Event] {
        (0..<count).map { _ in
            let start = Int64(random.below(90)) * 60_000_000 - 1_800_000_000
            let duration: UInt64 = random.below(3) == 0 ? .max : random.below(UInt64(5_000))
            return ("s\(random.below(40))", "h\(random.below(3))", start, duration)
        }
    }

    @Test(arguments: UInt64(0)..<20)
    func `sums survive the wire, and make an aggregate with the same figures`(_ seed: UInt64) throws
    {
        var random = RandomSource(seed: seed)
        let whole: EventSums = try Self.sums(Self.events(200, &random))
        var bytes: [UInt8] = []
        whole.append(to: &bytes)
        let read = try EventSums(bytes.span)
        #expect(read == whole)
        var grouping = Grouping()
        grouping.attributes = [.hostName]
        var aggregate = Aggregate(grouping)
        let isMerged: Bool = aggregate.merge(read)
        #expect(isMerged && aggregate.total()[0].microseconds == whole.total.microseconds)
        let hosts: ValueGroups = aggregate.values[0]
        let counts: [UInt64] = (0..<hosts.count).map {
            UInt64(aggregate.table[hosts.group(at: $0)].count)
        }
        #expect(counts == whole.values[1].all.map(\.sum.count))
        // Cut anywhere, it is a defect and no trap.
        let end = random.below(bytes.count)
        #expect(throws: ByteDefect.self) { try EventSums(Array(bytes[..<end]).span) }
    }

    @Test func `the longest of runs that took no time is one of them`() throws {
        let sums = try Self.sums(
            [("a", "h", 0, .max), ("a", "h", 0, 0), ("b", "h", 0, 0)], from: 7)
        #expect(sums.total.longestAt == Sequence(8))
        #expect(sums.values[0].all.map(\.sum.longestAt) == [Sequence(8), Sequence(9)])
    }

    @Test func `the longest run, those without an end, and quarters before 1970`() throws {
        let sums = try Self.sums([
            ("a", "h", -1, 5), ("a", "h", 0, .max), ("a", "g", 899_999_999, 7),
        ])
        #expect(sums.total.count == 3 && sums.total.running == 1 && sums.total.microseconds == 12)
        #expect(sums.total.longest == 7 && sums.total.longestAt == Sequence(2))
        #expect(sums.quarters == [-1: 1, 0: 2])
        #expect(sums.values[1].all.map(\.value) == ["h", "g"])
    }
}
