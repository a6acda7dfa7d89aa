import Bytes
import JSON
import PeerWire
import Queries
import Records
import Times

// Invariants:
// - the result includes every readable revision that started in the requested period
// - all steps read up to the same sequence

/// Finds the period of recording that covers a period of start times. Signed archives go by the time of
/// recording, which for imported events is that of the import.
struct RecordingPeriod: SliceReport {
    static let parameters: [NativeParameter] = [
        .query("since", .time, "events that started at or after this time"),
        .query("before", .time, "events that started before this time"),
        .query("complete", .flag, "add notes on how a complete archive differs from the period"),
    ]

    static let schema: Schema = .object([
        .optional("recorded_since", .time), .optional("recorded_until", .time),
        .required("notes", .array(.text())),
    ])

    private enum Step {
        /// The first and the last revision that started in the period.
        case oldest, newest
        /// Any revision that was recorded in the period.
        case recorded
        /// The events of the result that started outside the period.
        case others
        case over
    }

    /// Other events that are counted. Beyond it the note says "at least".
    private static let otherLimit: Int = 50_000
    /// A run may end this long after the period without being called late.
    private static let graceMicroseconds: Int = 86_400_000_000

    private let since: Timestamp?
    private let before: Timestamp?
    private let isComplete: Bool
    private let now: Timestamp
    private var step: Step = .oldest
    /// The sequences that the step has yet to read; nil before the first slice.
    private var unread: Range<Sequence>?
    private var oldest: Timestamp?
    private var newest: Timestamp?
    private var hasRecorded: Bool = false
    private var others: Set<[UInt8]> = []
    private var isMalformed: Bool = false
    private(set) var heldBytes: Int = 0

    init(_ request: Request, _ state: GatewayState) throws(Refusal) {
        let times = request.times(state)
        var faults: [ParameterFault] = []
        since = Self.time("since", request.query, times, &faults)
        before = Self.time("before", request.query, times, &faults)
        isComplete = request.query.flag("complete", &faults)
        now = request.time.wall
        if let since, let before, before <= since {
            faults.append(ParameterFault("before", .notAllowed, "a time after since"))
        }
        guard faults.isEmpty else { throw Refusal.judging(faults) }
    }

    private static func time(
        _ name: StaticString, _ query: NativeQuery, _ times: TimeReading,
        _ faults: inout [ParameterFault]
    ) -> Timestamp? {
        guard let text = query.text(name) else { return nil }
        do {
            return try EventCondition.time(text, times)
        } catch {
            faults.append(ParameterFault("\(name)", error.kind, error.detail))
            return nil
        }
    }

    /// The requested period, widened as far as needed. A past period in which nothing was recorded is
    /// left out. Nothing proves a time to come, so a period that has not ended gets no end.
    private var result: (since: Timestamp?, until: Timestamp?) {
        let until = before.flatMap { $0 > now ? nil : $0 }
        guard let oldest else { return (since, until) }
        let end = (newest ?? oldest).advanced(byMicroseconds: 1)
        guard hasRecorded || until == nil else { return (since.map { _ in oldest }, end) }
        return (since.map { min($0, oldest) }, until.map { max($0, end) })
    }

    var isOver: Bool { isMalformed || step == .over }

    func question(_ reached: EventFilter) -> SliceRequest {
        var started = reached
        (started.since, started.untilTime) = (since, before)
        var filter = reached
        switch step {
        case .oldest, .newest, .over: filter = started
        case .recorded: (filter.recordedSince, filter.recordedUntil) = (since, before)
        case .others:
            (filter.recordedSince, filter.recordedUntil) = result
            for period in started.expression.conjuncts { filter.require(.not(period)) }
        }
        var request = SliceRequest(
            from: unread?.lowerBound ?? .zero, until: unread?.upperBound, form: .rows,
            byteLimit: GatewayLimits.pageBytes, filter: filter)
        (request.isFalling, request.matchLimit) = (step == .newest, step == .others ? .max : 1)
        return request
    }

    mutating func take(_ slice: Slice, end: Sequence) {
        guard since != nil || before != nil else { return step = .over }
        for line in slice.rows.split(separator: 0x0A) { add(Array(line)) }
        let read = unread ?? Sequence.zero..<end
        let next = min(max(slice.head.next, read.lowerBound), read.upperBound)
        let rest = step == .newest ? read.lowerBound..<next : next..<read.upperBound
        let hasEnough = step == .others ? others.count >= Self.otherLimit : !slice.rows.isEmpty
        guard hasEnough || rest.isEmpty else { return unread = rest }
        unread = Sequence.zero..<end
        step =
            switch step {
            case .oldest where oldest != nil: .newest
            case .newest: .recorded
            case .oldest, .recorded: isComplete ? .others : .over
            case .others, .over: .over
            }
    }

    private mutating func add(_ line: [UInt8]) {
        guard step != .recorded else { return hasRecorded = true }
        guard let row = try? JSONAnswer(parsing: ErasureListing.withoutContent(line)),
            let time = RFC3339.timestamp(row.text("recorded_at", row.document.root))
        else { return isMalformed = true }
        if step == .oldest { oldest = time }
        if step == .newest { newest = time }
        let id = Array(row.text("unique_id", row.document.root).utf8)
        if step == .others, others.insert(id).inserted { heldBytes += id.count + 48 }
    }

    private var notes: [String] {
        var notes: [String] = []
        if let late = before?.advanced(byMicroseconds: Self.graceMicroseconds), let oldest {
            if oldest > late {
                notes.append(
                    "These events were imported into Daybook after they happened. The archive "
                        + "proves that they were not changed or removed since the import.")
            } else if newest ?? oldest > late {
                notes.append(
                    "Some of these events were imported or changed later. The archive has "
                        + "everything that Daybook recorded until then.")
            }
        }
        guard !others.isEmpty else { return notes }
        let count =
            (others.count < Self.otherLimit ? "" : "at least ")
            + Counted.text(others.count, "event")
        return notes + ["The file will also have \(count) from outside this period."]
    }

    func response(to search: SearchRun, requestID: String) throws(Refusal) -> Response {
        guard !isMalformed else { throw Refusal(.applicationCrash, "A node sent a malformed row.") }
        return .json([
            "recorded_since": result.since, "recorded_until": result.until,
            "notes": isComplete ? notes : [],
        ])
    }
}
