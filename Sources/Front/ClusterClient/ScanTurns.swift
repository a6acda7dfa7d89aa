import Records

/// When a node is asked for the next page of a replay or a search. It reads one at a time: what it answers to it
/// stands on the link before the receipts of others. While it takes events, as much time is theirs alone
/// as the last page took.
struct ScanTurns: Sendable {
    /// The end of the time that is for events alone; nil where there is none.
    private(set) var pausesUntil: Instant?
    /// Events came since a page was asked for.
    var hasEvents = false
    private var since: Instant?

    var isFree: Bool { since == nil && pausesUntil == nil }

    mutating func begin(now: Instant) {
        since = now
        hasEvents = false
    }

    /// `isScanning`: whether the node is at work on a page.
    mutating func note(isScanning: Bool, now: Instant) {
        if let begun = since, !isScanning {
            since = nil
            let took = min(now.nanoseconds(since: begun), ClusterLimits.scanPauseNanoseconds)
            if hasEvents { pausesUntil = now.advanced(byNanoseconds: took) }
        }
        if let end = pausesUntil, now >= end { pausesUntil = nil }
    }
}
