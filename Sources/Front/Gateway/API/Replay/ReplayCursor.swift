import Delivery
import ExportFormat
import PeerWire
import Records

/// Where a replay is in the log, and which slice it needs next.
struct ReplayCursor: Sendable {
    enum Progress {
        /// The replay's start or end is not known yet.
        case preparing
        case rows([UInt8])
        case malformed
    }

    /// The range still to be read. The first reply fixes `until`, unless the stream follows.
    private(set) var range: SliceRequest
    /// Chooses the slices in place of `range`, for an export without a proof.
    private var export: ExportRun?
    /// The search for the start of a replay with `newest`; nil once the start is known.
    private var search: StartSearch?
    private let follows: Bool
    /// The point at which the client began its copy; nil unless it reads removals and began at
    /// sequence 0.
    private var copyStart: CopyStart?
    /// Whether a read from sequence 0 starts a new copy. False for a subscription's page, whose
    /// reader may hold unacknowledged rows of an earlier page.
    private let beginsCopy: Bool
    /// The furthest end of the log that a node has shown. The next node must have applied as much.
    private(set) var logEnd: Sequence = .zero
    /// The expiry horizon; nil unless events in the range read so far may have expired.
    private(set) var horizon: ExpiryHorizon?
    /// The reasons why events may be missing, for the response header. The first slice reports them
    /// for the whole range.
    private(set) var missing: MissingEvents = []

    init(_ plan: ReplayPlan) {
        range = plan.slice
        export = plan.export
        search = plan.newest.map(StartSearch.init)
        follows = plan.follow
        // A page of a subscription has no such header, and a tar has a line for each sequence.
        if !plan.form.isPage, !range.form.isEvidence { range.check = MissingCheck() }
        beginsCopy = !plan.form.isPage
        copyStart = plan.copyBeganAt.map(CopyStart.time)
    }

    var isSeekingStart: Bool { search != nil }

    /// Whether every row has been read.
    var isFinished: Bool { export?.isOver ?? range.until.map { $0 <= range.from } ?? false }

    /// Whether each record alone decides if it has a row in the next slice.
    var isShareable: Bool {
        export == nil && search == nil && (range.form == .rows || range.form == .export)
            && range.filter.newestBefore == nil && !range.filter.wantsAllAdministration
            && !range.filter.wantsRemovals
    }

    var heldBytes: Int { export?.heldBytes ?? 0 }

    /// The removed revisions that an export has skipped; nil for other replays, and if the nodes
    /// could not count.
    var leftOut: LeftOut? { export?.leftOut }

    /// The request for the next slice, given the reader's current reach.
    func request(reach: EventReach) -> SliceRequest {
        export?.request(reach: reach) ?? search?.request(in: range) ?? range
    }

    mutating func restrict(to reach: EventReach) { range.filter.reach = reach }

    /// Takes the reply to `request`. Once the response has begun, its end does not move.
    mutating func take(_ slice: Slice, hasBegun: Bool) -> Progress {
        let head: RowsHead = slice.head
        logEnd = max(logEnd, head.end)
        if export != nil {
            guard let rows = export?.take(slice) else { return .malformed }
            (range.until, horizon) = (export?.until, export?.horizon)
            missing = export?.missing ?? []
            return range.until == nil ? .preparing : .rows(rows)
        }
        if !follows, !hasBegun { range.until = min(range.until ?? head.end, head.end) }
        if search != nil {
            missing.formUnion(MissingEvents(slice, range.filter, asOf: nil))
            guard let start = search?.take(slice, from: range.from, logEnd: logEnd) else {
                return .preparing
            }
            // Expired events could have made up the number, although the replay starts after them.
            if search?.lacksMatches == true { horizon = head.horizon } else { missing = [] }
            (range.from, search) = (start, nil)
            guard start >= logEnd else { return .preparing }
            // It starts at the end, so another slice would only say that there are no rows.
            (range.waits, range.check) = (follows, nil)
            return .rows([])
        }
        guard let rows = range.form == .export ? ExportSlice(slice)?.rows : slice.rows else {
            return .malformed
        }
        horizon = ExpiryHorizon.later(horizon, head.horizon)
        if range.check.take() != nil {
            missing.formUnion(MissingEvents(slice, range.filter, asOf: nil))
        }
        if range.filter.wantsRemovals, range.from == .zero, beginsCopy {
            copyStart = .sequence(head.end)
        }
        range.from = head.next
        range.waits = follows && head.next >= head.end
        return .rows(copyStart?.droppingEarlierRestarts(from: rows) ?? rows)
    }

    /// Whether the reader gets rows for expired events.
    var hasExpiredRows: Bool {
        range.form == .export && range.filter.reach.acceptsErased && range.filter.uniqueID == nil
    }

    /// Whether events before the reader have expired since the last slice, and no row will say so.
    func isOvertaken(by head: RowsHead) -> Bool {
        !hasExpiredRows && ExpiryHorizon.later(horizon, head.horizon) != horizon
    }

    /// Moves past events that have no row.
    mutating func skip(to next: Sequence, logEnd end: Sequence) {
        logEnd = max(logEnd, end)
        range.from = next
        range.waits = next >= logEnd
    }

    /// The leader runs an older release. True if an export can continue with plain rows.
    mutating func fallBack() -> Bool { export?.fallBack() ?? false }
}
