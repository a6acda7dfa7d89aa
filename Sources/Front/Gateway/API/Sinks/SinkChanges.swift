import Bytes
import Delivery
import JSON
import Ledger
import Records

// Requests that change a sink's settings or position, or concern the events that it skipped.

extension GatewayCore {
    /// A change with the details of its administrative event.
    typealias SinkOrder = (change: SinkChange, action: String, details: [UInt8])

    func requireSinkHistories() throws(Refusal) {
        guard logRules < .v4 else { return }
        throw Refusal(
            .notReady,
            "Updating or rewinding a sink, and the list of skipped events, need "
                + "`daybook upgrade finish` first.")
    }

    /// Notes a fault for each option that does not fit the kind or the log's rules.
    mutating func validate(_ options: Sink.Options, of kind: Sink.Kind?) {
        if options.contains(.batches), kind != .webhook, kind != .json {
            fault(.batch, .notAllowed, "of the kinds webhook and json; others take batches anyway")
        }
        if options.contains(.newlineFraming), kind != .syslog {
            fault(.newlineFraming, .notAllowed, "only for a syslog sink")
        } else if options.contains(.newlineFraming), logRules < .v4 {
            // Older gateways would send the other framing.
            fault(.newlineFraming, .notAllowed, "only after `daybook upgrade finish`")
        }
    }

    /// nil if the request changes nothing.
    mutating func update(
        _ row: SubscriptionRow, _ route: Route, _ body: Range<Int>, _ bytes: Span<UInt8>,
        _ credential: Credential
    ) throws(Refusal) -> SinkOrder? {
        try requireSinkHistories()
        try set.read(bytes, body: body, query: nil)
        beginFaults()
        var update: SinkUpdate = SinkUpdate()
        update.address = text(.address, of: route)
        if let address = update.address, let error = row.sink?.kind.addressError(address) {
            fault(.address, .unrecognized, error)
        } else if case .text(let range) = set[.address], range.isEmpty {
            fault(.address, .empty, "at least one character")
        }
        for (name, option) in Sink.Options.named {
            guard let isOn = flag(name) else { continue }
            if isOn { update.enabled.insert(option) } else { update.disabled.insert(option) }
        }
        validate(update.enabled, of: row.sink?.kind)
        let (filters, term) = subscriptionFilters(route, bytes, credential.application)
        if isGiven(.filters) { update.filters = filters }
        if isGiven(.searchTerm) { update.term = term }
        try judgeFaults(inOrderOf: route)
        guard update != SinkUpdate() else { return nil }
        return (.update(update), "sinks/update", update.details)
    }

    private func isGiven(_ name: ParameterName) -> Bool {
        if case .absent = set[name] { return false }
        return true
    }

    /// The position that a resumed sink is to have; nil if it stays.
    func resumePosition(_ query: NativeQuery) throws(Refusal) -> Sequence? {
        var faults: [ParameterFault] = []
        let from: Sequence? = sequence(query, "from", &faults)
        guard faults.isEmpty else { throw Refusal.judging(faults) }
        if from != nil { try requireSinkHistories() }
        return from
    }

    func resume(_ row: SubscriptionRow, from: Sequence) throws(Refusal) -> SinkOrder {
        if from > row.position, row.sink?.history.isFull ?? false {
            let detail: String = "the list of skipped events is full: resend or dismiss them first"
            throw Refusal.judging([ParameterFault("from", .notAllowed, detail)])
        }
        var details: [UInt8] = []
        var object: JSONObjectWriter = JSONObjectWriter(to: &details)
        object.member("from", from.value, to: &details)
        object.member("next_sequence_before", row.position.value, to: &details)
        object.close(to: &details)
        return (.resume(from: from), "sinks/resume", details)
    }

