import BugZoo
import Records

// Sinks and subscriptions that a compaction overtakes: they will never get the revisions it removed.

extension Directory {
    /// Subscriptions that get a notification of their own in one compaction step. The others share
    /// one, so that they cannot displace all other notifications.
    static let namedSubscriptionLimit: Int = 20

    /// Tells developers of the readers that have yet to get some of their removed sequences. Without
    /// `areCounted`, as in logs of older rules, the sequences are those of whole segments.
    mutating func noteLosses(
        _ losses: [(reader: SubscriptionID, sequences: Range<Sequence>)], areCounted: Bool,
        at time: Timestamp
    ) {
        if PlantedBug.compactionPassesSilently.isPlanted { return }
        var subscriptionCount: Int = 0
        var last: Sequence = .zero
        for (id, sequences) in losses {
            guard let row = subscription(id), let first = row.firstUnread(in: sequences) else {
                continue
            }
            last = sequences.upperBound.advanced(by: -1)
            if row.sink == nil { subscriptionCount += 1 }
            guard row.sink != nil || subscriptionCount <= Self.namedSubscriptionLimit else {
                continue
            }
            let state: Notification.State =
                row.sink == nil ? .subscriptionCompacted : .sinkCompacted
            let isPlain = row.sink != nil || row.application.isEmpty
            let name = isPlain ? row.name : "\(row.application)/\(row.name)"
            // Later steps extend the unread notification of earlier ones.
            let earlier = mail.unread(state, of: name).flatMap { mail.notifications[$0].sequence }
            let start = min(earlier ?? first, first)
            let reason =
                areCounted
                ? "revisions were removed before it had read them, the first at sequence \(start) or later"
                : "revisions were removed from sequence \(start) on, most recently up to \(last)"
            mail.tell(state, of: name, reason, at: time, sequence: start)
        }
        guard subscriptionCount > Self.namedSubscriptionLimit else { return }
        let more: Int = subscriptionCount - Self.namedSubscriptionLimit
        let reason =
            areCounted
            ? "\(more) more subscriptions lost unread revisions"
            : "\(more) more had not read through sequence \(last)"
        mail.tell(.subscriptionCompacted, of: "", reason, at: time)
    }
}

extension Notification {
    /// Whether older rules stored it for a reader that was behind, without testing its conditions.
    package var isUncountedLoss: Bool {
        (state == .sinkCompacted || state == .subscriptionCompacted)
            && (reason.hasPrefix("revisions were removed from")
                || rule.isEmpty && !reason.hasSuffix("revisions"))
    }
}
