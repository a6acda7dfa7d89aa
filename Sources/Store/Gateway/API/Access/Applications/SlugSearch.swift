import PeerWire
import Records

/// Finds out whether the log has events that an application with this slug would own. Erased and expired
/// events do not count.
struct SlugSearch: BufferedReader {
    let surface: Route.Surface = .compatible
    let slug: String
    /// The kinds of events that are still to look for.
    var wanted: [EventFilter.Resources]
    /// Continues the request with the kinds that were found.
    let then: @Sendable ([EventFilter.Resources]) throws(Refusal) -> RequestPlan
    var found: [EventFilter.Resources] = []
    /// Where the search goes on; nil at the end of the log.
    var until: Sequence?

    var firstQuestion: Query.Subject? {
        guard let resources = wanted.first else { return nil }
        var filter = EventFilter()
        filter.resources = resources
        filter.values = [AttributeValue(.application, Array(slug.utf8))]
        // Without the revisions that it wrote of other applications' events.
        filter.reach = EventReach(
            auditEvents: .own, administration: .own, application: Array(slug.utf8), number: 0)
        var request = SliceRequest(
            from: .zero, until: until, form: .places, byteLimit: GatewayLimits.pageBytes,
            filter: filter)
        (request.isFalling, request.matchLimit) = (true, 1)
        return .slice(request)
    }

    mutating func advance(
        _ input: ReadInput, _ context: ReaderContext, _ state: GatewayState
    ) throws(Refusal) -> [ExchangeAction] {
        guard case .slice(let slice) = input, let resources = wanted.first else {
            return askFirstQuestion
        }
        until = slice.head.next
        if !slice.places.isEmpty { found.append(resources) }
        if !slice.places.isEmpty || until == .zero {
            wanted.removeFirst()
            until = nil
        }
        return wanted.isEmpty ? [.carryOut(try then(found).validated())] : askFirstQuestion
    }
}
