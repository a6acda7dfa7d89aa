import Diagnosis
import Ledger
import PeerWire
import Records

/// The sinks and subscriptions that a caller may be told about before a compaction.
struct ListedReaders {
    /// The id under which a preview counts the runs of open incidents. No reader has an empty name.
    static let incidentsID: SubscriptionID = .init("", of: "")

    /// nil if the caller may not list them all.
    let sinks: [SubscriptionRow]?
    let subscriptions: [SubscriptionRow]?

    init(_ request: Request, _ state: GatewayState) {
        let rows = (state.directory?.subscriptions ?? []).sorted {
            ($0.application, $0.name) < ($1.application, $1.name)
        }
        sinks = request.reachesAll(("sinks", "index"), state) ? rows.filter { $0.sink != nil } : nil
        subscriptions =
            request.reachesAll(("cluster", "subscriptions"), state)
            ? rows.filter { $0.sink == nil } : nil
    }

    var all: [SubscriptionRow] { (sinks ?? []) + (subscriptions ?? []) }

    /// The plan for one page of a preview.
    static func preview(
        _ order: CompactionOrder, from: UInt64, _ request: Request, _ state: GatewayState
    ) -> RequestPlan {
        // A run that has to wait for the upgrade costs no reader anything.
        let rows = state.needsUpgrade(for: order) ? [] : ListedReaders(request, state).all
        var scopes = ReaderScope.losses(of: rows) { SubscriptionFilter.revisions(of: $0, state) }
        if request.reachesAll(("monitors", "index"), state) {
            scopes += incidentScopes(state.directory?.monitors.incidents.open ?? [])
        }
        return .cluster(
            .estimate(order, from: from, readers: scopes), author: request.credential.id)
    }

    /// Scopes whose losses add up to the incidents that would lose their runs. A scope counts a run
    /// once, so the nth scope has the runs that at least n incidents name.
    private static func incidentScopes(_ incidents: [Incident]) -> [ReaderScope] {
        let groups = Dictionary(grouping: incidents.compactMap(\.cause.run)) { $0 }
        let runs = groups.keys.filter { $0 < .greatest }.sorted()
        return (0..<(groups.values.map(\.count).max() ?? 0)).map { level in
            let named = runs.filter { groups[$0, default: []].count > level }
            return ReaderScope(
                id: incidentsID, unread: named.map { $0..<$0.advanced(by: 1) }, filter: nil)
        }
    }

    /// nil if the reader was deleted meanwhile.
    static func view(_ loss: ReaderLoss, _ state: GatewayState) -> ReaderLossView? {
        guard let row = state.directory?.subscription(loss.id) else { return nil }
        var view = view(row, revisions: loss.revisions)
        view.isExact = loss.isExact
        return view
    }

    /// A reader that the newest run waited for; nil if it was deleted since.
    static func view(_ reader: AffectedReader, _ directory: Directory) -> ReaderLossView? {
        guard let row = directory.subscription(reader.id) else { return nil }
        var view = view(row, revisions: reader.revisions)
        if row.firstUnread(in: reader.sequences) == reader.sequences.lowerBound {
            view.unreadSince = max(reader.firstRecordedAt, row.createdAt, row.resetAt ?? .absent)
        }
        return view
    }

    private static func view(_ row: SubscriptionRow, revisions: UInt64) -> ReaderLossView {
        var view = ReaderLossView()
        (view.kind, view.name) = (row.sink == nil ? "subscription" : "sink", row.name)
        (view.application, view.revisions) = (row.sink == nil ? row.application : "", revisions)
        return view
    }
}

extension GatewayState {
    func needsUpgrade(for order: CompactionOrder) -> Bool {
        order.needsUpgrade(from: logRules, hasReaders: directory?.subscriptions.isEmpty == false)
    }
}

extension Request {
    /// Whether the caller has the permission for all applications.
    func reachesAll(_ permission: Route.Permission, _ state: GatewayState) -> Bool {
        (try? Authorization.authorize(credential.authority, permission)) != nil
            && (try? credential.reach(to: permission, state))?.coversAll == true
    }
}
