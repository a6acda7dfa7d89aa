import PeerWire
import Records

/// Finds the newest run of a script or job before it is dismissed or retired. A misspelled name must not
/// look like a change with an effect.
struct NewestRunSearch: BufferedReader {
    let access: EventAccess
    let filter: EventFilter
    /// Makes the next plan from the newest run's sequence, which is nil if there is no run.
    let plan: @Sendable (Sequence?) -> RequestPlan
    /// Where the search goes on; nil at the end of the log.
    var until: Sequence?

    var grant: EventAccess? { access }

    var firstQuestion: Query.Subject? {
        var request = SliceRequest(
            from: .zero, until: until, form: .places, byteLimit: GatewayLimits.pageBytes,
            filter: filter)
        (request.isFalling, request.matchLimit) = (true, 1)
        return .slice(request)
    }

    mutating func advance(
        _ input: ReadInput, _ context: ReaderContext, _ state: GatewayState
    ) -> [ExchangeAction] {
        guard case .slice(let slice) = input else { return askFirstQuestion }
        if let run = slice.places.first { return [.carryOut(plan(run.sequence))] }
        until = slice.head.next
        return slice.head.next == .zero ? [.carryOut(plan(nil))] : askFirstQuestion
    }
}
