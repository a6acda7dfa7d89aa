import ExportFormat
import Ledger
import PeerWire
import Queries
import Records
import Times

/// Turns a request's conditions into a filter of events.
enum EventSelection {
    /// The query parameters that select rows of the log.
    static let parameters: [NativeParameter] = sequences + conditions + others

    private static let sequences: [NativeParameter] = [
        .sequence("from", "the first sequence"),
        .sequence("until", "stop before this sequence"),
    ]
    private static let conditions: [NativeParameter] = EventCondition.all.map(\.parameter)
    private static let others: [NativeParameter] = [
        .query("q", .text, "a query, such as `host:fm1 (error OR timeout) started:>-24h`"),
        .query(
            "query_time", .time, "the moment from which relative times in q count; now by default"),
        .query("search.term", .text, "text to find in any attribute, ignoring case"),
        .query(
            "search.attributes", .words(TextCondition.Attributes.named.map(\.name)),
            "look for search.term only in this attribute"),
        .query(
            "resource", .words(["audit_events_fmp", "administration", "all"]),
            "which events; audit events by default"),
        WrittenByParameter.native,
        .query("include_removed", .flag, "rows for compacted and erased events that may match"),
    ]

    /// The same for a search or a count.
    static let queryParameters: [RouteParameter] = [
        .optional(.query, .query), .optional(.queryTime, .text(Limits.timeBytes)),
        WrittenByParameter.compatible,
    ]

    /// The parameters that `countFilter` reads, other than `time_zone`.
    static let countParameters: [RouteParameter] =
        [
            .optional(.searchTerm, .searchTerm), .optional(.searchAttributes, .texts),
            .optional(.filters, .filters),
        ] + queryParameters

    // MARK: From a query string

    /// The conditions among those that the route declares.
    static func filter(
        _ query: NativeQuery, _ times: TimeReading, _ faults: inout [ParameterFault]
    ) -> EventFilter {
        var filter = EventFilter()
        for condition in EventCondition.all where query.knows(condition.name) {
            if condition.isFlag, !query.flag(condition.name, &faults) { continue }
            guard let value = query.text(condition.name) else { continue }
            do throws(EventCondition.Fault) {
                try condition.add(value, to: &filter, times)
            } catch {
                faults.append(ParameterFault("\(condition.name)", error.kind, error.detail))
            }
        }
        if query.knows("search.term") { filter.search = textCondition(query, &faults) }
        if query.knows("written_by") {
            WrittenByParameter.require(query.word("written_by"), in: &filter, &faults)
        }
        return filter
    }

    /// Adds `q` to the other conditions; nil if the filter has no query. `resumedAt` is the moment in
    /// the position of a stream, which overrides `query_time`.
    static func requireQuery(
        of request: Request, resumedAt: Timestamp? = nil, _ times: TimeReading,
        in filter: inout EventFilter, _ faults: inout [ParameterFault], isErasure: Bool = false
    ) -> RequestedQuery? {
        let given: Timestamp? = RequestedQuery.time(request.query.word("query_time"), &faults)
        let now: Timestamp = resumedAt ?? given ?? request.time.wall
        let text: String = request.query.word("q") ?? ""
        guard text.utf8.count <= QueryLimits.bytes else {
            let detail: String = "\(QueryLimits.bytes) bytes of UTF-8 at most"
            faults.append(ParameterFault("q", .tooLong, detail))
            return nil
        }
        let typed = RequestedQuery.require(
            text, now: now, times, in: &filter, &faults, isErasure: isErasure)
        guard !text.isEmpty || filter.query != nil else { return nil }
        var query = RequestedQuery(
            text, time: now, isRelative: typed?.query.hasRelativeTime == true)
        query.remark = typed?.remark(isResultEmpty: false)
        return query
    }

    static func resources(
        _ query: NativeQuery, _ faults: inout [ParameterFault]
    ) -> EventFilter.Resources {
        switch query.word("resource") {
        case nil, "audit_events_fmp": return .auditEvents
        case "administration": return .administration
        case "all": return .all
        default:
            let names: String = "audit_events_fmp, administration or all"
            faults.append(ParameterFault("resource", .unrecognized, names))
            return .auditEvents
        }
    }

