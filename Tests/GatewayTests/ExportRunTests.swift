import Bytes
import PeerWire
import Records
import Testing

@testable import ExportFormat
@testable import Gateway

/// The passes of an export, against a node that is a list. `QueryTrial` checks the real node.
struct ExportRunTests {
    /// Sequence n is a revision of the event `ids[n]`. Events with an even id match.
    private struct Node {
        let ids: [Int]
        var random: RandomSource

        func isSelected(_ sequence: Int) -> Bool { ids[sequence] % 2 == 0 }

        mutating func respond(to request: SliceRequest) -> Slice {
            var slice = Slice(head: RowsHead(id: 1, outcome: .found))
            var export = ExportSlice()
            let from = Int(request.from.value)
            let until: Int = max(from, min(Int(request.until?.value ?? 1 << 40), ids.count))
            let next: Int = min(until, from + 1 + random.below(9))
            for sequence in from..<next {
                if request.named.contains(Sequence(UInt64(sequence))) {
                    export.rows.append(UInt8(sequence))
                }
                guard request.export.listsRevisions else { continue }
                // One removed revision for each sequence, so that repeated counts show.
                export.erasedCount += 1
                guard isSelected(sequence), ids.lastIndex(of: ids[sequence]) == sequence else {
                    continue
                }
                slice.places += ids.indices.filter { ids[$0] == ids[sequence] }.map {
                    EventPlace(sequence: Sequence(UInt64($0)), startedAt: .absent)
                }
            }
            (slice.head.next, slice.head.end) = (
                Sequence(UInt64(next)), Sequence(UInt64(ids.count))
            )
            slice.rows = export.encoded
            return slice
        }
    }

    private func makeRun(
        _ revisions: ExportRun.Revisions, from: Int = 0, window: Int = ExportRun.windowSequences
    ) -> ExportRun {
        ExportRun(
            from: Sequence(UInt64(from)), until: nil, filter: EventFilter(), revisions: revisions,
            includesRemoved: false, countFrom: .zero, windowSequences: window)
    }

    @Test(arguments: [1, 7, 64, 1_000])
    func `a history is the same however few sequences are selected at once`(window: Int) throws {
        for seed in UInt64(0)..<10 {
            var random = RandomSource(seed: seed)
            let ids: [Int] = (0..<80).map { _ in random.below(25) }
            let from: Int = random.below(40)
            var node = Node(ids: ids, random: random)
            var run: ExportRun = makeRun(.history, from: from, window: window)
            var rows: [UInt8] = []
            while !run.isOver {
                let taken: [UInt8]? = run.take(node.respond(to: run.request(reach: .all)))
                rows += try #require(taken)
            }
            #expect(rows.map(Int.init) == (from..<ids.count).filter(node.isSelected))
            #expect(run.leftOut == LeftOut(erased: UInt64(ids.count)))
        }
    }

    @Test func `a slice without its counts is malformed`() {
        var run: ExportRun = makeRun(.all)
        let rows: [UInt8]? = run.take(Slice(head: RowsHead(id: 1, outcome: .found)))
        #expect(rows == nil)
    }

    @Test func `the members of a set are found from any sequence on`() {
        var random = RandomSource(seed: 3)
        let all: [Sequence] = Set((0..<300).map { _ in Sequence(UInt64(random.below(100_000))) })
            .sorted()
        var set = SequenceSet()
        for member in all { set.insert(member) }
        for start in all.prefix(20) + all.suffix(20).map({ $0.advanced(by: 1) }) + [all[150]] {
            let expected: [Sequence] = Array(all.filter { $0 >= start }.prefix(120))
            #expect(set.members(from: start, limit: 120) == expected)
        }
    }
}
