import JSON
import Ledger
import Records

/// Sinks as JSON.
enum SinkJSON {
    static let schema: Schema = .object([
        .required("name", .text()), .required("kind", .words(Sink.Kind.allCases.map(\.slug))),
        .required("address", .text()), .required("filters", .array(.text())),
        .optional("search.term", .text()), .optional("q", .text()), .required("batch", .flag),
        .required("without_notes", .flag), .required("administration", .flag),
        .required("newline_framing", .flag),
        .required("made_by", .text()), .required("created_at", .time),
        .required("next_sequence", .integer()), .required("behind", .integer()),
        .required("state", .words(["delivering", "waiting", "failing", "paused"])),
        .optional("reason", .text()),
        .required("skipped", .integer()), .required("resending", .integer()),
        .optional("last_success_at", .time), .optional("last_error", .text()),
        .optional("last_error_at", .time),
    ])

    static let listSchema: Schema = .object([.required("sinks", .array(schema))])

    static func list(_ sinks: [SubscriptionRow], logEnd: Sequence, at time: Timestamp) -> [UInt8] {
        var output: [UInt8] = []
        var object = JSONObjectWriter(to: &output)
        object.name("sinks", to: &output)
        append(sinks, logEnd: logEnd, at: time, to: &output)
        object.close(to: &output)
        return output
    }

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

    static func state(of row: SubscriptionRow, _ sink: Sink, at time: Timestamp) -> String {
        if sink.pause != nil { return "paused" }
        return failure(of: sink) != nil
            ? "failing" : row.readUntil > time ? "delivering" : "waiting"
    }

    private static func failure(of sink: Sink) -> String? {
        sink.history.health.isFailing ? sink.history.health.lastError : sink.trouble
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
        object.member("state", state(of: row, sink, at: time), to: &output)
        if let reason = sink.pause ?? failure(of: sink), !reason.isEmpty {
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
        SubscriptionJSON.append(conditionsOf: row, in: &object, to: &output)
        for (name, option) in Sink.Options.named {
            object.name(name.text, to: &output)
            JSONWriter.append(sink.options.contains(option), to: &output)
        }
    }

    /// The members that say how deliveries went.
    private static func append(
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
}

extension Sink.Options {
    /// Each option with its name as a parameter and as a JSON member.
    static let named: [(name: ParameterName, option: Sink.Options)] = [
        (.batch, .batches), (.withoutNotes, .withoutNotes), (.administration, .administration),
        (.newlineFraming, .newlineFraming),
    ]
}
