import Ledger
import Monitoring
import PeerWire
import Records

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
    /// Returns the runs whose records it needs.
    mutating func take(_ histories: [ScriptHistory], _ context: ScriptContext) -> [Sequence]
    func response(_ reading: ScriptReading, requestID: String) -> Response
}

/// Reads the histories of scripts, and then the records that its view asks for.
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
        if reader.isOver { beginLookup() }
    }

    /// The records are still read: their number is limited, and the response needs them.
    mutating func stop() {
        guard lookup == nil else { return }
        reader.stop()
        beginLookup()
    }

    private mutating func beginLookup() {
        lookup = RunLookup(view.take(reader.histories, context))
    }

    func response(
        horizon: ExpiryHorizon?, requestID: String, _ state: GatewayState
    ) throws(Refusal) -> Response {
        if let failure = reader.failure ?? lookup?.failure {
            throw Refusal(.applicationCrash, failure)
        }
        let reading: ScriptReading = ScriptReading(
            context: context, records: lookup ?? RunLookup([]), isComplete: reader.isComplete,
            horizon: horizon)
        return view.response(reading, requestID: requestID)
    }
}
