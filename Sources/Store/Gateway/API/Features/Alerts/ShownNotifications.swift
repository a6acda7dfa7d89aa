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

    /// Those within the reach of the reader's `notifications/ACTION`.
    static func all(for reader: Authority, to action: String, _ state: GatewayState)
        -> [Notification]
    {
        let reach = ObjectReach(
            of: reader, to: ("notifications", action), in: state.directory ?? Directory())
        return all(state).filter { reach.covers(.notification($0)) }
    }
}
