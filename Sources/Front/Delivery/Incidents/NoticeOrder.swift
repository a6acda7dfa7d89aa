import Ledger
import Records

/// Keeps the messages about one problem in order at each target, so that a recovery does not overtake
/// its failure. A message that also has news of another problem never waits.
struct NoticeOrder {
    private struct Topic: Hashable {
        let recipient: String
        let key: IncidentKey
    }

    private var ranks: [Topic: UInt32] = [:]

    /// Call it for all owed mail in ascending order of numbers. Returns the highest `rank` among the
    /// earlier messages that `mail` has to follow; nil if there are none.
    mutating func add(_ mail: OwedMail, rank: UInt32 = 0) -> UInt32? {
        guard let notice = mail.notice else { return nil }
        let topics: [Topic] = notice.items.filter { !$0.news.isOfMonitor }.map {
            Topic(recipient: mail.order.recipient, key: $0.incident.key)
        }
        let earlier: [UInt32] = topics.compactMap { ranks[$0] }
        let follows: Bool = earlier.count == topics.count && notice.furtherOpen == 0
        let highest: UInt32? = follows ? earlier.max() : nil
        for topic in topics { ranks[topic] = max(ranks[topic] ?? 0, rank, highest ?? 0) }
        return highest
    }
}
