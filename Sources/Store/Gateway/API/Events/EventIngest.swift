import Bytes
import Crypto
import JSON
import Ledger
import Records
import Times

/// Turns posted events into stored records. It runs for every event, so it reuses its buffers.
package struct EventIngest {
    /// A buffer of encoded records: the last single event, or all bulk events parsed since the
    /// server last cleared the buffer.
    package var draft: [UInt8] = []
    private var parsing: EventParsing = .init()
    private var times: ApplicationTimes = .init()
    /// The parameters of the current event of a bulk body.
    private var bulkParameters: ParameterSet = .init()
    /// Resolves the `application` that an event of a bulk body names.
    private var authenticator: Authenticator = .init()

    init() {}

    /// Validates the event in the request's parameters, and replaces `draft` with its record.
    mutating func plan(
        _ request: inout Request, _ bytes: Span<UInt8>, _ warnings: inout SettingWarnings,
        _ state: GatewayState
    ) throws(Refusal) -> EventPlan {
        let application: String = request.credential.application
        parsing.read(
            &request.parameters.set, bytes, times: times.reading(of: application, state),
            arrival: request.time.wall)
        let refusal: Refusal? = try validate(for: application, state)
        warnings.checkDateOrder(of: parsing, request.parameters.set, application, state)
        draft.removeAll(keepingCapacity: true)
        appendRecord(request.parameters.set.text, by: request.credential, state)
        return EventPlan(
            uniqueID: Array(request.parameters.set.text[parsing.parameters.uniqueID]),
            expected: parsing.expected, refusalOfNew: refusal,
            views: parsing.views == RequestedViews()
                ? Views() : Views(parsing.views, of: request.credential, state),
            hostMoment: warnings.hostMoment(
                of: parsing, request.parameters.set, application, at: request.time.wall))
    }

    /// Validates the event in `range` of a bulk body, and appends its record to `draft`. A dry run
    /// does not add to `warnings`, because those are written to the log.
    mutating func read(
        _ range: Range<Int>, of bulk: BulkParsing, isDryRun: Bool,
        _ warnings: inout SettingWarnings, _ state: GatewayState
    ) throws(Refusal) -> BulkParsing.Next {
        try bulkParameters.read(bulk.bytes.span, body: range, query: nil)
        if !bulk.isStrict { _ = bulkParameters.replaceUnknownViews(of: EventRoutes.create) }
        let credential: Credential = try acting(bulk.credential, bulk.options, state)
        let reading: TimeReading = times.reading(of: credential.application, bulk.options, state)
        parsing.read(
            &bulkParameters, bulk.bytes.span, times: reading, arrival: bulk.options.arrival)
        let refusal: Refusal? = try validate(for: credential.application, state)
        if isDryRun, let refusal { throw refusal }
        // Check the application's day/month order setting, unless the request overrides it.
        if !isDryRun, bulk.options.dateOrder == nil {
            warnings.checkDateOrder(of: parsing, bulkParameters, credential.application, state)
        }
        let offset: Int = draft.count
        appendRecord(bulkParameters.text, by: credential, state)
        if bulk.options.suppressesAlerts { RecordEncoder.suppressAlerts(at: offset, in: &draft) }
        bulk.options.correction.mark(at: offset, in: &draft)
        if bulk.options.areRecovered, refusal == nil { RecoveredMark.set(at: offset, in: &draft) }
        return .event(
            uniqueID: Array(bulkParameters.text[parsing.parameters.uniqueID]),
            expected: parsing.expected, refusalOfNew: refusal)
    }

    /// Appends the dry run's response line for the event whose record begins at `start` of `draft`.
    package func appendLine(ofDraftAt start: Int, to output: inout [UInt8]) {
        guard let record = try? RecordView(decoding: draft.span, at: start, end: draft.count) else {
            preconditionFailure("the draft has no record at \(start)")
        }
        Envelope.appendSuccess(message: "Not recorded.", requestID: nil, to: &output) {
            EventRow.appendUnrecorded(record, in: draft.span, to: &$0)
        }
        output.append(0x0A)
    }

    /// The bulk request's credential, scoped to the current event's application.
    private mutating func acting(
        _ credential: Credential, _ options: BulkOptions, _ state: GatewayState
    ) throws(Refusal) -> Credential {
        let acting: Credential = try authenticator.acting(credential, bulkParameters, state)
        if acting.application != credential.application {
            try Authorization.authorize(acting.authority, ("audit_events_fmp", "create"))
            if options.suppressesAlerts {
                try Authorization.authorize(acting.authority, Authorization.suppressAlerts)
            }
        }
        return acting
    }

    /// Throws if the parsed event is invalid, and returns nil if it is valid.
    ///
    /// An event that is invalid only under the application's current time settings may be a retry
    /// from before the settings changed. In that case the error is returned instead of thrown, and
    /// the expected revision is set to an impossible value, so the leader can accept the event only
    /// as a duplicate.
    private mutating func validate(
        for application: String, _ state: GatewayState
    ) throws(Refusal) -> Refusal? {
        guard parsing.faults.isEmpty else {
            let refusal: Refusal = Refusal.judging(parsing.faults)
            guard parsing.mayBeRepeated else { throw refusal }
            parsing.expected = .greatest
            return refusal
        }
        if parsing.lacksZone { throw ApplicationTimes.unknownZone(of: application, state) }
        return nil
    }

    /// Encodes the parsed event into `draft`. `text` holds its values.
    private mutating func appendRecord(
        _ text: [UInt8], by credential: Credential, _ state: GatewayState
    ) {
        RecordEncoder.append(
            parsing.parameters, values: text, application: credential.applicationBytes,
            writtenBy: credential.writtenBy, hash: state.hash, to: &draft)
    }
}