    private static func textCondition(
        _ query: NativeQuery, _ faults: inout [ParameterFault]
    ) -> TextCondition? {
        let name: String? = query.word("search.attributes")
        let attribute: TextCondition.Attributes? =
            TextCondition.Attributes.named.first { $0.name == name }?.attribute
        if name != nil, attribute == nil {
            let names: String = TextCondition.Attributes.named.map(\.name).joined(separator: ", ")
            faults.append(ParameterFault("search.attributes", .unrecognized, names))
        }
        guard let term = query.text("search.term") else { return nil }
        guard term.count <= GatewayLimits.searchTermBytes else {
            let detail: String = "\(GatewayLimits.searchTermBytes) bytes of UTF-8 at most"
            faults.append(ParameterFault("search.term", .tooLong, detail))
            return nil
        }
        return TextCondition(term: String(decoding: term, as: UTF8.self), in: attribute ?? .all)
    }

    // MARK: From `search`, `filters` and `q`

    /// Reads `q`, `written_by` and `query_time`. Without the last, relative times count from `now`.
    static func readQuery(
        _ parameters: inout ParameterReader, now: Timestamp, into request: inout IndexRequest
    ) {
        request.query = parameters.text(.query) ?? ""
        request.writtenBy = parameters.text(.writtenBy)
        let text: String? = parameters.text(.queryTime)
        let given: Timestamp? = RequestedQuery.time(text, &parameters.faults)
        request.queryTime = request.query.isEmpty ? nil : given ?? now
    }

    /// The conditions of a count. With `inTimeZone`, times without an offset are read in its
    /// `time_zone`, which the caller validates.
    static func countFilter(
        _ request: inout Request, _ bytes: Span<UInt8>, inTimeZone: Bool, _ state: GatewayState
    ) -> (filter: EventFilter, wanted: IndexRequest) {
        var wanted = IndexRequest()
        wanted.readConditions(
            &request.parameters, bytes, attributes: TextCondition.Attributes.named.map(\.name))
        let now: Timestamp = request.time.wall
        readQuery(&request.parameters, now: now, into: &wanted)
        var conventions: TimeConventions = state.conventions(of: request.credential.application)
        if inTimeZone, case .text(let range) = request.parameters.set[.timeZone] {
            let zone = String(decoding: request.parameters.set.text[range], as: UTF8.self)
            if state.zones.contains(zone) { conventions.timeZone = zone }
        }
        let times = request.reporting(TimeReading(conventions, zones: state.zones))
        let filter = searchFilter(&request.parameters, &wanted, times)
        if request.route.parameters.contains(where: { $0.name == .asOf }) {
            let text = AsOfParameter.text(&request.parameters, bytes)
            wanted.asOf = AsOfParameter.moment(text, now: now, times, &request.parameters.faults)
        }
        return (filter, wanted)
    }

    /// Stops at the first invalid filter, and adds its error to `parameters`.
    static func searchFilter(
        _ parameters: inout ParameterReader, _ request: inout IndexRequest, _ times: TimeReading
    ) -> EventFilter {
        var filter = EventFilter()
        if !request.term.isEmpty {
            var attributes: TextCondition.Attributes = []
            for (name, attribute) in TextCondition.Attributes.named
            where request.attributes?.contains(name) ?? false {
                attributes.insert(attribute)
            }
            filter.search = TextCondition(
                term: request.term, in: attributes.isEmpty ? .all : attributes)
        }
        for text in request.filters {
            guard let (condition, value) = EventCondition.named(in: text) else {
                parameters.fault(.filters, .unrecognized, EventCondition.forms)
                break
            }
            do throws(EventCondition.Fault) {
                try condition.add(Array((value ?? "").utf8), to: &filter, times)
            } catch {
                parameters.fault(.filters, error.kind, "\(condition.name): \(error.detail)")
                break
            }
        }
        WrittenByParameter.require(request.writtenBy, in: &filter, &parameters.faults)
        request.typedQuery = RequestedQuery.require(
            request.query, now: request.queryTime, times, in: &filter, &parameters.faults)
        return filter
    }
}
