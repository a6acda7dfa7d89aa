import Records
import Testing

@testable import ExportFormat
@testable import Gateway

struct SequenceSetTests {
    /// Around the edges of bytes and of blocks.
    private static let members: [UInt64] = [0, 7, 8, 13, 32_767, 32_768, 32_771, 98_303, 98_304]
    private static let edges: [UInt64] = [
        0, 1, 8, 9, 32_761, 32_768, 32_769, 70_000, 98_304, 98_310,
    ]

    @Test func `ranges give what a list of the members gives`() {
        var set = SequenceSet()
        for member in Self.members + Self.members { set.insert(Sequence(member)) }
        for first in Self.edges {
            for end in Self.edges where first <= end {
                let range = Sequence(first)..<Sequence(end)
                var expected = RemovalBitmaps(range)
                for member in Self.members { expected.insert(Resource.stub, at: Sequence(member)) }
                #expect(set.bitmap(of: range) == expected.compacted)
                #expect(set.intersects(range) == expected.hasStubs)
                var rest = set
                rest.remove(range)
                let kept = Self.members.filter { !(first..<end).contains($0) }
                #expect(Self.members.filter { rest.contains(Sequence($0)) } == kept)
                #expect(rest.first?.value == kept.first)
            }
        }
    }

    @Test func `an inserted range has exactly its sequences`() {
        for first in Self.edges {
            for end in Self.edges where first < end {
                let range: Range<Sequence> = Sequence(first)..<Sequence(end)
                let around: Range<Sequence> = Sequence(first / 2)..<Sequence(end + 3)
                var set = SequenceSet()
                set.insert(Sequence(first))
                set.insert(range)
                var expected = RemovalBitmaps(around)
                expected.insert(expired: range)
                #expect(set.bitmap(of: around) == expected.expired)
                #expect(set.containsAll(range) && !set.containsAll(around))
                set.remove(range)
                #expect(set.heldBytes == 0)
            }
        }
    }

    @Test func `an emptied set holds no memory`() {
        var set = SequenceSet()
        set.insert(Sequence(1 << 40))
        #expect(set.heldBytes == 4_096)
        set.remove(Sequence(1 << 40)..<Sequence((1 << 40) + 1))
        #expect(set.heldBytes == 0 && set.first == nil)
    }
}
