import ExportFormat
import JSON
import PeerWire
import Records

/// Where the log was at some times. Sequences have no gaps, so their differences count what was recorded.
struct VolumeSearch: SliceReport {
    static let schema: Schema = .object([
        .required(
            "buckets",
            .array(.object([.required("time", .time), .required("sequence", .integer())]))),
        .required("until", .integer()), .required("recorded_until", .time),
        .optional("expired", ExpiryHorizon.schema),
        .optional("may_lack", MissingEvents.schema),
    ])

    /// Parts of the time, at most.
    static let largestCount: UInt64 = 1_000

    private let count: Int
    private let until: Timestamp
    private var times: [Timestamp] = []
    private var from = Sequence.zero
    private var recording: RecordingTimes?
    /// Whether the last bucket reaches to the end of the log, whose time is ahead.
    private var isOpenEnded: Bool = false
    private(set) var moments: [(time: Timestamp, sequence: Sequence)] = []

    /// `since`: nil for the log's beginning.
    init(count: Int, since: Timestamp?, until: Timestamp) {
        self.count = count
        self.until = until
        if let since { begin(since) }
    }

    /// Makes it refuse buckets that a wrong clock would falsify.
    mutating func follow(_ recording: RecordingTimes) throws(Refusal) {
        self.recording = recording
        isOpenEnded = try recording.end(until, in: "recorded_until") == nil
    }

    private mutating func begin(_ since: Timestamp) {
        let length = max(until.microseconds - since.microseconds, 0)
        times = (0...count).map { part in
            since.advanced(
                byMicroseconds: Int(length) / count * part + Int(length) % count * part / count)
        }
    }

    var isOver: Bool { !times.isEmpty && moments.count == times.count }

    /// Requests the first event of any kind recorded at or after the next of `times`.
    func question(_: EventFilter) -> SliceRequest {
        var filter = EventFilter()
        filter.resources = .all
        if !times.isEmpty { filter.recordedSince = times[moments.count] }
        if isOpenEnded, moments.count == count { filter.recordedSince = RecordingTimes.endOfTime }
        var slice = SliceRequest(
            from: from, until: nil, form: .moments, byteLimit: GatewayLimits.pageBytes,
            filter: filter)
        slice.matchLimit = 1
        return slice
    }

    mutating func take(_ slice: Slice, end _: Sequence) {
        let found = slice.places.first
        from = found?.sequence ?? max(slice.head.next, from)
        guard found != nil || from >= slice.head.end else { return }
        if times.isEmpty {
            begin(min(found?.startedAt ?? until, until))
        } else {
            moments.append((times[moments.count], from))
        }
    }

    func response(to search: SearchRun, requestID _: String) throws(Refusal) -> Response {
        for time in times.dropLast() { try recording?.validate(time, in: "recorded_since") }
        let buckets: [JSONObject] = moments.dropLast().map {
            ["time": $0.time, "sequence": $0.sequence.value]
        }
        var object: JSONObject = [
            "buckets": buckets, "until": moments.last?.sequence.value,
            "recorded_until": moments.last?.time,
            "expired": search.horizon?.json(search.missing),
        ]
        object += search.missing.json
        return .json(object)
    }
}
