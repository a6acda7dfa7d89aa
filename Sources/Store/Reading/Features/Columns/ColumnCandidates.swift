import Bytes
import Columns
import PeerWire
import Records

// Invariant: only sequences are skipped that the scan would pass without a match.

/// Lets a scan skip the archived events that columns rule out. The scan still decides the others.
///
/// Evaluating a block costs about as much as a slice. So it starts only when the slice's first records
/// have shown that few match.
final class ColumnCandidates {
    private enum Candidates {
        case all
        case none
        /// The candidate rows of a block with this `base`.
        case rows(RowSet, base: UInt64)
    }

    private let job: ReadJob
    private let view: ColumnView
    private let store: ColumnStore
    /// nil until the filter has proved selective.
    private var filter: BlockFilter?
    /// The part that was evaluated last.
    private var evaluated: Range<Sequence> = .zero ..< .zero
    private var candidates: Candidates = .all
    private var visitedCount: Int = 0
    /// The slice has no work left for another block, and has to end.
    private(set) var isExhausted: Bool = false

    init?(_ job: ReadJob, _ source: any EntrySource) {
        guard let view = job.columns?.view, let store = source.columns else { return nil }
        self.job = job
        self.view = view
        self.store = store
    }

    /// Whether the scan has to look at an audit event that it has come to.
    func visit(_ sequence: Sequence) -> Bool {
        visitedCount += 1
        guard evaluated.contains(sequence), case .rows(let rows, let base) = candidates else {
            return true
        }
        return rows.contains(Int(sequence.value - base))
    }

    /// `range` of an archived segment from its first candidate on, in the order of the reading.
    func skip(in range: Range<Sequence>, matchCount: Int) -> Range<Sequence> {
        guard let filter = selectiveFilter(matchCount: matchCount) else { return range }
        let isFalling: Bool = job.request.isFalling
        var rest: Range<Sequence> = range
        while !rest.isEmpty {
            let next: Sequence = isFalling ? rest.upperBound.advanced(by: -1) : rest.lowerBound
            if !evaluated.contains(next) {
                isExhausted = !store.hasRoom && !evaluated.isEmpty
                guard !isExhausted else { break }
                evaluate(rest, filter)
            }
            let part: Range<Sequence> = rest.clamped(to: evaluated)
            switch candidates {
            case .all: return rest
            case .none: break
            case .rows(let rows, let base):
                let first = Int(part.lowerBound.value - base)
                let end = Int(part.upperBound.value - base)
                guard let row = rows.first(in: first..<end, isFalling: isFalling) else { break }
                let skipped: Range<Sequence> = rest.before(
                    Sequence(base + UInt64(row)), isFalling: isFalling)
                return rest.after(skipped, isFalling: isFalling)
            }
            rest = rest.after(part, isFalling: isFalling)
        }
        return rest
    }

    private func selectiveFilter(matchCount: Int) -> BlockFilter? {
        let settings: ColumnSettings = store.settings
        if filter == nil, visitedCount >= settings.probedRecords,
            matchCount * settings.selectiveRatio <= visitedCount, store.begin(view)
        {
            filter = BlockFilter(job.request.filter, settings)
        }
        return filter
    }

    /// Evaluates the part with which `rest` begins.
    private func evaluate(_ rest: Range<Sequence>, _ filter: BlockFilter) {
        let part: ColumnStore.Part? = store.part(
            of: rest, isFalling: job.request.isFalling, view, mayEncode: false)
        (evaluated, candidates) = (part?.sequences ?? rest, .all)
        guard let part else { return }
        guard let block = part.block else {
            if job.request.form != .export { candidates = .none }
            return
        }
        do {
            candidates = .rows(try rows(in: part.sequences, of: block, filter), base: block.base)
        } catch {
            store.noteDamage(in: block.sequences, view)
        }
    }

    private func rows(
        in range: Range<Sequence>, of block: ColumnBlock, _ filter: BlockFilter
    ) throws(ByteDefect) -> RowSet {
        let all: RowSet = block.rowSet(of: range)
        var newest: RowSet = all
        if let before = job.request.filter.newestBefore {
            newest = all.subtracting(try block.superseded(before: before))
        }
        let found: RowSet = try filter.matches(among: newest, of: block).possible
        guard job.request.form == .export else { return found }
        // An export also reports what was removed.
        var wanted: RowSet = found.union(all.subtracting(try block.rows(with: .event)))
        let first: Int = job.hidden.partitionPoint { $0 < range.lowerBound }
        for sequence in job.hidden[first...].prefix(while: range.contains) {
            wanted.insert(Int(sequence.value - block.base))
        }
        return wanted
    }
}
