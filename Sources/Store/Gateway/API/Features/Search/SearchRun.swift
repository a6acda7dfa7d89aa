import ExportFormat
package import PeerWire
import Queries
package import Records

// Invariants:
// - a request reads no more slices than `sliceLimit` (twice as many for a stretch that was sorted before), and keeps
//   no more than the rows of its answer, of no more bytes than `rowBytes`, and the places of those in front
// - what a cursor says is left is what was neither shown nor passed by

/// An index of events on its way: the newest revision of each, slice after slice of the log, until the rows
/// that were asked for are there, or the work that one request may make is done.
package struct SearchRun: Sendable {
    /// Slices of the log that one search request reads. It then returns what it has, with a cursor.
    static let sliceLimit = 768
    /// Bytes of rows in a search's response. It then returns what it has, with a cursor.
    static let rowBytes = 8 * 1_024 * 1_024
    /// The last row that `page.number` reaches in a sort by start_time, which keeps the rows' places.
    static let sortedRows = 10_000

    /// The rows found, and the response's paging information.
    struct Result {
        /// Rows as the answer has them.
        var rows: [[UInt8]] = []
        var next: SearchPosition?
        var count: UInt64?
        /// False when the bound of work cut it short, or of time.
        var isComplete = true
        /// How much of the log was looked at, where it is not complete.
        var searched: (events: UInt64, all: UInt64)?
    }

    private enum Way {
        case bySequence(SequenceSearch)
        case byStart(StartTimeSearch)
        /// Its state is in `report`.
        case report
    }

    package let access: EventAccess
    package let surface: Route.Surface
    let request: IndexRequest
    let binding: SearchBinding
    let views: Views
    let filter: EventFilter
    private var from: SearchPosition?
    private let deadline: Instant?
    private var way: Way
    /// Outside `way`, so that a slice changes it in place: it can hold many megabytes.
    private(set) var report: (any SliceReport)?
    private var end: Sequence?
    /// The log's end at the first slice. A node that is only as far as `end` may lack an erasure.
    private var logEnd: Sequence?
    /// nil unless events that it looked for may have expired.
    private(set) var horizon: ExpiryHorizon?
    private(set) var missing: MissingEvents = []

    /// The slice that a worker is to take, and the circumstances of its arrival.
    private var pending: (slice: Slice, context: ReaderContext)?
    /// The worker's result for the last slice.
    private var outcome: Swift.Result<Response?, Refusal>?
    /// The worker counts the report's memory too, because that can take milliseconds.
    private var reportBytes: Int = 0

    /// `position`: of the request's cursor.
    init(
        _ filter: EventFilter, _ request: IndexRequest, _ access: EventAccess,
        from position: SearchPosition?, binding: SearchBinding, views: Views, now: Instant
    ) {
        self.filter = filter
        self.access = access
        self.request = request
        self.binding = binding
        self.views = views
        surface = .compatible
        from = position
        deadline = request.seconds.map { now.advanced(byNanoseconds: $0 * 1_000_000_000) }
        way = Self.way(of: request, from: position, binding)
    }

    private static func way(
        of request: IndexRequest, from position: SearchPosition?, _ binding: SearchBinding
    ) -> Way {
        binding.sort == .start
            ? .byStart(StartTimeSearch(request, from: position, isFalling: binding.isFalling))
            : .bySequence(SequenceSearch(request, from: position, isFalling: binding.isFalling))
    }

    init(
        _ report: some SliceReport, _ filter: EventFilter, _ request: IndexRequest,
        _ access: EventAccess,
        surface: Route.Surface, views: Views, now: Instant
    ) {
        self.filter = filter
        self.access = access
        self.request = request
        self.surface = surface
        self.views = views
        binding = SearchBinding(cluster: 0, search: 0, sort: .sequence, isFalling: false)
        from = nil
        deadline = request.seconds.map { now.advanced(byNanoseconds: $0 * 1_000_000_000) }
        (way, self.report) = (.report, report)
    }

    /// A native report of the events that `access` reaches, without a deadline.
    init(_ report: some SliceReport, _ access: EventAccess, now: Instant) {
        var filter = EventFilter()
        filter.reach = access.reach
        self.init(
            report, filter, IndexRequest(), access, surface: .native, views: Views(),
            now: now)
    }

    package var isOver: Bool {
        switch way {
        case .report: report?.isOver ?? true
        case .bySequence(let search): search.isOver
        case .byStart(let search): search.isOver
        }
    }

    /// The log position that the next read must have reached; nil for the first read, which is
    /// linearizable.
    package var known: Sequence? { logEnd ?? end }

    /// The first sequence after `as_of`; nil without that parameter.
    var pastEnd: Sequence? { request.asOf == nil ? nil : from?.end }

    /// Bytes of rows that it keeps.
    package var heldBytes: Int {
        switch way {
        case .bySequence(let search): search.rowBytes
        case .byStart(let search): search.heldBytes
        case .report: reportBytes
        }
    }

    /// The next query to send to a node.
    package var question: Query.Subject {
        precondition(!isOver, "a question of a search that is over")
        switch way {
        case .bySequence(let search): return slice(search.next(filter))
        case .byStart(let search): return slice(search.next(filter))
        case .report:
            guard let report else { preconditionFailure("a report without its state") }
            var question = report.question(filter)
            if let pastEnd { (question.until, question.filter.newestBefore) = (pastEnd, pastEnd) }
            if report.reportsMissing(in: question) {
                question.check = missing.nextCheck(asOf: pastEnd)
            }
            return .slice(question)
        }
    }

    private func slice(_ request: SliceRequest) -> Query.Subject {
        var request = request
        if binding.hidesReplaced { request.filter.newestBefore = .greatest }
        if self.request.revisions == .any {
            request.filter.newestBefore = nil
            // Erased events match only a filter without conditions, so add one that is always true.
            if filter.acceptsErased(isNamed: true) { request.filter.require(.not(.any([]))) }
        }
        request.check = missing.nextCheck(asOf: pastEnd)
        return .slice(request)
    }

    /// Takes the answer to the question. False when the cursor is of another log.
    package mutating func take(_ slice: Slice) -> Bool {
        let end = end ?? from?.end ?? slice.head.end
        self.end = end
        logEnd = logEnd ?? slice.head.end
        guard slice.head.end >= end else { return false }
        horizon = ExpiryHorizon.later(horizon, slice.head.horizon)
        missing.formUnion(MissingEvents(slice, filter, asOf: pastEnd))
        switch way {
        case .bySequence(var search):
            search.take(slice, end: end)
            way = .bySequence(search)
        case .byStart(var search):
            search.take(slice, end: end)
            way = .byStart(search)
        case .report: report?.take(slice, end: end)
        }
        return true
    }

    /// Has it answer with what it found when its time is over. A sort by start_time goes on, for what
    /// was read in parts is sorted in parts.
    package mutating func end(by now: Instant) {
        guard let deadline, deadline <= now else { return }
        report?.stop()
        guard case .bySequence(var search) = way else { return }
        search.stop()
        way = .bySequence(search)
    }

    /// Returns the result of a finished search.
    func finish() -> Result {
        var result =
            switch way {
            case .bySequence(let search): search.finish()
            case .byStart(let search): search.finish()
            case .report: preconditionFailure("a report has no rows")
            }
        if !result.isComplete, let next = result.next {
            result.searched = (next.searched(binding), next.end.value)
        }
        return result
    }
}

