import JSON
import PeerWire
import Records

/// What `GET /v1/cluster` tells of compactions.
enum CompactionJSON {
    /// What `append` writes of `CompactionFigures`.
    static let figures: [Schema.Member] = [
        .required("events_compacted", .integer()), .required("events_erased", .integer()),
        .required("bytes_before", .integer()), .required("bytes_after", .integer()),
        .required("events_expired", .integer()),
    ]

    /// The state of the log as the leader tells it.
    static func append(_ status: CompactionStatus, to output: inout [UInt8]) {
        var object = JSONObjectWriter(to: &output)
        object.name("run", to: &output)
        if let run = status.run {
            var member = JSONObjectWriter(to: &output)
            member.member("id", run.index.value, to: &output)
            member.member("policy", "\(run.policy.slug)", to: &output)
            member.member("state", run.outcome.slug, to: &output)
            member.member("started_at", RFC3339.text(run.startedAt), to: &output)
            member.member("segments", run.segments, to: &output)
            member.member("done_segments", run.done, to: &output)
            member.close(to: &output)
        } else {
            JSONWriter.appendNull(to: &output)
        }
        object.member("done_through", status.doneThrough.value, to: &output)
        object.member("pending_erasures", UInt64(status.pendingErasures), to: &output)
        object.member("holds", UInt64(status.holds), to: &output)
        object.member("case_holds", UInt64(status.caseHolds), to: &output)
        object.close(to: &output)
    }

    /// One node's part. `withheld`: microseconds that its clock was ahead of the log's time when it withheld
    /// that.
    static func appendPart(
        _ status: CompactionStatus, withheld: Int64?, to output: inout [UInt8]
    ) {
        var object = JSONObjectWriter(to: &output)
        object.member("run", status.run?.index.value ?? 0, to: &output)
        object.member("stage", status.stage.slug, to: &output)
        if let withheld { object.member("clock_ahead_ms", withheld / 1_000, to: &output) }
        object.member("swapped_through", status.swappedThrough.value, to: &output)
        object.member("settled", status.isSettled, to: &output)
        append(status.figures, &object, to: &output)
        object.close(to: &output)
    }

    static func append(
        _ figures: CompactionFigures, _ object: inout JSONObjectWriter, to output: inout [UInt8]
    ) {
        object.member("events_compacted", figures.compacted, to: &output)
        object.member("events_erased", figures.erased, to: &output)
        object.member("bytes_before", figures.bytesBefore, to: &output)
        object.member("bytes_after", figures.bytesAfter, to: &output)
        object.member("events_expired", figures.expired, to: &output)
    }
}
