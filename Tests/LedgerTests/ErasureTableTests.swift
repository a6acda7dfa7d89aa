import Bytes
import Records
import Testing

@testable import Ledger

struct ErasureTableTests {
    private static func row(_ number: UInt64, _ sequences: [UInt64]) -> Erased {
        var mark: [UInt8] = []
        for _ in 0..<4 { mark.append(littleEndian: number) }
        return Erased(
            mark: Digest(mark), index: LogIndex(number), author: TokenID(1), erasedAt: .absent,
            sequences: sequences.map { Sequence($0) })
    }

    @Test(arguments: [1, 2, 3] as [UInt64])
    func `a table says what a plain list says`(seed: UInt64) {
        var random = RandomSource(seed: seed)
        var table = ErasureTable()
        var list: [Erased] = []
        for number: UInt64 in 1...300 {
            let bound = LogIndex(random.below(number))
            if random.below(100) < 80 {
                list.append(Self.row(number, [random.below(5_000), 5_000 + random.below(99_999)]))
                table.append(list[list.count - 1])
            } else if random.below(100) < 70 {
                table.finish(before: bound, by: LogIndex(number))
                for offset in list.indices where list[offset].index < bound {
                    list[offset].removedBy = list[offset].removedBy ?? LogIndex(number)
                }
            } else {
                _ = table.reopen { $0.index.value % 7 == bound.value % 7 }
                for offset in list.indices where list[offset].index.value % 7 == bound.value % 7 {
                    list[offset].removedBy = nil
                }
            }
            let pending: [Erased] = list.filter { $0.removedBy == nil }
            #expect(table.pending == pending && table.pendingCount == pending.count)
            #expect(table.oldestPending == pending.first?.index)
            #expect(table.newestPending == pending.last?.index)
            #expect(table.rows(before: bound).count == list.count { $0.index < bound })
        }
        var restarted = ErasureTable()
        for row in list { restarted.append(row) }
        #expect(restarted == table && list.allSatisfy { table[$0.mark] == $0 })
        let hidden: Set<Sequence> = Set(list.flatMap(\.sequences))
        for _ in 0..<50 {
            let first = Sequence(random.below(6_000))
            let range: Range<Sequence> = first..<first.advanced(by: random.below(4_000))
            #expect(table.hidden.elements(in: range) == hidden.filter(range.contains).sorted())
            #expect(table.hidden.contains(first) == hidden.contains(first))
        }
        #expect(hidden.allSatisfy(table.hidden.contains))
    }
}
