import JSON
import PeerWire
import Records

/// The `retention` members of `GET /v1/cluster`, and the response of `GET /v1/retention`.
enum RetentionStatusEncoder {
    private static let scheduleMembers: [Schema.Member] = [
        .required("policy", .nullable(.text())), .required("every_seconds", .nullable(.integer())),
        .required("next_run_at", .nullable(.time)), .required("time_bound", .nullable(.time)),
        .required("held_back", .flag),
        .required("source", .nullable(.words(["setting", "flags"]))),
        .required("set_at", .nullable(.time)),
        .required("suspended_by", .nullable(.words(["restore", "upgrade"]))),
    ]

    static let settingSchema: Schema = .object(
        scheduleMembers + [.required("periods", .array(.text()))])

    static let schema: Schema = .object(
        scheduleMembers + [
            .required("period_count", .integer()), .required("segments_to_record", .integer()),
            .optional("oldest_pending_erasure", .integer()),
            .optional(
                "oldest_event",
                .nullable(
                    .object([.required("sequence", .integer()), .required("recorded_at", .time)]))),
        ])

    static func response(_ schedule: RetentionStatus.Schedule?) -> Response {
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        appendSchedule(schedule, &object, to: &body)
        object.member("periods", schedule?.order.applications.map(\.text) ?? [], to: &body)
        object.close(to: &body)
        return .json(body)
    }

    /// The policy in force, which is the leader's, and how far it has come. Every credential may read
    /// this, so it names no application.
    static func append(_ status: RetentionStatus, to output: inout [UInt8]) {
        var object = JSONObjectWriter(to: &output)
        appendSchedule(status.schedule, &object, to: &output)
        object.member(
            "period_count", UInt64(status.schedule?.order.applications.count ?? 0), to: &output)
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
            var event = JSONObjectWriter(to: &output)
            event.member("sequence", sequence.value, to: &output)
            event.member("recorded_at", RFC3339.text(recordedAt), to: &output)
            event.close(to: &output)
        }
        object.close(to: &output)
    }

    /// The policy that one node applies when it leads.
    static func appendNode(_ status: RetentionStatus, to output: inout [UInt8]) {
        var object = JSONObjectWriter(to: &output)
        appendSettings(status.schedule, &object, to: &output)
        appendSource(status.schedule, &object, to: &output)
        if let ignored = status.ignoredFlags {
            object.name("ignored_flags", to: &output)
            var flags = JSONObjectWriter(to: &output)
            appendSettings(ignored, &flags, to: &output)
            flags.close(to: &output)
        }
        object.close(to: &output)
    }

    private static func appendSchedule(
        _ schedule: RetentionStatus.Schedule?, _ object: inout JSONObjectWriter,
        to output: inout [UInt8]
    ) {
        appendSettings(schedule, &object, to: &output)
        object.name("next_run_at", to: &output)
        append(schedule?.nextRun.map(RFC3339.text), to: &output)
        object.name("time_bound", to: &output)
        append(schedule?.timeBound.map(RFC3339.text), to: &output)
        object.member("held_back", schedule?.isHeldBack ?? false, to: &output)
        appendSource(schedule, &object, to: &output)
        object.name("set_at", to: &output)
        append(schedule?.setAt.map(RFC3339.text), to: &output)
        object.name("suspended_by", to: &output)
        append(schedule?.suspension.map { $0 == .restore ? "restore" : "upgrade" }, to: &output)
    }

    private static func appendSource(
        _ schedule: RetentionStatus.Schedule?, _ object: inout JSONObjectWriter,
        to output: inout [UInt8]
    ) {
        object.name("source", to: &output)
        append(schedule.map { $0.setAt == nil ? "flags" : "setting" }, to: &output)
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
        object.member("policy", schedule.order.policyText, to: &output)
        object.member("every_seconds", schedule.periodMicroseconds / 1_000_000, to: &output)
    }

    private static func append(_ text: String?, to output: inout [UInt8]) {
        guard let text else { return JSONWriter.appendNull(to: &output) }
        JSONWriter.append(text, to: &output)
    }
}
