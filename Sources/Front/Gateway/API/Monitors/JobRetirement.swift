import PeerWire
import Records

/// Finds the newest run of a job, and retires the job as of that run. A misspelled name must not look like
/// a job that is no longer watched.
struct JobRetirement: BufferedReader {
    let access: EventAccess
    let filter: EventFilter
    /// Makes the command from the sequence of that run.
    let command: @Sendable (Sequence) -> RequestPlan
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
        if let run = slice.places.first { return [.carryOut(command(run.sequence))] }
        until = slice.head.next
        guard slice.head.next == .zero else { return askFirstQuestion }
        let message: String = "No run of this script, file and application was found on this host."
        return [.respond(.problem(404, "no-such-script", message, context.requestID))]
    }
}
