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
    private let context: ScriptContext
    private var view: View
    private var reader: HistoryReader
    /// nil while the histories are read.
    private var lookup: RunLookup?

    init(_ view: View, _ context: ScriptContext) {
        self.view = view
        self.context = context
        // A day more, because days can have 25 hours.
        let days: Int = max(context.days.all.count + 1, HistoryWindow.standardDays)
        reader = HistoryReader(now: context.now, days: days)
    }

    var isOver: Bool { reader.failure != nil || lookup?.isOver == true }

    var newerParameters: [String] { ["the run histories of scripts"] }
    var heldBytes: Int { reader.heldBytes + (lookup?.heldBytes ?? 0) }

    func question(_ filter: EventFilter) -> SliceRequest {
        lookup?.question(reach: filter.reach) ?? reader.question(filter)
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
    mutating func stop() {
        reader.stop()
        if lookup == nil { judge() }
    }

    private mutating func judge() {
        let scripts = reader.histories.filter(view.shows).compactMap { ScriptSummary($0, context) }
        lookup = RunLookup(view.take(scripts, context))
    }

    func response(to search: SearchRun, requestID: String) throws(Refusal) -> Response {
        if let failure = reader.failure ?? lookup?.failure {
            throw Refusal(.applicationCrash, failure)
        }
        let reading = ScriptReading(
            context: context, records: lookup ?? RunLookup([]), isComplete: reader.isComplete,
            horizon: search.horizon)
        return view.response(reading, requestID: requestID)
    }
}
