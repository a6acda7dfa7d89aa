import Bytes
import Columns
import Ledger
import Records

/// Uses columns to rule out whole events and superseded stubs, so that `StubSearch` need not read them.
struct StubCandidates {
    /// Loading links may take the work of so many slices. Segments before the loaded ones are scanned.
    private static let loadingRounds: Int = 8

    private let store: ColumnStore
    private let view: ColumnView
    private let hidden: SortedSequences
    private let supersession: Supersession

    /// nil if there are no usable columns.
    init?(_ plan: MissingPlan, from first: Sequence, moment: Sequence, _ source: any EntrySource) {
        guard let view = plan.view, let store = source.columns else { return nil }
        var found: Supersession?
        for _ in 0..<Self.loadingRounds {
            guard store.begin(view) else { return nil }
            found = store.supersession(from: first, before: moment, view)
            if store.hasRoom || found?.first ?? .greatest <= first { break }
        }
        guard let found else { return nil }
        self.store = store
        self.view = view
        hidden = plan.hidden
        supersession = found
    }

    /// The sequences in `range` that may be current stubs, in ascending order; nil if that is unknown.
    /// The range lies in one segment, which has `stubCount` stubs.
    func sequences(in range: Range<Sequence>, stubCount: UInt64?) -> [Sequence]? {
        guard supersession.first <= range.lowerBound else { return nil }
        var found: [Sequence] = []
        var supersededCount: UInt64 = 0
        var rest = range
        while !rest.isEmpty {
            guard let part = store.part(of: rest, isFalling: false, view, mayEncode: false) else {
                return nil
            }
            rest = rest.after(part.sequences, isFalling: false)
            guard let block = part.block else { continue }
            do throws(ByteDefect) {
                var rows = block.rowSet(of: part.sequences).subtracting(
                    try block.rows(with: .event))
                for sequence in hidden.elements(in: part.sequences) {
                    rows.remove(Int(sequence.value - block.base))
                }
                let current = rows.subtracting(try supersession.superseded(in: block))
                supersededCount += UInt64(rows.count - current.count)
                found += current.rows(isFalling: false).map { Sequence(block.base + UInt64($0)) }
            } catch {
                store.noteDamage(in: block.sequences, view)
                return nil
            }
        }
        // If all stubs are superseded, the other rows are administrative or expired events.
        return supersededCount == stubCount ? [] : found
    }
}
