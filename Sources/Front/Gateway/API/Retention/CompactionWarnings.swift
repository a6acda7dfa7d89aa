import Diagnosis
import JSON
import Ledger
import PeerWire
import Records

/// Warns of effects that the figures of a dry run do not show, and of the sinks and subscriptions
/// that a run does not wait for.
struct CompactionWarnings: BufferedReader {
    static let schema: Schema = .object([
        .required("warnings", .array(.text())), .required("lagging_readers", .array(.text())),
        .required("notes", .array(.text())), .optional("backups", .text()),
        .required("advice", .of(CompactionAdvice.self)),
    ])

    /// Subscriptions that are named. The others are counted.
    private static let namedLimit: Int = 20
    private static let consequence: String =
        "would miss any unread revisions that this compaction removes"
    private static let ageNote: String =
        "an event's age counts from when Daybook recorded it, not from when it started. So imported "
        + "history stays for the whole period after its import. To delete it sooner, erase it by date"
    private static let pastNote: String =
        "a search as of a past moment cannot show the earlier revisions that this removes"

    private let policy: CompactionPolicy
    /// The sums of the caller's preview.
    private let bytes: (rewritten: UInt64, freed: UInt64)
    /// nil if the caller may not compact.
    private let backups: BackupsView?
    /// nil if the caller may not list them all.
    private let sinks: [SubscriptionRow]?
    private let subscriptions: [SubscriptionRow]?
    /// The sequences that some reader has yet to read, and that may have the newest audit event.
    private var unread: Range<Sequence>

    init(_ request: Request, _ state: GatewayState) throws(Refusal) {
        let text = request.query.word("policy") ?? "latest"
        guard let order = CompactionOrder(byHand: text) ?? CompactionOrder(text, sealsFirst: false)
        else {
            throw Refusal.judging([
                ParameterFault("policy", .unrecognized, CompactionOrder.policySyntax)
            ])
        }
        policy = order.policy
        var faults: [ParameterFault] = []
        bytes = (
            request.query.sequence("rewritten_bytes", &faults)?.value ?? 0,
            request.query.sequence("freed_bytes", &faults)?.value ?? 0
        )
        let isCounted = request.query.flag("counted", &faults)
        guard faults.isEmpty else { throw Refusal.judging(faults) }
        let book =
            request.reachesAll(("compactions", "create"), state) ? state.directory?.backups : nil
        backups = book.map { BackupStatus.view($0, now: request.time.wall) }
        let readers = ListedReaders(request, state)
        sinks = readers.sinks.map { isCounted ? [] : $0 }
        subscriptions = readers.subscriptions.map { isCounted ? [] : $0 }
        unread =
            ((sinks ?? []) + (subscriptions ?? [])).map(\.position).reduce(
                state.logEnd, min)..<state.logEnd
    }

    var firstQuestion: Query.Subject? {
        guard !unread.isEmpty else { return nil }
        var request = SliceRequest(
            from: unread.lowerBound, until: unread.upperBound, form: .places,
            byteLimit: GatewayLimits.pageBytes, filter: EventFilter())
        (request.isFalling, request.matchLimit) = (true, 1)
        return .slice(request)
    }

    mutating func advance(
        _ input: ReadInput, _ context: ReaderContext, _ state: GatewayState
    ) -> [ExchangeAction] {
        var newest: Sequence?
        if case .slice(let slice) = input {
            newest = slice.places.first?.sequence
            unread = unread.lowerBound..<max(unread.lowerBound, slice.head.next)
        }
        if newest == nil, !unread.isEmpty { return askFirstQuestion }
        let end = newest?.advanced(by: 1) ?? .zero
        let readers =
            sinkLines(end: end, at: context.time.wall, state) + subscriptionLines(end: end, state)
        let respond: @Sendable (ClusterView) -> Response = { [policy, bytes, backups] status in
            var body: [UInt8] = []
            var object = JSONObjectWriter(to: &body)
            object.member(
                "warnings", CompactionObstacles(status: status).dryRunWarnings(for: policy),
                to: &body)
            object.member("lagging_readers", readers, to: &body)
            let isByAge = policy == .expire || policy == .newerThan
            let notes = isByAge ? [Self.ageNote] : policy == .latest ? [Self.pastNote] : []
            object.member("notes", notes, to: &body)
            let disk = status.node(status.leader).map { DiskAccount($0, backups) }
            if let note = disk?.backupNote(rewritten: bytes.rewritten, freed: bytes.freed) {
                object.member("backups", note, to: &body)
            }
            object.name("advice", to: &body)
            CompactionAdvice(for: policy, status).appendJSON(to: &body)
            object.close(to: &body)
            return .json(body)
        }
        return [.carryOut(.withStatus(showsAddresses: false, respond))]
    }

    /// `end`: only administrative events follow, which only an expiry removes.
    private func sinkLines(end: Sequence, at time: Timestamp, _ state: GatewayState) -> [String] {
        guard let sinks else {
            return ["sinks could not be listed: any that lag \(Self.consequence)"]
        }
        return sinks.compactMap { row -> String? in
            guard let sink = row.sink else { return nil }
            let losesLogins = policy == .expire && sink.options.contains(.administration)
            let skipped = sink.history.skippedCount
            guard row.position < (losesLogins ? state.logEnd : end) || skipped > 0 else {
                return nil
            }
            return
                "sink \(row.name): \(SinkJSON.state(of: row, sink, at: time)), \(row.behind(state.logEnd)) behind"
                + (skipped > 0 ? ", \(skipped) skipped" : "") + ": it \(Self.consequence)"
        }
    }

    private func subscriptionLines(end: Sequence, _ state: GatewayState) -> [String] {
        guard let late = subscriptions?.filter({ $0.position < end }) else {
            return ["subscriptions could not be listed: any that lag \(Self.consequence)"]
        }
        let lines = late.prefix(Self.namedLimit).map { row in
            "subscription \(row.name)\(row.application.isEmpty ? "" : " of \(row.application)"): "
                + "\(row.behind(state.logEnd)) behind: it \(Self.consequence)"
        }
        let others = late.count - lines.count
        return lines
            + (others > 0 ? ["\(others) more are behind: see `daybook subscription list`"] : [])
    }
}
