import JSON
import Records

/// Requests that decide which events a sink gets next: resuming it, and handling what it skipped.
enum SinkPosition {
    static func resume(
        _ row: SubscriptionRow, _ request: inout Request, _ bytes: Span<UInt8>,
        _ state: GatewayState
    ) throws(Refusal) -> RequestPlan {
        var faults: [ParameterFault] = []
        let start = StartParameter(inQueryOf: request, &faults, state)
        guard faults.isEmpty else { throw Refusal.judging(faults) }
        if let search = start.search { return search }
        // A rewind would pass over the restart row, after which the sink begins at 0 anyway.
        guard let from = start.sequence, from > .zero || row.sink?.pause != SinkPause.restored
        else {
            return SinkChangeRequest(.pauseSink(row.id, false), auditedAs: "sinks/resume")
                .plan(for: row.name, &request, bytes)
        }
        if let check = PositionCheck.plan(for: from, parameter: "from", state) { return check }
        if from > row.position, row.sink?.history.isFull ?? false {
            let detail: String = "the list of skipped events is full: resend or dismiss them first"
            throw Refusal.judging([ParameterFault("from", .notAllowed, detail)])
        }
        let details: JSONObject = ["from": from.value, "next_sequence_before": row.position.value]
        let change: DirectoryChange = .changeSink(row.id, .resume(from: from))
        return SinkChangeRequest(change, auditedAs: "sinks/resume", details: details)
            .plan(for: row.name, &request, bytes, hint: start.position?.hint)
    }

    /// Resends each skipped range that overlaps the requested one.
    static func resendSkipped(
        _ row: SubscriptionRow, _ request: inout Request, _ bytes: Span<UInt8>,
        _ state: GatewayState
    ) throws(Refusal) -> RequestPlan {
        let sequences: Range<Sequence> = try requestedRange(request.query)
        let skipped: [SkippedRange] = row.sink?.history.skipped ?? []
        let details: JSONObject = details(of: skipped.filter { $0.sequences.overlaps(sequences) })
        let change: DirectoryChange = .changeSink(row.id, .resend(sequences))
        return SinkChangeRequest(change, auditedAs: "sinks/resend", details: details)
            .plan(for: row.name, &request, bytes)
    }

    /// Dismisses the skipped ranges within the requested one. Refuses to dismiss part of a range.
    static func dismissSkipped(
        _ row: SubscriptionRow, _ request: inout Request, _ bytes: Span<UInt8>,
        _ state: GatewayState
    ) throws(Refusal) -> RequestPlan {
        let requested: Range<Sequence> = try requestedRange(request.query)
        let from: Sequence = requested.lowerBound
        // Events that are skipped while the command is on its way are not dismissed unseen.
        let sequences: Range<Sequence> = from..<max(from, min(requested.upperBound, row.position))
        let skipped: [SkippedRange] = row.sink?.history.skipped ?? []
        let split: SkippedRange? = skipped.first {
            $0.sequences.overlaps(sequences) && !$0.isWithin(sequences)
        }
        if let split {
            let first: Sequence = split.sequences.lowerBound
            let detail: String = "the entry of \(first) to \(split.last) goes only as a whole"
            throw Refusal.judging([
                ParameterFault(first < from ? "from" : "until", .notAllowed, detail)
            ])
        }
        let details: JSONObject = details(of: skipped.filter { $0.isWithin(sequences) })
        let change: DirectoryChange = .changeSink(row.id, .dismiss(sequences))
        return SinkChangeRequest(change, auditedAs: "sinks/dismiss", details: details)
            .plan(for: row.name, &request, bytes)
    }

    private static func requestedRange(_ query: NativeQuery) throws(Refusal) -> Range<Sequence> {
        var faults: [ParameterFault] = []
        let from: Sequence = query.sequence("from", &faults) ?? .zero
        let until: Sequence = query.sequence("until", &faults) ?? .greatest
        if until < from { faults.append(ParameterFault("until", .notAllowed, "not before from")) }
        guard faults.isEmpty else { throw Refusal.judging(faults) }
        return from..<until
    }

    /// The details of the administrative event: how many events the ranges hold, and where.
    private static func details(of ranges: [SkippedRange]) -> JSONObject {
        let count = ranges.reduce(UInt64(0)) { $0 + $1.count }
        return [
            "count": count, "first_sequence": ranges.first?.sequences.lowerBound.value,
            "last_sequence": ranges.last?.last.value,
        ]
    }
}
