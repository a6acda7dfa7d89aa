import Bytes
import Columns
import PeerWire
import Records

// Invariants:
// - the slice has exactly the matches in front of `next`, as a scan would find them
// - whatever goes wrong ends the slice. If it has not advanced by then, the job scans

/// Answers a slice of the form `count`, `aggregate` or `runs` from columns.
struct ColumnCount {
    private let request: SliceRequest
    private let view: ColumnView
    private let plan: ColumnPlan.Count
    private let store: ColumnStore
    private let filter: BlockFilter
    private var records: RecordCheck
    private var consumer: (any BlockConsumer)?
    private var supersession: Supersession?
    private var matchCount: Int = 0

    /// nil if the job is no count, or columns are off.
    init?(_ job: ReadJob, _ source: any EntrySource) {
        guard job.layout == .slice, let columns = job.columns, let plan = columns.count,
            let store = source.columns, store.begin(columns.view, counting: plan.stretch)
        else { return nil }
        request = job.request
        view = columns.view
        self.plan = plan
        self.store = store
        filter = BlockFilter(request.filter, store.settings)
        records = RecordCheck(job, source)
        if request.form == .aggregate { consumer = BlockAggregation(request.grouping, store) }
        if request.form == .runs { consumer = BlockRuns(request, store) }
    }

    /// nil if it could not advance.
    mutating func run(_ head: RowsHead) -> Slice? {
        guard let range = prepareRange() else { return nil }
        let isFalling: Bool = request.isFalling
        var rest: Range<Sequence> = range
        while !rest.isEmpty, matchCount < request.matchLimit, store.hasRoom || rest == range,
            let part = store.part(of: rest, isFalling: isFalling, view, mayEncode: true)
        {
            var done: Range<Sequence> = part.sequences
            if let block = part.block {
                do { done = try count(part.sequences, of: block) } catch {
                    store.noteDamage(in: block.sequences, view)
                    break
                }
            }
            rest = rest.after(done, isFalling: isFalling)
            guard done == part.sequences, consumer?.hasRoom ?? true else { break }
        }
        guard rest != range else { return nil }
        var slice = Slice(head: head)
        if isFalling {
            let isLast: Bool = rest.upperBound == plan.stretch.lowerBound
            slice.head.next = isLast ? plan.whole.lowerBound : rest.upperBound
        } else {
            let isLast: Bool = rest.lowerBound == plan.stretch.upperBound
            slice.head.next = isLast ? plan.whole.upperBound : rest.lowerBound
        }
        slice.matchCount = UInt32(matchCount)
        consumer?.append(to: &slice.rows)
        return slice
    }

    /// The part of the stretch whose newest revisions are known; nil unless the reading begins in it.
    private mutating func prepareRange() -> Range<Sequence>? {
        let stretch: Range<Sequence> = plan.stretch
        guard let before = request.filter.newestBefore else { return stretch }
        guard let found = store.supersession(from: stretch.lowerBound, before: before, view) else {
            return nil
        }
        supersession = found
        guard found.first > stretch.lowerBound else { return stretch }
        guard request.isFalling, found.first < stretch.upperBound else { return nil }
        return found.first..<stretch.upperBound
    }

    /// Counts the matches in `range`, or in as much of it as the limits allow, which it returns. After
    /// a defect nothing was counted.
    private mutating func count(
        _ range: Range<Sequence>, of block: ColumnBlock
    ) throws(ByteDefect) -> Range<Sequence> {
        var rows: RowSet = block.rowSet(of: range)
        if let supersession { rows = rows.subtracting(try supersession.superseded(in: block)) }
        for sequence in plan.hidden.elements(in: range) {
            rows.remove(Int(sequence.value - block.base))
        }
        var matches: RowMatches = try filter.matches(among: rows, of: block)
        var done: Range<Sequence> = range
        if let unchecked = confirm(&matches, of: block) {
            done = range.before(unchecked, isFalling: request.isFalling)
            matches.certain = matches.certain.intersection(block.rowSet(of: done))
        }
        let found: Int = matches.certain.count
        var taken: Int = min(found, Int(request.matchLimit) - matchCount)
        if taken < found || consumer != nil && found > 0 {
            let ordered: [Int32] = matches.certain.rows(isFalling: request.isFalling)
            taken = try consumer?.add(ordered.span.extracting(0..<taken), of: block) ?? taken
            if taken < found {
                let next = Sequence(block.base + UInt64(ordered[taken]))
                done = range.before(next, isFalling: request.isFalling)
            }
        }
        matchCount += taken
        return done
    }

    /// Lets the records decide the rows that are only possible. Returns the first one that is left.
    private mutating func confirm(_ matches: inout RowMatches, of block: ColumnBlock) -> Sequence? {
        guard matches.possible != matches.certain else { return nil }
        for row in matches.possible.subtracting(matches.certain).rows(isFalling: request.isFalling)
        {
            let sequence = Sequence(block.base + UInt64(row))
            guard let isAccepted = records.accepts(sequence, view) else { return sequence }
            if isAccepted { matches.certain.insert(Int(row)) }
        }
        return nil
    }
}
