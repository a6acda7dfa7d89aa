import Records

/// Counts of owed mail, so that receipts, erasures and limits need not search it. Derived, never
/// stored; no count is zero.
struct OwedCounts: Equatable, Sendable {
    /// Alerts by unique_id. All Unicode spellings of an id share one count.
    private(set) var byEvent: [String: Int] = [:]
    /// Alerts that go out as mail, by the event's sequence.
    private(set) var mailBySequence: [Sequence: Int] = [:]
    private(set) var byTarget: [String: Int] = [:]
    /// Alerts to all chat targets.
    private(set) var chat: Int = 0
    /// Messages about incidents: by chat target, to all of those, and as mail.
    private(set) var noticesByTarget: [String: Int] = [:]
    private(set) var chatNotices: Int = 0
    private(set) var mailNotices: Int = 0

    mutating func insert(_ order: MailOrder) { count(order, step: 1) }

    mutating func remove(_ order: MailOrder) { count(order, step: -1) }

    private mutating func count(_ order: MailOrder, step: Int) {
        if let target = order.target {
            Self.add(step, to: &byTarget[target.name])
            chat += step
        }
        if order.isOfIncidents, let target = order.target {
            Self.add(step, to: &noticesByTarget[target.name])
            chatNotices += step
        } else if order.isOfIncidents {
            mailNotices += step
        }
        guard case .alert(let event) = order.subject else { return }
        Self.add(step, to: &byEvent[event.uniqueID])
        if order.target == nil { Self.add(step, to: &mailBySequence[event.sequence]) }
    }

    private static func add(_ step: Int, to count: inout Int?) {
        let sum: Int = (count ?? 0) + step
        count = sum == 0 ? nil : sum
    }
}
