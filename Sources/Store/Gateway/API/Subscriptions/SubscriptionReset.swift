import ExportFormat
import JSON
import Ledger
import PeerWire
import Records

/// Counts the revisions between a subscription's position and another one, and then moves it there.
struct SubscriptionReset: BufferedReader {
    static let schema: Schema = .object([
        .required("name", .text()), .required("application", .text()), .required("dry_run", .flag),
        .required("previous_sequence", .integer()), .required("next_sequence", .integer()),
        .required("read_again", .integer()), .required("skipped", .integer()),
        .required("may_lack", MissingEvents.schema), .optional("hint", .text()),
    ])

    private let row: SubscriptionRow
    private let start: StartPosition
    /// nil in a dry run.
    private let command: CommandPlan?
    /// The part of the range that is not counted yet.
    private var rest: SliceRequest
    private var count: UInt64 = 0
    private var missing: MissingEvents = []

    static func plan(
        _ row: SubscriptionRow, _ request: inout Request, _ bytes: Span<UInt8>,
        _ state: GatewayState
    ) throws(Refusal) -> RequestPlan {
        try request.readBody(bytes)
        let from = StartParameter(inBodyOf: &request, bytes, state)
        if request.parameters.set[.from] == .absent || request.parameters.set.isEmpty(.from) {
            request.parameters.fault(.from, .missing, "a sequence or a time")
        }
        let isDryRun = request.parameters.flag(.dryRun) ?? false
        try request.parameters.validateInDeclaredOrder()
        if let check = from.search
            ?? PositionCheck.plan(for: from.sequence, parameter: "from", state)
        {
            return check
        }
        guard let start = from.position else { throw Refusal(.invalidParam, "`from` is missing.") }
        let change = DirectoryCommand.Change.directory(
            .resetSubscription(row.id, to: start.sequence))
        do { try row.validate(resetTo: start.sequence) } catch {
            throw Refusal(error, to: change, state)
        }
        guard var filter = SubscriptionFilter.revisions(of: row, state) else {
            return SubscriptionReading.unreadable(
                "this gateway cannot parse its conditions", request)
        }
        // A condition that every whole revision meets keeps the places of erased ones out of the count.
        filter.untilTime = filter.untilTime ?? Timestamp(microseconds: .max)
        var range = SliceRequest(
            from: min(row.position, start.sequence), until: max(row.position, start.sequence),
            form: .count, byteLimit: GatewayLimits.pageBytes, filter: filter)
        range.check = MissingCheck(asOf: range.from)
        let command =
            isDryRun
            ? nil
            : request.command(change, auditedAs: "subscriptions/reset", subject: row.name, bytes)
        return .readLog(SubscriptionReset(row: row, start: start, command: command, rest: range))
    }

    var firstQuestion: Query.Subject? { .slice(rest) }
    /// Damage must not keep a reader from being moved past it.
    var skipsDamage: Bool { true }

    mutating func advance(
        _ input: ReadInput, _ context: ReaderContext, _ state: GatewayState
    ) -> [ExchangeAction] {
        guard case .slice(let slice) = input else { return askFirstQuestion }
        count += UInt64(slice.matchCount)
        missing.formUnion(MissingEvents(slice, rest.filter, asOf: rest.from))
        // The first slice's check covers the whole range.
        (rest.from, rest.check) = (slice.head.next, nil)
        guard rest.from >= min(rest.until ?? .zero, slice.head.end) else { return askFirstQuestion }
        guard var command else { return [.respond(response)] }
        command.then = .respond(response)
        return [.carryOut(.command(command))]
    }

    private var response: Response {
        let isForward = start.sequence > row.position
        return .json([
            "name": row.name, "application": row.application, "dry_run": command == nil,
            "previous_sequence": row.position.value, "next_sequence": start.sequence.value,
            "read_again": isForward ? 0 : count, "skipped": isForward ? count : 0,
            "may_lack": missing.names, "hint": start.hint,
        ])
    }
}
