import Ledger
import Monitoring
import PeerWire
import Records
import Times

/// What scripts are judged by, as it was when the request came.
struct ScriptContext: Sendable {
    let now: Timestamp
    let days: ScriptDays
    let zones: TimeZones
    let directory: Directory?
}

/// What a `ScriptReport` has read.
struct ScriptReading {
    let context: ScriptContext
    let records: RunLookup
    /// False if a limit or the time has cut the histories.
    let isComplete: Bool
    let horizon: ExpiryHorizon?
}

/// A response that is made of the histories of scripts, and the records of some of their runs.
protocol ScriptView: Sendable {
    func shows(_ history: ScriptHistory) -> Bool
    /// Returns the runs whose records it needs.
    mutating func take(_ scripts: [ScriptSummary], _ context: ScriptContext) -> [Sequence]
    func response(_ reading: ScriptReading, requestID: String) -> Response
}

/// Reads the histories of scripts, judges them, and then reads the records that its view asks for.
struct ScriptReport<View: ScriptView>: SliceReport {
    /// Runs that are judged in one step, some 5 ms. Then an empty read lets others have theirs.
    private static var runsPerTurn: Int { 20_000 }
    /// What judging a host costs beside its runs, in runs.
    private static var hostWork: Int { 100 }

    private let context: ScriptContext
    private var view: View
    private var reader: HistoryReader
    private var judgedCount: Int = 0
    private var scripts: [ScriptSummary] = []
    /// nil while the histories are read and judged.
    private var lookup: RunLookup?

    init(_ view: View, _ context: ScriptContext) {
        self.view = view
        self.context = context
        // A day more, because days can have 25 hours.
        let days: Int = max(context.days.all.count + 1, HistoryWindow.standardDays)
        reader = HistoryReader(now: context.now, days: days)
    }

    var isOver: Bool { reader.failure != nil || lookup?.isOver == true }

    var heldBytes: Int { reader.heldBytes + (lookup?.heldBytes ?? 0) }

    func question(_ filter: EventFilter) -> SliceRequest {
        if let lookup { return lookup.question(reach: filter.reach) }
        guard reader.isOver else { return reader.question(filter) }
        return SliceRequest(
            from: .zero, until: .zero, form: .count, byteLimit: 1_024, filter: EventFilter())
    }

    mutating func take(_ slice: Slice, end: Sequence) {
        guard lookup == nil else {
            lookup?.take(slice)
            return
        }
        reader.take(slice, end: end)
        if reader.isOver { judge() }
    }

    /// What was read is still judged and looked up: it is limited, and the response needs it.
    mutating func stop() { reader.stop() }

    private mutating func judge() {
        var work: Int = 0
        for history in reader.histories[judgedCount...] {
            guard work < Self.runsPerTurn else { return }
            judgedCount += 1
            guard view.shows(history), let script = ScriptSummary(history, context) else {
                continue
            }
            scripts.append(script)
            work += history.hosts.reduce(0) { $0 + Self.hostWork + $1.runs.count }
        }
        lookup = RunLookup(view.take(scripts, context))
        scripts = []
    }

    func response(
        horizon: ExpiryHorizon?, requestID: String
    ) throws(Refusal) -> Response {
        if let failure = reader.failure ?? lookup?.failure {
            throw Refusal(.applicationCrash, failure)
        }
        let reading = ScriptReading(
            context: context, records: lookup ?? RunLookup([]), isComplete: reader.isComplete,
            horizon: horizon)
        return view.response(reading, requestID: requestID)
    }
}