    /// Resends or dismisses skipped ranges.
    func order(
        forSkipped row: SubscriptionRow, _ query: NativeQuery, isResend: Bool
    ) throws(Refusal) -> SinkOrder {
        try requireSinkHistories()
        var faults: [ParameterFault] = []
        let from: Sequence = sequence(query, "from", &faults) ?? .zero
        let until: Sequence = sequence(query, "until", &faults) ?? .greatest
        if until < from { faults.append(ParameterFault("until", .notAllowed, "not before from")) }
        guard faults.isEmpty else { throw Refusal.judging(faults) }
        // What is skipped while the command is on its way is not dismissed unseen.
        let end: Sequence = max(from, isResend ? until : min(until, row.position))
        let sequences: Range<Sequence> = from..<end
        let chosen: [SkippedRange] = (row.sink?.history.skipped ?? []).filter {
            isResend ? $0.sequences.overlaps(sequences) : $0.isWithin(sequences)
        }
        let divided: SkippedRange? = row.sink?.history.skipped.first {
            $0.sequences.overlaps(sequences) && !$0.isWithin(sequences)
        }
        if let divided, !isResend {
            let first: Sequence = divided.sequences.lowerBound
            let detail: String = "the entry of \(first) to \(divided.last) goes only as a whole"
            throw Refusal.judging([
                ParameterFault(first < from ? "from" : "until", .notAllowed, detail)
            ])
        }
        var details: [UInt8] = []
        var object: JSONObjectWriter = JSONObjectWriter(to: &details)
        object.member("count", chosen.reduce(UInt64(0)) { $0 + $1.count }, to: &details)
        if let first = chosen.first, let last = chosen.last {
            object.member("first_sequence", first.sequences.lowerBound.value, to: &details)
            object.member("last_sequence", last.last.value, to: &details)
        }
        object.close(to: &details)
        guard isResend else { return (.dismiss(sequences), "sinks/dismiss", details) }
        return (.resend(sequences), "sinks/resend", details)
    }
}

extension SinkUpdate {
    /// What it sets, as a JSON object.
    fileprivate var details: [UInt8] {
        var output: [UInt8] = []
        var object: JSONObjectWriter = JSONObjectWriter(to: &output)
        if let address { object.member("address", address, to: &output) }
        if let filters { object.member("filters", filters, to: &output) }
        if let term { object.member("search.term", term, to: &output) }
        for (name, option) in Sink.Options.named where enabled.union(disabled).contains(option) {
            object.name(name.text, to: &output)
            JSONWriter.append(enabled.contains(option), to: &output)
        }
        object.close(to: &output)
        return output
    }
}

extension SinkAnswer {
    /// The members of a sink that tell how its deliveries went.
    static func append(
        _ history: SinkHistory, in object: inout JSONObjectWriter, to output: inout [UInt8]
    ) {
        object.member("skipped", history.skippedCount, to: &output)
        object.member("resending", history.resendingCount, to: &output)
        let health: SinkHealth = history.health
        if health.lastSuccessAt != .absent {
            object.member("last_success_at", RFC3339.text(health.lastSuccessAt), to: &output)
        }
        guard health.lastErrorAt != .absent else { return }
        object.member("last_error", health.lastError, to: &output)
        object.member("last_error_at", RFC3339.text(health.lastErrorAt), to: &output)
    }

    static func list(_ skipped: [SkippedRange]) -> [UInt8] {
        var output: [UInt8] = []
        var object: JSONObjectWriter = JSONObjectWriter(to: &output)
        object.name("skipped", to: &output)
        var array: JSONArrayWriter = JSONArrayWriter(to: &output)
        for range in skipped {
            array.element(to: &output)
            var element: JSONObjectWriter = JSONObjectWriter(to: &output)
            element.member("first_sequence", range.sequences.lowerBound.value, to: &output)
            element.member("last_sequence", range.last.value, to: &output)
            element.member("count", range.count, to: &output)
            element.member("cause", range.cause.slug, to: &output)
            element.member("reason", range.reason, to: &output)
            element.member("skipped_at", RFC3339.text(range.skippedAt), to: &output)
            element.member("resending", range.isResending, to: &output)
            element.close(to: &output)
        }
        array.close(to: &output)
        object.close(to: &output)
        return output
    }
}
