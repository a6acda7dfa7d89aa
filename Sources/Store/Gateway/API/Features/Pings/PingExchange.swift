import Ledger
import PeerWire
import Records

// Invariant: a ping is stored only over the revision that it has read. If another ping came between,
// at any gateway, it reads again.

/// Finds the run that a ping belongs to, stores the ping, and responds.
///
/// Nodes do the search, backwards and slice by slice. A `rid` is looked up in the index of revisions.
struct PingExchange: BufferedReader {
    private enum Step {
        case newestRun
        /// The newest run is over. Nodes leave out replaced revisions of places, but not of records.
        case placeOfOpenRun
        case recordOfOpenRun
    }

    private let ping: Ping
    private let key: Credential
    /// Selects the run of the `rid`, or else the job's runs.
    private let filter: EventFilter
    /// The run with the latest start so far.
    private var found: PingedRun?
    /// Where the search goes on; nil at the end of the log.
    private var until: Sequence?
    private var step: Step = .newestRun
    private var attempts: Int = 0

    init(_ ping: Ping, by key: Credential, _ state: GatewayState) {
        var filter = EventFilter()
        filter.reach = EventReach(
            auditEvents: .own, administration: .own,
            of: state.directory?.application(key.application))
        filter.uniqueID = ping.runID
        if ping.runID == nil {
            (filter.scriptName, filter.hostName) = (ping.path.slug, ping.host)
            filter.fileName = PingedRun.fileName
            let period = GatewayLimits.pingOpenDays * 86_400_000_000
            filter.since = Timestamp(microseconds: ping.time.microseconds - Int64(period))
            filter.recordedSince = filter.since
        }
        self.ping = ping
        self.key = key
        self.filter = filter
    }

    var firstQuestion: Query.Subject? {
        guard ping.runID != nil || ping.path.signal != .start else { return nil }
        var wanted = filter
        if step == .placeOfOpenRun {
            (wanted.state, wanted.newestBefore) = (.running, .greatest)
            (wanted.since, wanted.recordedSince) = (overlapSince, overlapSince)
        }
        if let found {
            wanted.since = found.startedAt.advanced(byMicroseconds: 1)
            wanted.recordedSince = found.startedAt
        }
        var request = SliceRequest(
            from: .zero, until: until, form: step == .placeOfOpenRun ? .places : .records,
            byteLimit: GatewayLimits.pageBytes,
            filter: wanted)
        (request.isFalling, request.matchLimit) = (true, 1)
        return .slice(request)
    }

    mutating func advance(
        _ input: ReadInput, _ context: ReaderContext, _ state: GatewayState
    ) throws(Refusal) -> [ExchangeAction] {
        switch input {
        case .slice(let slice):
            guard try !take(slice) || beginOverlapSearch(), let question = firstQuestion else {
                return store(state)
            }
            return [.ask(.after(slice.head.end), question)]
        case .receipt(let receipt):
            switch receipt.verdict {
            case .appended, .duplicate, .erased: return [.respond(PingRoutes.accepted)]
            case .conflict: return try begin(state)
            case .tokenRefused: return [.respond(PingRoutes.unknownKey(context.requestID))]
            case .foreign: throw Refusal(.permissionDenied, "Another application has this run.")
            case .unjudged: throw Refusal.unjudged
            }
        default: return try begin(state)
        }
    }

    private mutating func begin(_ state: GatewayState) throws(Refusal) -> [ExchangeAction] {
        guard attempts < GatewayLimits.pingAttempts else {
            throw Refusal(
                .notReady, "Too many pings change this run at once. Send it again.",
                reason: .overloaded)
        }
        attempts += 1
        (found, until, step) = (nil, nil, .newestRun)
        return firstQuestion == nil ? store(state) : askFirstQuestion
    }

    /// True if the search is over. After a later revision it goes on, because another run may have
    /// started since that run did.
    private mutating func take(_ slice: Slice) throws(Refusal) -> Bool {
        until = slice.head.next
        guard let place = slice.places.first else { return until == .zero }
        if step == .placeOfOpenRun {
            (until, step) = (place.sequence.advanced(by: 1), .recordOfOpenRun)
            return false
        }
        let rows = slice.rows
        guard let record = try? RecordView(decoding: rows.span, at: 0, end: rows.count) else {
            throw Refusal(.applicationCrash)
        }
        found = PingedRun(record, in: rows.span)
        return step == .recordOfOpenRun || until == .zero || ping.runID != nil
            || record.revision == Revision(1)
    }

    /// The earliest start of an open run that is found behind a newer one.
    private var overlapSince: Timestamp {
        let period = Int64(GatewayLimits.pingOverlapHours) * 3_600_000_000
        return Timestamp(microseconds: ping.time.microseconds - period)
    }

    /// False if the search has its result.
    private mutating func beginOverlapSearch() -> Bool {
        guard ping.runID == nil, step == .newestRun, let found,
            !found.isOpen,
            found.startedAt >= overlapSince
        else { return false }
        (self.found, until, step) = (nil, nil, .placeOfOpenRun)
        return true
    }

    private func store(_ state: GatewayState) -> [ExchangeAction] {
        guard let run = PingedRun.after(ping, found: found) else {
            return [.respond(PingRoutes.accepted)]
        }
        return [.append(run.record(of: ping, by: key, hash: state.hash), expected: run.revision)]
    }
}
