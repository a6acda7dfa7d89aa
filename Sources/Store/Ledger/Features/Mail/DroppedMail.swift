package import Records

/// The posts and registrations whose mail was just dropped, so that their responses can say so.
///
/// One notification stands for all drops in a row, and names only the first. This list is not stored
/// and is no part of the replicated state, so any two are equal.
package struct DroppedMail: Equatable, Sendable {
    package enum Cause: Equatable, Sendable {
        case event(Sequence)
        case registration(UserID)
    }

    /// Stands for the number of a dropped mail, which never gets one.
    package static let id: UInt64 = 0
    /// Beyond this many causes the older half is forgotten; their responses have left by then.
    private static let limit: Int = 8_192

    private var drops: [(cause: Cause, time: Timestamp)] = []

    mutating func insert(_ order: MailOrder, at time: Timestamp) {
        let cause: Cause
        switch order.subject {
        case .alert(let event) where order.target == nil: cause = .event(event.sequence)
        case .welcome(let user): cause = .registration(user)
        default: return
        }
        if let last = drops.last, last == (cause, time) { return }
        if drops.count == Self.limit { drops.removeFirst(Self.limit / 2) }
        drops.append((cause, time))
    }

    /// `[id]` if mail of this cause was dropped at or after `time`, and otherwise nothing.
    package func ids(of cause: Cause, since time: Timestamp) -> [UInt64] {
        let recent = drops.reversed().lazy.prefix { $0.time >= time }
        return recent.contains { $0.cause == cause } ? [Self.id] : []
    }

    package static func == (_: DroppedMail, _: DroppedMail) -> Bool { true }
}
