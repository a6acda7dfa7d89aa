import Diagnosis
import JSON
import PeerWire
import Records

/// Lists compaction runs, newest first, from the administrative events of their starts and ends.
struct CompactionList: BufferedReader {
    /// The largest `limit` of a page of compactions.
    static let runLimit: UInt64 = 1_000

    private let reader: Credential
    private let limit: Int
    /// The part of the log that is left to read.
    private var until: Sequence?
    private var horizon: ExpiryHorizon?
    private var runs: [CompactionListView.Run] = []
    /// The newest end that was read since the last start. An undone run has two.
    private var end: CompactionListView.Run?

    init(_ request: Request) throws(Refusal) {
        var faults: [ParameterFault] = []
        let count = request.query.sequence("limit", &faults)?.value ?? 100
        if !(1...Self.runLimit).contains(count) {
            faults.append(ParameterFault("limit", .notAllowed, "1 to \(Self.runLimit)"))
        }
        until = request.query.sequence("before", &faults)
        guard faults.isEmpty else { throw Refusal.judging(faults) }
        (reader, limit) = (request.credential, Int(count))
    }

    var firstQuestion: Query.Subject? {
        var filter = EventFilter()
        filter.resources = .administration
        let actions = [CompactionOrder.startAction, CompactionOrder.endAction]
        filter.require(.any(actions.map { .term(.exact(.uniqueID, Array($0.utf8))) }))
        var request = SliceRequest(
            from: .zero, until: until, form: .records, byteLimit: GatewayLimits.pageBytes,
            filter: filter)
        (request.isFalling, request.matchLimit) = (true, UInt32(2 * limit))
        return .slice(request)
    }

    mutating func advance(
        _ input: ReadInput, _ context: ReaderContext, _ state: GatewayState
    ) throws(Refusal) -> [ExchangeAction] {
        guard case .slice(let slice) = input else { return askFirstQuestion }
        let names = WriterNames(for: reader, now: context.time.now, state)
        var offset = 0
        for place in slice.places where runs.count < limit {
            guard
                let record = try? RecordView(
                    decoding: slice.rows.span, at: offset, end: slice.rows.count)
            else { throw Refusal(.applicationCrash) }
            offset = record.range.upperBound
            take(record, in: slice.rows, at: place, names)
        }
        (until, horizon) = (slice.head.next, horizon ?? slice.head.horizon)
        guard runs.count == limit || slice.head.next == .zero else { return askFirstQuestion }
        let next = runs.count == limit ? runs.last?.sequence : nil
        let respond: @Sendable (ClusterView) -> Response = { [runs, horizon] status in
            var list = CompactionListView()
            (list.runs, list.next) = (runs, next)
            list.expiredThrough = horizon?.recordedThrough
            // The status has the newest run before its end is recorded.
            if let newest = status.compaction?.run, status.serves,
                let offset = runs.firstIndex(where: { $0.startedAt == newest.startedAt })
            {
                (list.runs[offset].result, list.runs[offset].removed) = (
                    newest.state, newest.removed
                )
            }
            return .json(list.jsonBytes)
        }
        return [.carryOut(.withStatus(showsAddresses: false, respond))]
    }

    /// The details of both events have their members under the names that the list uses.
    private mutating func take(
        _ record: RecordView, in bytes: [UInt8], at place: EventPlace, _ names: WriterNames?
    ) {
        guard let notes = record.notes, let details = try? JSONAnswer(parsing: Array(bytes[notes]))
        else { return }
        var run = CompactionListView.Run(details)
        guard bytes[record.uniqueID].elementsEqual(CompactionOrder.startAction.utf8) else {
            run.endedAt = place.startedAt
            return end = end ?? run
        }
        (run.sequence, run.startedAt) = (place.sequence.value, place.startedAt)
        run.policy = details.optionalText("setting", details.document.root) ?? run.policy
        run.isScheduled = details.isTrue("schedule", details.document.root)
        run.writtenBy = String(decoding: bytes[record.writtenBy], as: UTF8.self)
        run.writerName = names?.name(of: record.writtenBy, in: bytes.span) ?? ""
        if let end = end.take(), end.startedAt == run.startedAt {
            (run.result, run.endedAt, run.removed) = (end.result, end.endedAt, end.removed)
        }
        runs.append(run)
    }
}
