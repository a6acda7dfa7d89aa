import JSON
import PeerWire
import Records

/// The `retention` members of `GET /v1/cluster`.
enum RetentionStatusEncoder {
    static let schema: Schema = .object([
        .required("policy", .nullable(.text())), .required("every_seconds", .nullable(.integer())),
        .required("next_run_at", .nullable(.time)), .required("time_bound", .nullable(.time)),
        .required("held_back", .flag), .required("segments_to_record", .integer()),
        .optional("oldest_pending_erasure", .integer()),
        .optional(
            "oldest_event",
            .nullable(
                .object([.required("sequence", .integer()), .required("recorded_at", .time)]))),
    ])

    /// The policy in force, which is the leader's, and how far it has come.
    static func append(_ status: RetentionStatus, to output: inout [UInt8]) {
        var object: JSONObjectWriter = JSONObjectWriter(to: &output)
        appendSettings(status.schedule, &object, to: &output)
        object.name("next_run_at", to: &output)
        append(status.schedule?.nextRun, to: &output)
        object.name("time_bound", to: &output)
        append(status.schedule?.timeBound, to: &output)
        object.member("held_back", status.schedule?.isHeldBack ?? false, to: &output)
        object.member("segments_to_record", status.segmentsToRecord, to: &output)
        if status.oldestErasure > .zero {
            object.member("oldest_pending_erasure", status.oldestErasure.value, to: &output)
        }
        switch status.oldestEvent {
        case .unknown: break
        case .noEvents:
            object.name("oldest_event", to: &output)
            JSONWriter.appendNull(to: &output)
        case .event(let sequence, let recordedAt):
            object.name("oldest_event", to: &output)
            var event: JSONObjectWriter = JSONObjectWriter(to: &output)
            event.member("sequence", sequence.value, to: &output)
            event.member("recorded_at", RFC3339.text(recordedAt), to: &output)
            event.close(to: &output)
        }
        object.close(to: &output)
    }

    /// The policy that one node applies when it leads.
    static func appendNode(_ status: RetentionStatus, to output: inout [UInt8]) {
        var object: JSONObjectWriter = JSONObjectWriter(to: &output)
        appendSettings(status.schedule, &object, to: &output)
        object.close(to: &output)
    }

    private static func appendSettings(
        _ schedule: RetentionStatus.Schedule?, _ object: inout JSONObjectWriter,
        to output: inout [UInt8]
    ) {
        guard let schedule else {
            object.name("policy", to: &output)
            JSONWriter.appendNull(to: &output)
            object.name("every_seconds", to: &output)
            return JSONWriter.appendNull(to: &output)
        }
        let order: CompactionOrder = schedule.order
        let days: String =
            order.policy == .newerThan ? ":\(order.keptMicroseconds / 86_400_000_000)" : ""
        object.member("policy", order.policy.slug + days, to: &output)
        object.member("every_seconds", schedule.periodMicroseconds / 1_000_000, to: &output)
    }

    private static func append(_ time: Timestamp?, to output: inout [UInt8]) {
        guard let time else { return JSONWriter.appendNull(to: &output) }
        JSONWriter.append(RFC3339.text(time), to: &output)
    }
}
