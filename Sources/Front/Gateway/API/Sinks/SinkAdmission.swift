import Bytes
package import Delivery
import HTTPWire
import JSON
import Ledger
package import PeerWire
import Records

// Sinks belong to whoever administers the cluster: they show all events to others.

extension GatewayCore {
    mutating func admitSink(
        _ route: Route, _ query: NativeQuery, _ head: HTTPHead, _ body: Range<Int>,
        _ bytes: Span<UInt8>, _ credential: Credential, requestID: String, _ entropy: () -> [UInt8]
    ) throws(Refusal) -> Admission {
        guard knowsOwners, let directory else {
            throw Refusal(.notReady, "Sinks need `daybook upgrade finish` first.")
        }
        if route.action == .indexSinks { return .answer(index(directory.sinks)) }
        let request = requestIdentity(head, bytes, credential, Entropy(entropy()))
        if route.action == .createSink {
            return try createSink(route, body, bytes, credential, request)
        }
        let name = String(decoding: try subject(route, head, bytes), as: UTF8.self)
        guard let row = directory.sink(name) else {
            return .answer(problem(404, "no-such-sink", "There is none of this name.", requestID))
        }
        let answer = Admission.subscription(name, of: Sink.application)
        var order: SinkOrder?
        switch route.action {
        case .testSink: return .trySink(row)
        case .deleteSink:
            return change(
                .deleteSubscription(row.id), "sinks/delete", name, Array("{}".utf8), credential,
                request, then: .answer(Self.json(Array("{\"deleted\":true}".utf8))))
        case .indexSkipped:
            try requireSinkHistories()
            return .answer(Self.json(SinkAnswer.list(row.sink?.history.skipped ?? [])))
        case .updateSink: order = try update(row, route, body, bytes, credential)
        case .resendSkipped, .dismissSkipped:
            order = try self.order(forSkipped: row, query, isResend: route.action == .resendSkipped)
        default:
            let isPaused = route.action == .pauseSink
            guard !isPaused, let from = try resumePosition(query) else {
                return change(
                    .pauseSink(row.id, isPaused), isPaused ? "sinks/pause" : "sinks/resume", name,
                    Array("{}".utf8), credential, request, then: answer)
            }
            if let check = check(position: from, of: "from") { return check }
            order = try resume(row, from: from)
        }
        guard let order else { return answer }
        return change(
            .changeSink(row.id, order.change), order.action, name, order.details, credential,
            request, then: answer)
    }

    private mutating func createSink(
        _ route: Route, _ body: Range<Int>, _ bytes: Span<UInt8>, _ credential: Credential,
        _ request: Identifier
    ) throws(Refusal) -> Admission {
        try set.read(bytes, body: body, query: nil)
        beginFaults()
        let name = subscriptionName(route)
        let slug = text(.kind, of: route)
        let kind = Sink.Kind.allCases.first { $0.slug == slug }
        if slug != nil, kind == nil {
            let names = Sink.Kind.allCases.map(\.slug).joined(separator: ", ")
            fault(.kind, .unrecognized, names)
        }
        let hasSecretURL: Bool = kind?.hasSecretURL ?? false
        if hasSecretURL, logRules < .v4 {
            fault(.kind, .notAllowed, "only after `daybook upgrade finish`")
        }
        let address = text(.address, of: route) ?? ""
        if !address.isEmpty {
            if let error = kind?.addressError(address) { fault(.address, .unrecognized, error) }
        } else if !hasSecretURL {
            switch set[.address] {
            case .absent: fault(.address, .missing, "it is required")
            case .text(let range) where range.isEmpty:
                fault(.address, .empty, "at least one character")
            default: break
            }
        }
        var options: Sink.Options = []
        for (name, option) in Sink.Options.named where flag(name) ?? false {
            options.insert(option)
        }
        validate(options, of: kind)
        let (filters, term) = subscriptionFilters(route, bytes, credential.application)
        let from = number(.from, in: 0...Int64(Sequence.greatest.value), bytes)
        let sink = Sink(kind ?? .webhook, address: address, options: options)
        let known = directory?.sink(name)
        if let known, !known.isSame(sink, filters, term) {
            fault(.name, .conflict, "there is another one of this name")
        }
        try judgeFaults(inOrderOf: route)
        let answer = Admission.subscription(name, of: Sink.application)
        if known != nil { return answer }
        if let check = check(from: from) { return check }
        let row = SubscriptionRow(
            name: name, application: Sink.application, reach: .all, filters: filters, term: term,
            maker: String(decoding: credential.writtenBy, as: UTF8.self),
            position: from.map { Sequence(UInt64($0)) } ?? .greatest, sink: sink)
        var details: [UInt8] = []
        SinkAnswer.append(settingsOf: row, to: &details)
        return change(
            .createSubscription(row), "sinks/create", name, details, credential, request,
            then: answer)
    }