extension SearchRun: RewindableReader {
    mutating func rewind(to end: Sequence) {
        let start = binding.isFalling && binding.sort != .start ? end : .zero
        let position = SearchPosition(
            end: end, place: start, skipped: UInt64(request.skipped), counted: start)
        from = position
        if report == nil { way = Self.way(of: request, from: position, binding) }
    }
}

extension SearchRun: BufferedReader {
    private static let foreignCursor: Refusal = .judging([
        ParameterFault(ParameterName.pageAfter.text, .unrecognized, IndexRequest.cursorDetail)
    ])

    package var grant: EventAccess? { access }
    package var readsAhead: Bool { report is CountSearch }
    package var skipsDamage: Bool { request.skipsDamage || report?.skipsDamage == true }
    /// A cursor at the end of its stretch leaves nothing to read.
    package var firstQuestion: Query.Subject? { isOver ? nil : question }

    package var auditedRead: AuditedRead? {
        // Routes of other resources search events too, such as a monitor's preview.
        AuditedRead(
            permission: access.use == request.eventUse ? ("audit_events_fmp", "index") : nil,
            uniqueID: filter.uniqueID ?? [], details: report?.auditDetails)
    }

    package mutating func advance(
        _ input: ReadInput, _ context: ReaderContext, _ state: GatewayState
    ) throws(Refusal) -> [ExchangeAction] {
        switch input {
        case .slice(let slice) where report != nil:
            pending = (slice, context)
            return [.compute]
        case .slice(let slice):
            guard take(slice) else { throw Self.foreignCursor }
            end(by: context.time.now)
        default: if let response = try outcome?.get() { return [.respond(response)] }
        }
        guard isOver else { return [.ask(known.map { .after($0) } ?? .linearizable, question)] }
        return [
            .respond(
                SearchResponse.response(
                    self, requestID: context.requestID, now: context.time.now, state))
        ]
    }

    package mutating func compute() {
        guard let (slice, context) = pending.take() else { return }
        guard take(slice) else { return outcome = .failure(Self.foreignCursor) }
        end(by: context.time.now)
        reportBytes = report?.heldBytes ?? 0
        guard isOver else { return }
        outcome = Swift.Result { () throws(Refusal) in
            try SearchResponse.report(of: self, requestID: context.requestID)
        }
        // Freeing many small arrays takes long too.
        report = nil
    }
}
