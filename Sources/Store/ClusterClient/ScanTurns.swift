import Records

/// Decides when a node gets the next slice of a replay or a search. It gets one for each of its readers,
/// because receipts wait behind the answers on the link. While it takes events, each slice is followed
/// by a pause of the same length, in which no slice begins.
struct ScanTurns: Sendable {
    /// The end of the time that is for events alone; nil where there is none.
    private(set) var pausesUntil: Instant?
    /// Events came since a page was asked for.
    var hasEvents = false
    /// The start of each slice under way, oldest first.
    private var starts: [Instant] = []
    private var readerCount: Int = 1

    var isIdle: Bool { starts.isEmpty && pausesUntil == nil }
    var isFree: Bool { starts.count < readerCount && pausesUntil == nil }

    mutating func begin(now: Instant) {
        starts.append(now)
        hasEvents = false
    }

    /// `scanCount`: the slices that the node is working on.
    mutating func note(scanCount: Int, readerCount: Int, now: Instant) {
        self.readerCount = readerCount
        // The newest is taken to have ended, so that quick slices do not pause for a slow one.
        while starts.count > scanCount, let start = starts.popLast() {
            guard hasEvents else { continue }
            let owed = now.nanoseconds(since: start) + (pausesUntil?.nanoseconds(since: now) ?? 0)
            pausesUntil = now.advanced(byNanoseconds: min(owed, ClusterLimits.scanPauseNanoseconds))
        }
        if let end = pausesUntil, now >= end { pausesUntil = nil }
    }
}
