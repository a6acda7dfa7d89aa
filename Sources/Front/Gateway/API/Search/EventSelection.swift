import PeerWire
import Records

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
        .query("search.term", .text, "text to find in any attribute, ignoring case"),
        .query(
            "search.attributes", .words(TextCondition.Attributes.named.map(\.name)),
            "search only this attribute"),
        .query(
            "resource", .words(["audit_events_fmp", "administration", "all"]),
            "which events; audit events by default"),
        .query("include_removed", .flag, "rows for compacted and erased events that may match"),
    ]

    // MARK: From a query string

    /// The conditions among those that the route declares.
    static func filter(
        _ query: NativeQuery, _ times: TimeReading, _ faults: inout [ParameterFault]
    ) -> EventFilter {
        var filter: EventFilter = EventFilter()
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
        return filter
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

    // MARK: From `search` and `filters`

    /// Stops at the first invalid filter, and adds its error to `parameters`.
    static func searchFilter(
        _ parameters: inout ParameterReader, _ request: IndexRequest, _ times: TimeReading
    ) -> EventFilter {
        var filter: EventFilter = EventFilter()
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
        return filter
    }
}
