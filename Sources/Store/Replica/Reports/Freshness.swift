import Records

/// How old the state of a follower may be: everything that was committed at `time` is applied.
///
/// Hearing a leader is not enough, for one that lacks entries hears its leader too.
///
/// A message may wait in a queue for any time, so a node dates its state by when it sent a probe. If a
/// majority answered a leader's probes without a later term, its commit index covers everything
/// acknowledged before it sent them. A follower's probe returns that index and the age of its
/// confirmation. Once the follower has applied the index, its state is as new as its own probe, less
/// that age.
struct Freshness {
    private typealias Heard = (commit: LogIndex, time: Instant)

    private(set) var time: Instant?
    /// What is waited for, and what was heard last; not applied yet, in this order.
    private var awaited: Heard?
    private var latest: Heard?

    /// Everything that was committed at `time` is at or before `commit`.
    mutating func heard(commit: LogIndex, at time: Instant) {
        // A deposed leader, or a late reply, says nothing new.
        if let latest, time < latest.time { return }
        if awaited == nil { awaited = (commit, time) }
        latest = (commit, time)
    }

    /// Everything through `index` is applied.
    mutating func applied(_ index: LogIndex) {
        guard let awaited, let latest, awaited.commit <= index else { return }
        if latest.commit <= index {
            time = latest.time
            self.awaited = nil
        } else {
            time = awaited.time
            self.awaited = latest
        }
    }
}
