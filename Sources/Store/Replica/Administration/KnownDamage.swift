import Records
import SegmentLog

/// Notices when a damaged segment of the leader is repaired or replaced.
struct KnownDamage {
    /// The first indexes of the segments that were damaged at the last update.
    private var segments: [LogIndex] = []

    /// Returns whether a segment's damage has gone since the last update.
    mutating func update(_ log: ReplicatedLog) -> Bool {
        guard !segments.isEmpty || !log.damaged.isEmpty || !log.lost.isEmpty else { return false }
        let earlier = segments
        segments = log.damaged + log.lost.map(\.firstIndex)
        return segments != earlier && !Set(earlier).isSubset(of: segments)
    }
}
