import Bytes
import PeerWire
package import Records

/// Which events a subscription or sink selects: its `filters` and `search.term`.
package struct SubscriptionFilter {
    let filters: [String]
    let term: String

    /// Reads them from the body, and adds their errors to the request's.
    init(_ request: inout Request, _ bytes: Span<UInt8>, _ state: GatewayState) {
        term = request.parameters.text(.searchTerm) ?? ""
        filters = request.parameters.texts(.filters, bytes, limit: IndexRequest.filterLimit) ?? []
        if filters.reduce(0, { $0 + $1.utf8.count }) > GatewayLimits.storedFilterBytes {
            request.parameters.fault(
                .filters, .tooLong, "\(GatewayLimits.storedFilterBytes) bytes in all at most")
        }
        _ = Self.parse(
            filters, term, of: request.credential.application, &request.parameters, state)
    }

    /// Whether the row has exactly these conditions.
    func isThat(of row: SubscriptionRow) -> Bool {
        row.filters.hasSameBytes(as: filters) && row.term.hasSameBytes(as: term)
    }

    /// The events that the row selects, whoever owns them.
    package static func filter(of row: SubscriptionRow, _ state: GatewayState) -> EventFilter {
        // Its conditions were validated when they were stored.
        var unused: ParameterReader = ParameterReader(route: SubscriptionRoutes.create)
        return parse(row.filters, row.term, of: row.application, &unused, state)
    }

    private static func parse(
        _ filters: [String], _ term: String, of application: String,
        _ parameters: inout ParameterReader, _ state: GatewayState
    ) -> EventFilter {
        var search: IndexRequest = IndexRequest()
        (search.term, search.filters) = (term, filters)
        return EventSelection.searchFilter(&parameters, search, state.times(of: application))
    }
}
