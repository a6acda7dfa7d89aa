import Gateway
import PeerWire
import Records

/// A replay on its way: one slice at a time, asked for when the client has taken the last.
struct ReplayExchange {
    /// It is judged again while the answer goes on.
    var access: EventAccess {
        didSet { slice.filter.reach = access.reach }
    }
    /// The next slice; its `until` is fixed by the first answer unless the stream follows.
    var slice: SliceRequest
    /// Chooses the slices instead, for an export without a proof.
    var export: ExportRun?
    /// It looks backwards for where to begin: so many matches are still to be found.
    private var isGoingBack: Bool
    private var newest: UInt32
    /// Of those, the one that was found last; and behind what is left to look at.
    private var found: (first: Sequence?, before: Sequence?) = (nil, nil)
    /// Whether the same request would begin elsewhere later.
    let beginsAtEnd: Bool
    var form: StreamForm
    /// When something was sent last.
    var sentAt: Instant
    let follow: Bool
    let stale: Bool
    /// The first slice must hold what is recorded through here.
    let after: Sequence?
    /// The sequence in `Last-Event-ID`.
    let lastEvent: Sequence?
    /// The last id in this response, if it has Server-Sent Events.
    private var sentID: Sequence?
    private(set) var hasRows: Bool = false
    /// The node that answers next must have applied all below this.
    private(set) var known = Sequence.zero
    var hasBegun = false
    var isAsking = false
    /// When a slice first failed to come; nil while the stream advances or has nothing to send.
    var stalledSince: Instant?
    /// Until then slices without rows do not begin the answer: the next may meet damage, and only an
    /// answer that has not begun can say so.
    let holdsBackUntil: Instant

    init(_ admission: ReplayAdmission, now: Instant) {
        holdsBackUntil = now.advanced(byNanoseconds: 1_000_000_000)
        beginsAtEnd = admission.newest != nil
        isGoingBack = beginsAtEnd
        newest = admission.newest ?? 0
        form = admission.form
        sentAt = now
        access = admission.access
        slice = admission.slice
        export = admission.export
        follow = admission.follow
        stale = admission.stale
        after = admission.after
        lastEvent = admission.lastEvent
    }

    var heldBytes: Int { form.heldBytes + (export?.heldBytes ?? 0) }

    /// Whether the first slice shows the true end of the log, and not that of a node that lags.
    var seesEnd: Bool { !stale && after == nil }

    /// Whether every row has been read.
    var isAtUntil: Bool { export?.isOver ?? slice.until.map { $0 <= slice.from } ?? false }

    /// What to ask for next.
    var question: SliceRequest {
        if let export { return export.request(reach: access.reach) }
        guard isGoingBack else { return slice }
        var question = slice
        question.isFalling = true
        // Only that form finds removed revisions too.
        if slice.form != .export { question.form = .places }
        question.matchLimit = max(newest, 1)
        question.until = found.before ?? slice.until
        return question
    }

    enum Progress {
        /// It does not know yet where it begins or ends.
        case preparing
        case rows([UInt8])
        case malformed
    }

    /// Takes the response to `question`.
    mutating func take(_ response: Slice) -> Progress {
        let head: RowsHead = response.head
        known = max(known, head.end)
        if export != nil {
            guard let rows = export?.take(response) else { return .malformed }
            slice.until = export?.until
            return slice.until == nil ? .preparing : .rows(rows)
        }
        if !hasBegun, !follow { slice.until = min(slice.until ?? head.end, head.end) }
        if isGoingBack {
            goBack(response)
            return .preparing
        }
        guard let rows = slice.form == .export ? ExportSlice(response)?.rows : response.rows else {
            return .malformed
        }
        slice.from = head.next
        slice.waits = follow && head.next >= head.end
        hasRows = hasRows || !rows.isEmpty
        sentID = response.places.last?.sequence ?? sentID
        return .rows(rows)
    }

    private mutating func goBack(_ answer: Slice) {
        if newest > 0 {
            newest -= min(newest, answer.matchCount)
            found = (answer.places.last?.sequence ?? found.first, answer.head.next)
        }
        guard newest == 0 || answer.head.next <= slice.from else { return }
        isGoingBack = false
        slice.from = found.first ?? max(slice.from, known)
    }

    /// Tells a client of Server-Sent Events how far the log was read. Empty if it knows that, or if the
    /// log has no such sequence yet: the id would be refused.
    mutating func announcePosition() -> [UInt8] {
        guard form.isEventStream, slice.from > .zero, slice.from <= known else { return [] }
        let id: Sequence = slice.from.advanced(by: -1)
        guard id != sentID else { return [] }
        sentID = id
        return EventStream.id(id)
    }
}
