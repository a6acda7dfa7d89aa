package import Records

// The sequences that `latest` spares because a sink or subscription has yet to read them.
//
// Only positions count, because conditions are parsed with each machine's time zones. Rules 8 have no
// such list: they refuse `latest` while there is a reader, and notify of every reader that has not
// finished a changed segment.

extension Ledger {
    /// Ranges in one COMPACT entry. The last one covers all further ranges and their gaps.
    private static let unreadRangeLimit: Int = 1_024

    /// The sequences that a step of `run` has to spare now: in ascending order, and without overlaps.
    package func unreadRanges(sparedBy run: CompactionRun) -> [Range<Sequence>] {
        guard run.policy == .latest, rules.version.compactsAroundReaders else { return [] }
        let ranges = directory.subscriptions.flatMap(\.unread).filter { $0.lowerBound < run.cut }
        var merged: [Range<Sequence>] = []
        for range in ranges.sorted(by: { $0.lowerBound < $1.lowerBound }) {
            if let last = merged.last,
                range.lowerBound <= last.upperBound || merged.count == Self.unreadRangeLimit
            {
                merged[merged.count - 1] = last.lowerBound..<max(last.upperBound, range.upperBound)
            } else {
                merged.append(range)
            }
        }
        return merged
    }

    /// Whether `step` was opened under rules by which it spares or counts what readers have yet to get.
    package func considersReaders(in step: OpenCompaction) -> Bool {
        rules.version.compactsAroundReaders && rules.since <= step.index
    }

    package func needsUpgrade(for order: CompactionOrder) -> Bool {
        order.needsUpgrade(from: rules.version, hasReaders: !directory.subscriptions.isEmpty)
    }
}
