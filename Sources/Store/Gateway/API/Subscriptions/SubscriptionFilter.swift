import Bytes
import ExportFormat
package import Ledger
import PeerWire
import Queries
package import Records
package import Times

/// Which events a subscription or sink selects: its `filters`, `search.term` and `q`.
package struct SubscriptionFilter {
    /// A stored condition that this gateway cannot parse. Without it, more events would be selected.
    package struct StoredConditionError: Error, Equatable {
        /// Quotes nothing of the condition: as the reason of a pause it cannot be erased.
        package let message: String
    }

    /// The parameters that set them.
    static let parameters: [RouteParameter] = [
        .optional(.filters, .filters), .optional(.searchTerm, .searchTerm),
        .optional(.query, .query),
    ]

    let filters: [String]
    let term: String
    /// Empty if it was blank.
    let query: String

    /// Reads them from the body, and adds their errors to the request's. Times are read as those of
    /// `application`, as they will be once they are stored.
    init(
        _ request: inout Request, _ bytes: Span<UInt8>, application: String,
        existing: SubscriptionRow?, _ state: GatewayState
    ) {
        term = request.parameters.text(.searchTerm) ?? ""
        filters = request.parameters.texts(.filters, bytes, limit: IndexRequest.filterLimit) ?? []
        let text: String = request.parameters.text(.query) ?? ""
        if filters.reduce(0, { $0 + $1.utf8.count }) > GatewayLimits.storedFilterBytes {
            request.parameters.fault(
                .filters, .tooLong, "\(GatewayLimits.storedFilterBytes) bytes in all at most")
        }
        let times: TimeReading = request.reporting(state.times(of: application))
        let plain: EventFilter = Self.parse(filters, term, times, &request.parameters)
        query = RequestedQuery.storable(
            text, as: .query, stored: existing?.query, times,
            &request.parameters.faults)
        if existing.map(isThat) != true {
            let recording = RecordingTimes(state, now: request.time.wall)
            let parsed = try? EventQuery(
                parsing: query, now: nil, times: state.times(of: application))
            do throws(Refusal) {
                try recording.validate(plain.expression, in: "filters")
                if let parsed { try recording.validate(parsed.expression, in: "q") }
            } catch { request.parameters.faults += error.faults }
        }
    }

    /// Whether the row has exactly these conditions.
    func isThat(of row: SubscriptionRow) -> Bool {
        row.filters.hasSameBytes(as: filters) && row.term.hasSameBytes(as: term)
            && row.query.hasSameBytes(as: query)
    }

    /// The events that the row selects, whoever owns them.
    package static func filter(
        of row: SubscriptionRow, _ state: GatewayState
    ) throws(StoredConditionError) -> EventFilter {
        try filter(of: row, state.times(of: row.application))
    }

    private static func filter(
        of row: SubscriptionRow, _ times: TimeReading
    ) throws(StoredConditionError) -> EventFilter {
        var parameters = ParameterReader(route: SubscriptionRoutes.create)
        var filter = parse(row.filters, row.term, times, &parameters)
        guard parameters.faults.isEmpty,
            let query = try? EventQuery(parsing: row.query, now: nil, times: times)
        else {
            let name = parameters.faults.first?.parameter ?? ParameterName.query.text
            throw StoredConditionError(message: "this gateway cannot parse the stored `\(name)`")
        }
        filter.require(query.expression)
        filter.wantsRemovals = row.wantsRemovals
        return filter
    }

    /// The revisions that the row's reader gets; nil if its conditions cannot be parsed.
    static func revisions(of row: SubscriptionRow, _ state: GatewayState) -> EventFilter? {
        revisions(of: row, state.directory, zones: state.zones)
    }

    /// The revisions that the row's reader would get without conditions.
    static func reachableRevisions(of row: SubscriptionRow, _ state: GatewayState) -> EventFilter {
        revisions(in: EventFilter(), of: row, state.directory)
    }

    /// `revisions` without a gateway, for a node's compaction.
    package static func revisions(
        of row: SubscriptionRow, _ directory: Directory?, zones: TimeZones
    ) -> EventFilter? {
        let conventions = directory?.times(of: row.application) ?? TimeConventions()
        let selection = try? filter(of: row, TimeReading(conventions, zones: zones))
        return selection.map { revisions(in: $0, of: row, directory) }
    }

    private static func revisions(
        in selection: EventFilter, of row: SubscriptionRow, _ directory: Directory?
    ) -> EventFilter {
        var filter = selection
        filter.wantsRemovals = false
        filter.reach = EventReach(
            auditEvents: row.reach, administration: row.reach,
            of: directory?.application(row.application))
        if row.sink?.options.contains(.administration) == true {
            filter.resources = .allAdministration
        }
        return filter
    }

    private static func parse(
        _ filters: [String], _ term: String, _ times: TimeReading,
        _ parameters: inout ParameterReader
    ) -> EventFilter {
        var search = IndexRequest()
        (search.term, search.filters) = (term, filters)
        return EventSelection.searchFilter(&parameters, &search, times)
    }
}
