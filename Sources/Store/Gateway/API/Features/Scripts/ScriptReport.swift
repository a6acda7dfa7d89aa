import Ledger
import Monitoring
import PeerWire
import Records
import Times

/// The inputs for assessing scripts, as of the request's arrival.
struct ScriptContext: Sendable {
    let now: Timestamp
    let days: ScriptDays
    let zones: TimeZones
    let directory: Directory?
    let patternless: PatternlessRuns?
}

/// The data that a `ScriptReport` has read.
struct ScriptReading {
    let context: ScriptContext
    let records: RunLookup
    /// False if a limit, the time or damage has cut the histories.
    let isComplete: Bool
    /// Whether damaged events were skipped.
    let hasGaps: Bool
    let horizon: ExpiryHorizon?
    let missing: MissingEvents
    /// `ScriptIncidents.unplacedCount`; 0 for a reader of one application.
    let unplacedIncidents: Int
}

/// A response that is made of the histories of scripts, and the records of some of their runs.
protocol ScriptView: Sendable {
    func shows(_ history: ScriptHistory) -> Bool
    /// Returns the runs whose records it needs.
    mutating func take(_ scripts: [ScriptSummary], _ context: ScriptContext) -> [Sequence]
    func response(_ reading: ScriptReading, requestID: String) -> Response
}

/// Reads the histories of scripts and the runs that place incidents, judges the scripts, and then reads the
/// records that its view asks for.
struct ScriptReport<View: ScriptView>: SliceReport {
    private let context: ScriptContext
    private let firstStart: Timestamp
    private var view: View
    private var reader: HistoryReader
    /// Both are nil while the histories are read.
    private var incidents: ScriptIncidents?
    private var lookup: RunLookup?
    private var isJudged: Bool = false
    private var hasGaps: Bool = false

    init(_ view: View, _ context: ScriptContext) {
        self.view = view
        self.context = context
        // A day more, because days can have 25 hours.
        let days: Int = max(context.days.all.count + 1, HistoryWindow.standardDays)
        reader = HistoryReader(now: context.now, days: days)
        firstStart = context.now.advanced(byMicroseconds: -days * 86_400_000_000)
    }

    var isOver: Bool { reader.failure != nil || lookup?.isOver == true }

    var skipsDamage: Bool { true }
    var heldBytes: Int { reader.heldBytes + (lookup?.heldBytes ?? 0) }

    func question(_ filter: EventFilter) -> SliceRequest {
        lookup?.question(reach: filter.reach) ?? reader.question(filter)
    }

    /// The figures come from current revisions. The other questions only add details.
    func reportsMissing(in question: SliceRequest) -> Bool { question.filter.newestBefore != nil }

    mutating func take(_ slice: Slice, end: Sequence) {
        if slice.isGap { hasGaps = true }
        if lookup == nil { reader.take(slice, end: end) } else { lookup?.take(slice) }
        advance()
    }

    /// Stops reading. Runs already read are still assessed and looked up: that work is bounded, and
    /// the response needs it.
    mutating func stop() {
        reader.stop()
        advance()
    }

    private mutating func advance() {
        guard reader.isOver, !isJudged else { return }
        var found = incidents ?? ScriptIncidents(context.directory?.monitors ?? MonitorBook())
        let records: RunLookup = lookup ?? RunLookup(found.neededRuns)
        defer { incidents = found }
        lookup = records
        guard records.isOver, records.failure == nil else { return }
        found.place(by: records)
        let scripts = reader.histories.filter(view.shows).compactMap {
            ScriptSummary($0, context, incidents: found.byMark)
        }
        (lookup, isJudged) = (RunLookup(view.take(scripts, context)), true)
    }

    func response(to search: SearchRun, requestID: String) throws(Refusal) -> Response {
        if let failure = reader.failure ?? lookup?.failure {
            throw Refusal(.applicationCrash, failure)
        }
        // The read spans the whole log, to find old scripts. The figures are only of its last days.
        var (missing, period) = (search.missing, EventFilter())
        period.since = firstStart
        if let horizon = search.horizon,
            !MissingCheck().isTouched(through: horizon.recordedThrough, period)
        {
            missing.remove(.expired)
        }
        let reading = ScriptReading(
            context: context, records: lookup ?? RunLookup([]),
            isComplete: reader.isComplete && !hasGaps, hasGaps: hasGaps,
            horizon: search.horizon, missing: missing,
            unplacedIncidents: search.access.reach.auditEvents == .all
                ? incidents?.unplacedCount ?? 0 : 0)
        return view.response(reading, requestID: requestID)
    }
}
