import Diagnosis
import Ledger
import PeerWire
import Records

/// The sinks and subscriptions that a caller may be told about before a compaction.
struct ListedReaders {
    /// A preview checks the conditions of so many readers, those that are furthest behind.
    private static let filterLimit: Int = 256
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
        var scopes: [ReaderScope]?
        if state.logRules.previewsReaderLosses {
            let rows = ListedReaders(request, state).all.sorted { $0.position < $1.position }
            scopes = rows.enumerated().map { offset, row in
                let skipped = row.sink?.history.skipped.map(\.sequences) ?? []
                let isChecked = offset < filterLimit || row.sink != nil
                return ReaderScope(
                    id: row.id, unread: skipped + [row.position..<Sequence.greatest],
                    filter: isChecked ? SubscriptionFilter.revisions(of: row, state) : nil)
            }
            if request.reachesAll(("monitors", "index"), state) {
                scopes? += incidentScopes(state.directory?.monitors.incidents.open ?? [])
            }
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
        var view = ReaderLossView()
        (view.kind, view.name) = (row.sink == nil ? "subscription" : "sink", row.name)
        view.application = row.sink == nil ? row.application : ""
        (view.revisions, view.isExact) = (loss.revisions, loss.isExact)
        return view
    }
}

extension Request {
    /// Whether the caller has the permission for all applications.
    func reachesAll(_ permission: Route.Permission, _ state: GatewayState) -> Bool {
        (try? Authorization.authorize(credential.authority, permission)) != nil
            && (try? credential.reach(to: permission, state))?.coversAll == true
    }
}
