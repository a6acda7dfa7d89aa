import Delivery
import ExportFormat
import PeerWire
import Records

/// Tracks a replay's position in the log, and builds the request for the next slice (page).
struct ReplayCursor: Sendable {
    enum Progress {
        /// The replay's start or end is not known yet.
        case preparing
        case rows([UInt8])
        case malformed
    }

    /// The log range still to be read. Unless the replay follows new events, the first reply from a
    /// node fixes the range's end.
    private(set) var range: SliceRequest
    /// Set for an export without Merkle proofs. It then decides what to read next, instead of
    /// `range`.
    private var export: ExportRun?
    /// The search for the start of a replay with `newest`; nil once the start is known.
    private var search: StartSearch?
    private let follows: Bool
    /// When the client began copying the log, used to drop earlier rows that would tell it to
    /// restart. Comes from the subscription, or from a read with removal rows that starts at
    /// sequence 0.
    private var copyStart: CopyStart?
    /// Whether a read from sequence 0 starts a new copy. False for a subscription's page, whose
    /// reader may hold unacknowledged rows of an earlier page.
    private let beginsCopy: Bool
    /// The highest log end that any node has reported. Later reads need a node that has applied the
    /// log at least this far.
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
        // Ask the node whether events may be missing, for the `Daybook-May-Lack` header.
        // Tar exports already account for every sequence.
        if !range.form.isEvidence { range.check = MissingCheck() }
        beginsCopy = !plan.form.isPage
        copyStart = plan.copyBeganAt.map(CopyStart.time)
    }

    var isSeekingStart: Bool { search != nil }

    /// Whether every row has been read.
    var isFinished: Bool { export?.isOver ?? range.until.map { $0 <= range.from } ?? false }

    /// Whether the next read can be shared with other streams. That requires a filter that can be
    /// evaluated on each record alone.
    var isShareable: Bool {
        export == nil && search == nil && (range.form == .rows || range.form == .export)
            && range.filter.newestBefore == nil && !range.filter.wantsAllAdministration
            && !range.filter.wantsRemovals
    }

    var heldBytes: Int { export?.heldBytes ?? 0 }

    /// The removed revisions that an export has skipped; nil for other replays.
    var leftOut: LeftOut? { export?.leftOut }

    /// Builds the request for the next slice of the log. `reach` limits which events an export
    /// sees.
    func request(reach: EventReach) -> SliceRequest {
        export?.request(reach: reach) ?? search?.request(in: range) ?? range
    }

    mutating func restrict(to reach: EventReach) { range.filter.reach = reach }

    /// Advances the cursor with a node's reply, and returns any rows to send. Once the HTTP
    /// response has begun (`hasBegun`), the end of the range no longer changes.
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
            // Report missing events only if fewer than `newest` matches were found: removed events
            // before the start might then have been part of the result.
            if search?.lacksMatches == true { horizon = head.horizon } else { missing = [] }
            (range.from, search) = (start, nil)
            guard start >= logEnd else { return .preparing }
            // The replay starts at the end of the log, so skip a read that would return no rows.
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

    /// Whether events that the client has yet to read have expired since the previous slice,
    /// without any row in the response to report them.
    func isOvertaken(by head: RowsHead) -> Bool {
        !hasExpiredRows && ExpiryHorizon.later(horizon, head.horizon) != horizon
    }

    /// Advances the cursor to `next`, past events that did not match the filter.
    mutating func skip(to next: Sequence, logEnd end: Sequence) {
        logEnd = max(logEnd, end)
        range.from = next
        range.waits = next >= logEnd
    }
}
