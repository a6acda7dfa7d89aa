import Delivery
import Diagnosis
import JSON
import Ledger
import Records

/// Requests that set a sink's address, filters and options.
enum SinkSettings {
    /// Creating the same sink again changes nothing, so the request is safe to repeat.
    static func create(
        _ request: inout Request, _ bytes: Span<UInt8>, _ state: GatewayState
    ) throws(Refusal) -> RequestPlan {
        try request.readBody(bytes)
        let name: String = SubscriptionCreation.name(&request.parameters)
        let sink: Sink = readSink(&request.parameters)
        let existing: SubscriptionRow? = state.directory?.sink(name)
        let filter = SubscriptionFilter(
            &request, bytes, application: Sink.application, existing: existing, state)
        let start = StartParameter(inBodyOf: &request, bytes, state)
        let from: Sequence? = start.sequence
        if let existing, !(existing.hasSettings(of: sink) && filter.isThat(of: existing)) {
            request.parameters.fault(.name, .conflict, "there is another one of this name")
        }
        try request.parameters.validateInDeclaredOrder()
        try validateRemovals(of: sink)
        if let search = start.search { return search }
        if let existing {
            let hint = StartHint.text(existing: existing, from: from)
            return .subscription(name, of: Sink.application, hint: hint)
        }
        if let check = PositionCheck.plan(for: from, parameter: "from", state) { return check }
        let row = SubscriptionRow(
            name: name, application: Sink.application, reach: .all, filters: filter.filters,
            term: filter.term, query: filter.query,
            maker: String(decoding: request.credential.writtenBy, as: UTF8.self),
            position: from ?? .greatest, sink: sink)
        var recorded = row
        recorded.sink?.address = Sink.recorded(address: sink.address)
        let details = SinkJSON.settings(of: recorded)
        let hint = start.position?.hint ?? StartHint.text(new: row, now: request.time.wall, state)
        return SinkChangeRequest(
            .createSubscription(row), auditedAs: "sinks/create", details: details
        )
        .plan(for: name, &request, bytes, hint: hint)
    }

    static func update(
        _ row: SubscriptionRow, _ request: inout Request, _ bytes: Span<UInt8>,
        _ state: GatewayState
    ) throws(Refusal) -> RequestPlan {
        try request.readBody(bytes)
        var update: SinkUpdate = readUpdate(
            &request.parameters, kind: row.sink?.kind)
        let filter = SubscriptionFilter(
            &request, bytes, application: Sink.application, existing: row, state)
        if request.parameters.set[.filters] != .absent { update.filters = filter.filters }
        if request.parameters.set[.searchTerm] != .absent { update.term = filter.term }
        if request.parameters.set[.query] != .absent { update.query = filter.query }
        try request.parameters.validateInDeclaredOrder()
        var updated = row
        update.apply(to: &updated)
        if let sink = updated.sink { try validateRemovals(of: sink) }
        guard update != SinkUpdate() else { return .subscription(row.name, of: Sink.application) }
        let change: DirectoryChange = .changeSink(row.id, .update(update))
        return SinkChangeRequest(change, auditedAs: "sinks/update", details: details(of: update))
            .plan(for: row.name, &request, bytes)
    }

    /// Reads the kind, address and options of a new sink. The result is valid only without errors.
    private static func readSink(_ parameters: inout ParameterReader) -> Sink {
        let slug: String? = parameters.text(.kind)
        let kind: Sink.Kind? = Sink.Kind.allCases.first { $0.slug == slug }
        if slug != nil, kind == nil {
            let names: String = Sink.Kind.allCases.map(\.slug).joined(separator: ", ")
            parameters.fault(.kind, .unrecognized, names)
        }
        let hasSecretURL: Bool = kind?.hasSecretURL ?? false
        let address: String = parameters.text(.address) ?? ""
        if !address.isEmpty {
            if let error = kind?.addressError(address) {
                parameters.fault(.address, .unrecognized, error)
            }
        } else if !hasSecretURL, parameters.set[.address] == .absent {
            parameters.fault(.address, .missing, "it is required")
        } else if !hasSecretURL, parameters.set.isEmpty(.address) {
            parameters.fault(.address, .empty, "at least one character")
        }
        var options: Sink.Options = []
        for (name, option) in Sink.Options.named where parameters.flag(name) ?? false {
            options.insert(option)
        }
        validate(options, of: kind, &parameters)
        return Sink(kind ?? .webhook, address: address, options: options)
    }

    /// Reads the address and options of an update.
    private static func readUpdate(
        _ parameters: inout ParameterReader, kind: Sink.Kind?
    ) -> SinkUpdate {
        var update = SinkUpdate()
        update.address = parameters.text(.address)
        if let address = update.address, let error = kind?.addressError(address) {
            parameters.fault(.address, .unrecognized, error)
        } else if parameters.set.isEmpty(.address) {
            parameters.fault(.address, .empty, "at least one character")
        }
        for (name, option) in Sink.Options.named {
            guard let isOn = parameters.flag(name) else { continue }
            if isOn { update.enabled.insert(option) } else { update.disabled.insert(option) }
        }
        validate(update.enabled, of: kind, &parameters)
        return update
    }

    /// Adds an error for each option that does not fit the kind.
    private static func validate(
        _ options: Sink.Options, of kind: Sink.Kind?,
        _ parameters: inout ParameterReader
    ) {
        if options.contains(.batches), kind != .webhook, kind != .json {
            parameters.fault(
                .batch, .notAllowed, "of the kinds webhook and json; others take batches anyway")
        }
        if options.contains(.newlineFraming), kind != .syslog {
            parameters.fault(.newlineFraming, .notAllowed, "only for a syslog sink")
        }
    }

    /// Refuses settings under which rows about removals would not arrive.
    private static func validateRemovals(of sink: Sink) throws(Refusal) {
        guard sink.options.contains(.removals) else { return }
        guard sink.kind == .webhook || sink.kind == .json else {
            throw RemovalsParameter.notAllowed("only for the kinds webhook and json")
        }
        if sink.options.contains(.administration) {
            throw RemovalsParameter.notAllowed("not together with administrative events")
        }
    }

    /// The fields that an update sets.
    private static func details(of update: SinkUpdate) -> JSONObject {
        var object: JSONObject = [
            "address": update.address.map { Sink.recorded(address: $0) }, "filters": update.filters,
            "search.term": update.term, "q": update.query,
        ]
        let changed: Sink.Options = update.enabled.union(update.disabled)
        for (name, option) in Sink.Options.named where changed.contains(option) {
            object.add(name.text, update.enabled.contains(option))
        }
        return object
    }
}

extension SubscriptionRow {
    fileprivate func hasSettings(of other: Sink) -> Bool {
        sink?.kind == other.kind && sink?.address == other.address && sink?.options == other.options
    }
}
