import BugZoo
import Records

// Sinks and subscriptions that a compaction overtakes: they will never get the revisions it removed.

extension Directory {
    /// Subscriptions that get a notification of their own in one compaction step. The others share
    /// one, so that they cannot displace all other notifications.
    static let namedSubscriptionLimit: Int = 20

    /// The readers that have yet to get events among `sequences`.
    func readers(passedBy sequences: Range<Sequence>) -> [SubscriptionRow] {
        if PlantedBug.compactionPassesSilently.isPlanted { return [] }
        return subscriptions.filter { $0.firstMissing(in: sequences) != nil }
    }

    /// Tells developers that revisions among `sequences` are being removed.
    mutating func noteCompaction(of sequences: Range<Sequence>, at time: Timestamp) {
        let last = Sequence(max(sequences.upperBound.value, 1) - 1)
        var subscriptionCount: Int = 0
        for row in readers(passedBy: sequences) {
            guard let first = row.firstMissing(in: sequences) else { continue }
            if row.sink != nil {
                tellPassed(.sinkCompacted, of: row.name, first, last, at: time)
                continue
            }
            subscriptionCount += 1
            guard subscriptionCount <= Self.namedSubscriptionLimit else { continue }
            let name: String = row.application.isEmpty ? row.name : "\(row.application)/\(row.name)"
            tellPassed(.subscriptionCompacted, of: name, first, last, at: time)
        }
        guard subscriptionCount > Self.namedSubscriptionLimit else { return }
        let more: Int = subscriptionCount - Self.namedSubscriptionLimit
        mail.tell(
            .subscriptionCompacted, of: "", "\(more) more had not read through sequence \(last)",
            at: time)
    }

    /// Later steps extend the unread notification of earlier ones.
    private mutating func tellPassed(
        _ state: Notification.State, of name: String, _ first: Sequence, _ last: Sequence,
        at time: Timestamp
    ) {
        let earlier: Sequence? = mail.unread(state, of: name).flatMap {
            mail.notifications[$0].sequence
        }
        let start: Sequence = min(earlier ?? first, first)
        mail.tell(
            state, of: name,
            "revisions were removed from sequence \(start) on, most recently up to \(last)",
            at: time, sequence: start)
    }
}

extension SubscriptionRow {
    /// The first of `sequences` that its reader has not got; nil if it has them all.
    fileprivate func firstMissing(in sequences: Range<Sequence>) -> Sequence? {
        let skipped: SkippedRange? = sink?.history.skipped.first {
            $0.sequences.overlaps(sequences)
        }
        let first: Sequence = max(skipped?.sequences.lowerBound ?? position, sequences.lowerBound)
        return first < sequences.upperBound ? first : nil
    }
}
