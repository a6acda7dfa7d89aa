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
}
