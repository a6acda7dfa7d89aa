import Bytes
import Crypto
import Simulation
import Testing

@testable import Compaction
@testable import Records

struct RemovalListingTests {
    private static let slugs: [[UInt8]] = (1...3).map { Array("planox\($0)".utf8) }
    private static let reaches: [EventReach] =
        [.all]
        + slugs.enumerated().map {
            EventReach(
                auditEvents: .own, administration: .own, application: $1, number: UInt16($0 + 1))
        }

    private func record(_ random: inout RandomSource) throws -> [UInt8] {
        var bytes: [UInt8] = []
        let salts = KeyStream(key: [UInt8](repeating: 7, count: KeyStream.keyByteCount))
        TestSegment.append(.init("a"), salts, to: &bytes)
        let view = try RecordView(decoding: bytes.span, at: 0, end: bytes.count)
        bytes.replaceSubrange(view.application, with: random.pick(Self.slugs))
        if random.chance(15) {
            RecordLayout.put(
                foreignOwner: UInt16(random.below(4)), isLateStart: false, at: 0, in: &bytes)
        }
        return bytes
    }

    @Test(arguments: 0..<UInt64(30))
    func `ranges cover exactly the removed events among those of a reader`(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        var listing = RemovalListing(CompactionRules(.expire))
        var seen = Self.reaches.map { _ in [Sequence: Bool]() }
        let percent = random.pick([10, 50, 90])
        for sequence in (0..<UInt64(80)).map({ Sequence($0) }) {
            let bytes = try record(&random)
            let stored = try StoredHead(decoding: bytes.span, at: 0, end: bytes.count)
            let goes = random.below(100) < percent
            try listing.note(
                goes ? .pruned : .stays, of: stored, bytes.span, sequence,
                Timestamp(microseconds: 1))
            for (offset, reach) in Self.reaches.enumerated()
            where reach.accepts(try stored.view(bytes.span), in: bytes.span) {
                seen[offset][sequence] = goes
            }
        }
        // The record of an undone step names events that are back.
        var undone = RemovedRanges()
        undone.add([Sequence(5)...Sequence(40)], for: .all)
        listing.restate(undone)
        for (reach, events) in zip(Self.reaches, seen) {
            let ranges = listing.ranges.ranges(within: reach)
            #expect(
                events.allSatisfy { event in ranges.contains { $0 ~= event.key } == event.value })
            #expect(
                ranges.allSatisfy { events[$0.lowerBound] == true && events[$0.upperBound] == true }
            )
        }
    }
}
