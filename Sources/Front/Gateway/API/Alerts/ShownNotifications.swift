import Ledger
import Records

/// Notifications as users see them. A stored one can still say `retrying` after its mail was
/// withdrawn, so no response reads the mail book's own list.
enum ShownNotifications {
    static func all(_ state: GatewayState) -> [Notification] {
        guard let book = state.directory?.mail else { return [] }
        return book.notifications.map(book.shown)
    }

    static func find(_ id: UInt64, _ state: GatewayState) -> Notification? {
        all(state).first { $0.id == id }
    }

    /// Those within the reach of the reader's `notifications/ACTION`. With the reach `own` these are
    /// the ones about the cluster, and about the reader's application.
    static func all(for reader: Authority, to action: String, _ state: GatewayState)
        -> [Notification]
    {
        guard reader.reach("notifications", action) == .own, let directory = state.directory
        else { return all(state) }
        return all(state).filter { notification in
            if let name = notification.monitorName {
                return directory.monitors.monitor(named: name)?.definition.rule.owner
                    == reader.application
            }
            switch notification.state {
            case .subscriptionCompacted:
                return notification.rule.hasPrefix("\(reader.application)/")
            case .wrongSetting:
                return directory.doubts.contains {
                    $0.notification == notification.id && $0.doubt.application == reader.application
                }
            default: return true
            }
        }
    }
}
