import HTTPWire
import Ledger
import PeerWire
import Records

/// The parameter `removals`. A reader that cannot get every such row is refused, because its copy
/// would go wrong unnoticed.
enum RemovalsParameter {
    /// Older gateways ignore the parameter, so clients look for this confirmation.
    static let header: (StaticString, String) = ("Daybook-Removals", "true")

    /// A row has either `removal` or `restart`.
    static let rowSchema: Schema = .object([
        .required("sequence", .integer()), .required("recorded_at", .time),
        .optional(
            "removal",
            .named(
                "Removal",
                .object([
                    .required("reason", .text()),
                    .required("sequences", .array(.array(.integer()))),
                ]))),
        .optional("restart", .named("Restart", .object([.required("reason", .text())]))),
    ])

    /// Refuses a replay that cannot have the rows, or whose position may be from before a restore.
    static func validate(
        _ plan: ReplayPlan, _ request: Request, _ bytes: Span<UInt8>, _ state: GatewayState
    ) throws(Refusal) {
        // A removal has the sequence of its administrative event, and a sequence has one row.
        guard plan.slice.filter.resources == .auditEvents else {
            throw notAllowed("not together with administrative events")
        }
        if plan.stale { throw notAllowed("not together with stale") }
        if request.query.word("purpose") != nil { throw notAllowed("not together with purpose") }
        let namesLog = request.head.value("daybook-log", in: bytes)?.isEmpty == false
        // A position that was found by its time is from this log.
        if plan.slice.from > .zero, !namesLog, request.memo.start == nil,
            state.directory?.backups.restoredAt != nil
        {
            throw Refusal(
                .otherLog,
                "This log was restored, and the request does not say in Daybook-Log which log its "
                    + "position is from.")
        }
    }

    /// Refuses a position that this log cannot have given. `head` must be current.
    static func refusal(of request: SliceRequest, _ head: RowsHead) -> Refusal? {
        guard request.filter.wantsRemovals, request.from > head.end else { return nil }
        return Refusal(
            .otherLog,
            "The log ends before this position: it was restored, or this is a different cluster.")
    }

    static func notAllowed(_ detail: String) -> Refusal {
        Refusal.judging([ParameterFault("removals", .notAllowed, detail)])
    }
}
