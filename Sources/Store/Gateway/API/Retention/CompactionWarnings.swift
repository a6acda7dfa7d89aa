import Diagnosis
import JSON
import Ledger
import PeerWire
import Records

/// Warns of effects that the figures of a dry run do not show.
struct CompactionWarnings {
    static let schema: Schema = .object([
        .required("warnings", .array(.text())), .required("lagging_readers", .array(.text())),
        .required("notes", .array(.text())), .optional("backups", .text()),
        .required("advice", .of(CompactionAdvice.self)),
    ])

    private static let ageNote: String =
        "an event's age counts from when Daybook recorded it, not from when it started. So imported "
        + "history stays for the whole period after its import. To delete it sooner, erase it by date"
    private static let pastNote: String =
        "a search as of a past moment cannot show the earlier revisions that this removes. "
        + "The policy latest:DAYS keeps those that the last DAYS days need"

    private let order: CompactionOrder
    /// The sums of the caller's preview.
    private let bytes: (rewritten: UInt64, freed: UInt64)
    /// nil if the caller may not compact.
    private let backups: BackupsView?
    private let needsUpgrade: Bool
    /// The reasons why the caller's preview does not know the losses of all readers.
    private var uncounted: [String] = []

    init(_ request: Request, _ state: GatewayState) throws(Refusal) {
        let text = request.query.word("policy") ?? "latest"
        guard let order = CompactionOrder(byHand: text) else {
            throw Refusal.judging([
                ParameterFault("policy", .unrecognized, CompactionOrder.policySyntax)
            ])
        }
        self.order = order
        var faults: [ParameterFault] = []
        bytes = (
            request.query.sequence("rewritten_bytes", &faults)?.value ?? 0,
            request.query.sequence("freed_bytes", &faults)?.value ?? 0
        )
        _ = request.query.flag("counted", &faults)
        guard faults.isEmpty else { throw Refusal.judging(faults) }
        let book =
            request.reachesAll(("compactions", "create"), state) ? state.directory?.backups : nil
        backups = book.map { BackupStatus.view($0, now: request.time.wall) }
        needsUpgrade = state.needsUpgrade(for: order)
        guard order.policy != .latest else { return }
        let readers = ListedReaders(request, state)
        for (kind, rows) in [("sinks", readers.sinks), ("subscriptions", readers.subscriptions)]
        where rows == nil {
            uncounted.append("\(kind) could not be listed, so it is not known what they would lose")
        }
    }

    func response(_ status: ClusterView) -> Response {
        var warnings = CompactionObstacles(status: status).dryRunWarnings(for: order)
        if needsUpgrade { warnings.append(CompactionRequest.upgradeAdvice) }
        let isPlainLatest = order.policy == .latest && !order.hasPeriod
        let notes = order.policy.isByAge ? [Self.ageNote] : isPlainLatest ? [Self.pastNote] : []
        let disk = status.node(status.leader).map { DiskAccount($0, backups) }
        return .json([
            "warnings": warnings, "lagging_readers": uncounted, "notes": notes,
            "backups": disk?.backupNote(rewritten: bytes.rewritten, freed: bytes.freed),
            "advice": CompactionAdvice(for: order.policy, status),
        ])
    }
}