    /// What to read next for a sink.
    package mutating func slice(for question: SinkScheduler.Question) -> SliceRequest {
        question.slice(filter: filter(of: question.row))
    }

    /// What came of a trial, and nothing of what the receiver said: its address may be another one's.
    package func answer(_ outcome: SinkOutcome, isAcknowledged: Bool, requestID: String) -> Answer {
        switch outcome {
        case .taken:
            return Self.json(Array("{\"taken\":true,\"acknowledged\":\(isAcknowledged)}".utf8))
        case .takenInPart(let reason, _, _), .later(let reason, _), .refused(let reason, _),
            .paused(let reason):
            return problem(502, "sink-not-reached", reason, requestID)
        }
    }

    private func index(_ sinks: [SubscriptionRow]) -> Answer {
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.name("sinks", to: &body)
        SinkAnswer.append(sinks, logEnd: logEnd, at: moment.wall, to: &body)
        object.close(to: &body)
        return Self.json(body)
    }

}

extension Sink.Options {
    /// As parameters and members.
    static let named: [(name: ParameterName, option: Sink.Options)] = [
        (.batch, .batches), (.withoutNotes, .withoutNotes), (.administration, .administration),
        (.newlineFraming, .newlineFraming),
    ]
}

extension SubscriptionRow {
    fileprivate func isSame(_ other: Sink, _ filters: [String], _ term: String) -> Bool {
        sink?.kind == other.kind && sink?.address == other.address
            && sink?.options == other.options && selects(filters, term)
    }

    /// Whether it was created with exactly these conditions.
    func selects(_ filters: [String], _ term: String) -> Bool {
        self.filters.hasSameBytes(as: filters) && self.term.hasSameBytes(as: term)
    }
}

/// Sinks as JSON objects.
enum SinkAnswer {
    static func append(
        _ sinks: [SubscriptionRow], logEnd: Sequence, at time: Timestamp, to output: inout [UInt8]
    ) {
        var array = JSONArrayWriter(to: &output)
        for row in sinks {
            array.element(to: &output)
            append(row, logEnd: logEnd, at: time, to: &output)
        }
        array.close(to: &output)
    }

    static func append(
        _ row: SubscriptionRow, logEnd: Sequence, at time: Timestamp, to output: inout [UInt8]
    ) {
        guard let sink = row.sink else { return }
        var object = JSONObjectWriter(to: &output)
        object.member("name", row.name, to: &output)
        append(settingsOf: row, in: &object, to: &output)
        object.member("made_by", row.maker, to: &output)
        object.member("created_at", RFC3339.text(row.createdAt), to: &output)
        object.member("next_sequence", row.position.value, to: &output)
        object.member("behind", row.behind(logEnd), to: &output)
        let failure: String? =
            sink.history.health.isFailing ? sink.history.health.lastError : sink.trouble
        let state: String =
            sink.pause != nil
            ? "paused"
            : failure != nil ? "failing" : row.readUntil > time ? "delivering" : "waiting"
        object.member("state", state, to: &output)
        if let reason = sink.pause ?? failure, !reason.isEmpty {
            object.member("reason", reason, to: &output)
        }
        append(sink.history, in: &object, to: &output)
        object.close(to: &output)
    }

    static func append(settingsOf row: SubscriptionRow, to output: inout [UInt8]) {
        var object = JSONObjectWriter(to: &output)
        append(settingsOf: row, in: &object, to: &output)
        object.close(to: &output)
    }

    private static func append(
        settingsOf row: SubscriptionRow, in object: inout JSONObjectWriter, to output: inout [UInt8]
    ) {
        guard let sink = row.sink else { return }
        object.member("kind", sink.kind.slug, to: &output)
        object.member("address", sink.address, to: &output)
        SubscriptionAnswer.append(conditionsOf: row, in: &object, to: &output)
        for (name, option) in Sink.Options.named {
            object.name(name.text, to: &output)
            JSONWriter.append(sink.options.contains(option), to: &output)
        }
    }
}

extension SubscriptionRow {
    /// Sequences that its reader has not taken yet.
    func behind(_ logEnd: Sequence) -> UInt64 { max(logEnd, position).value - position.value }
}
