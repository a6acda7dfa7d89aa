import Ledger
package import Records
import SegmentLog

/// A change that keeps the present store from sending to a receiver which an old store had dropped.
package enum OutboundStop: Equatable {
    case pauseSink(name: String, id: SubscriptionID)
    case muteMonitor(name: String)
    /// The rules of the old store.
    case replaceAlertRules(source: String)
    /// The recipients of Daybook's own problems that the old store had kept.
    case limitNotify(to: [String])
    case deleteMailServer

    /// The end of a mute that lasts until the administrator ends it: 9999-01-01.
    package static let muteEnd: Timestamp = .init(microseconds: 253_370_764_800_000_000)

    /// The change, with the action and subject of its administrative event.
    var recorded: (change: DirectoryChange, action: String, subject: String) {
        switch self {
        case .pauseSink(let name, let id): (.pauseSink(id, true), "sinks/pause", name)
        case .muteMonitor(let name):
            (.monitor(.mute(name: name, until: Self.muteEnd)), "monitors/mute", name)
        case .replaceAlertRules(let source): (.mail(.rules(source)), "alerts/update", "rules")
        case .limitNotify(let recipients): (.notify(recipients), "cluster/settings", "")
        case .deleteMailServer: (.setMailServer(nil), "mail/delete", "")
        }
    }
}

extension StoreHistory {
    /// The store that changed a sender last decides about it. So a sender that the administrator has
    /// changed in the present store is left alone.
    var outboundStops: [(store: Int, stop: OutboundStop)] {
        let now = present.ledger.directory
        var stops: [(store: Int, stop: OutboundStop)] = []
        func compare(
            _ actions: [String], of subject: String? = nil, _ stop: (Directory) -> OutboundStop?
        ) {
            let last = changes.last { change in
                subject ?? change.subject == change.subject
                    && actions.contains(where: change.action.hasPrefix)
            }
            guard let store = last?.store, store > 0,
                let found = stop(stores[store].ledger.directory)
            else { return }
            stops.append((store, found))
        }
        // A stored target has a receiver's address, for the sink of its name and for monitors.
        func compareTarget(_ name: String, _ stop: OutboundStop, resumedBy sender: String) {
            let last = changes.last {
                $0.action.hasPrefix("targets/") && $0.subject == name
                    || "\($0.action.prefix { $0 != "/" })/\($0.subject)" == sender && $0.store == 0
            }
            guard let store = last?.store, store > 0, !stops.contains(where: { $0.stop == stop }),
                let target = now.targets.row(named: name),
                stores[store].ledger.directory.targets.row(named: name) != target
            else { return }
            stops.append((store, stop))
        }
        for row in now.sinks where row.sink?.pause != "" {
            let pause = OutboundStop.pauseSink(name: row.name, id: row.id)
            compare(["sinks/"], of: row.name) { then in
                let old = then.sinks.first { $0.name == row.name }
                return old.map(row.deliversLike) == true && old?.sink?.pause != "" ? nil : pause
            }
            compareTarget(row.name, pause, resumedBy: "sinks/\(row.name)")
        }
        for row in now.monitors.monitors where row.mutedUntil != OutboundStop.muteEnd {
            compare(["monitors/"], of: row.name) { then in
                let old = then.monitors.monitors.first { $0.name == row.name }
                let kept = old?.mutedUntil == OutboundStop.muteEnd ? nil : old
                let isSame = row.definition.delivery.targets.allSatisfy {
                    kept?.definition.delivery.targets.contains($0) == true
                }
                return isSame ? nil : .muteMonitor(name: row.name)
            }
            for target in row.definition.delivery.targets.compactMap({ ChatTarget($0)?.name }) {
                compareTarget(
                    target, .muteMonitor(name: row.name), resumedBy: "monitors/\(row.name)")
            }
        }
        compare(["alerts/"]) { then in
            now.mail.rules.alerts.allSatisfy(then.mail.rules.alerts.contains)
                ? nil : .replaceAlertRules(source: then.mail.rules.source)
        }
        compare(["monitors/", "cluster/settings"]) { then in
            let recipients = FindingAudience(now).recipients
            let kept = recipients.filter(FindingAudience(then).recipients.contains)
            return kept == recipients ? nil : .limitNotify(to: kept)
        }
        compare(["mail/"]) {
            $0.mailServer == nil && now.mailServer != nil ? .deleteMailServer : nil
        }
        return stops
    }
}

extension SubscriptionRow {
    /// Whether both sinks send the same events to the same address.
    fileprivate func deliversLike(_ other: Self) -> Bool {
        (filters, term, query) == (other.filters, other.term, other.query)
            && sink?.kind == other.sink?.kind && sink?.address == other.sink?.address
            && sink?.options == other.sink?.options
    }
}
