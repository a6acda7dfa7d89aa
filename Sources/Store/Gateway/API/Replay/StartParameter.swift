import PeerWire
import Queries
import Records

/// The first sequence that a reader is to get.
struct StartPosition: Sendable {
    let sequence: Sequence
    /// Set if a time led somewhere that its author may not expect.
    var hint: String?
}

/// The parameter `from` of replays, subscriptions and sinks: a sequence, or a time as `as_of` reads it.
struct StartParameter {
    static let native: NativeParameter = .query(
        "from", .moment, "the first sequence, or the time from which revisions were recorded")

    /// nil without the parameter, and until `search` has run.
    private(set) var position: StartPosition?
    /// The plan that finds a time's sequence, and then plans the request again.
    private(set) var search: RequestPlan?

    var sequence: Sequence? { position?.sequence }

    init(inQueryOf request: Request, _ faults: inout [ParameterFault], _ state: GatewayState) {
        guard !readTime(request.query.word("from"), request, &faults, state) else { return }
        position = request.query.sequence("from", &faults).map { StartPosition(sequence: $0) }
    }

    init(inBodyOf request: inout Request, _ bytes: Span<UInt8>, _ state: GatewayState) {
        var faults: [ParameterFault] = []
        if case .text(let range) = request.parameters.set[.from],
            case let text = String(decoding: request.parameters.set.text[range], as: UTF8.self),
            readTime(text, request, &faults, state)
        {
            request.parameters.faults += faults
            return
        }
        position = request.parameters.number(.from, in: 0...Int64(Sequence.greatest.value), bytes)
            .map { StartPosition(sequence: Sequence(UInt64($0))) }
    }

    /// Returns false if the text is missing or a number.
    private mutating func readTime(
        _ text: String?, _ request: Request, _ faults: inout [ParameterFault], _ state: GatewayState
    ) -> Bool {
        guard let text, !text.isEmpty else { return false }
        var errors: [ParameterFault] = []
        let times = request.times(state)
        switch AsOfParameter.moment(text, now: request.time.wall, times, &errors) {
        case .sequence: return false
        case .time(let period):
            position = request.memo.start
            let isStale = request.query.knows("stale") && request.query.flag("stale", &errors)
            guard position == nil else { break }
            let recording = RecordingTimes(state, now: request.time.wall)
            var found = TimeSearch(period.lowerBound, isStale: isStale)
            found.startsAtEnd = recording.startsAtEnd(period.lowerBound)
            do throws(Refusal) {
                if !found.startsAtEnd { try recording.validate(period.lowerBound, in: "from") }
                search = .readLog(found)
            } catch { faults += error.faults }
        case nil:
            let detail =
                "a sequence or a time, such as 2026-03-01: " + errors.map(\.detail).joined()
            faults.append(ParameterFault("from", .wrongType, detail))
        }
        return true
    }
}

/// Finds the first record at or after a time. Nodes bisect their segments and entries for it.
struct TimeSearch: BufferedReader {
    private let time: Timestamp
    private let isStale: Bool
    private var next: Sequence = .zero
    /// Set if events that were recorded since `time` have expired.
    private var horizon: ExpiryHorizon?
    /// The time is the present, and the log's time is ahead of it.
    var startsAtEnd: Bool = false

    init(_ time: Timestamp, isStale: Bool) { (self.time, self.isStale) = (time, isStale) }

    var firstQuestion: Query.Subject? { nil }

    private var ask: [ExchangeAction] {
        let since: Timestamp = startsAtEnd ? RecordingTimes.endOfTime : time
        return [
            .ask(
                isStale ? .stale : .linearizable,
                .slice(.firstRecord(from: next, recordedSince: since)))
        ]
    }

    mutating func advance(
        _ input: ReadInput, _ context: ReaderContext, _ state: GatewayState
    ) throws(Refusal) -> [ExchangeAction] {
        guard case .slice(let slice) = input else { return ask }
        (next, horizon) = (max(next, slice.head.next), horizon ?? slice.head.horizon)
        let found = slice.places.first?.sequence
        guard found != nil || next >= slice.head.end else { return ask }
        var position = StartPosition(sequence: found ?? slice.head.end)
        if let horizon {
            // Expired events have no times. A start among them has readers told of the gap.
            position = StartPosition(
                sequence: min(position.sequence, horizon.before.advanced(by: -1)),
                hint:
                    "events recorded through \(RFC3339.text(horizon.recordedThrough)) may have expired"
            )
        } else if found == nil {
            try AsOfParameter.refuseFuture(time, in: "from", now: context.time.wall)
            position.hint =
                "nothing was recorded since \(RFC3339.text(time)), so it begins at the end of the log"
        }
        var memo = RequestMemo()
        memo.start = position
        return [.noteLogEnd(slice.head.end), .remember(memo), .planAgain]
    }
}

extension SliceRequest {
    /// Asks for the sequence of the first record or stub, of any resource.
    static func firstRecord(from: Sequence, recordedSince time: Timestamp?) -> SliceRequest {
        var request = SliceRequest(
            from: from, until: nil, form: .moments, byteLimit: GatewayLimits.pageBytes,
            filter: EventFilter())
        (request.matchLimit, request.filter.resources) = (1, .all)
        request.filter.recordedSince = time
        return request
    }
}
