import Records
import SegmentLog

// While a log is ahead of the clock, its times rise by a microsecond for each event. Two clusters
// then record different events at the same sequence and time, so only the writer tells them apart.

extension Manifest {
    /// The first sequence that different clusters have written in the two logs.
    func lineageEnd(with other: Manifest) -> Sequence {
        let ends = Dictionary(
            other.segments.map { ($0.clusterID, $0.nextSequence) }, uniquingKeysWith: max)
        guard let last = segments.last(where: { ends[$0.clusterID] != nil }) else { return .zero }
        return min(last.nextSequence, ends[last.clusterID] ?? .zero)
    }

    /// The last segment at whose end both logs were still the same.
    func lastSegment(sharedWith other: Manifest) -> SegmentDescriptor? {
        let seals = Set(other.segments.map(\.seal.timestamp.microseconds))
        let end = lineageEnd(with: other)
        return segments.last {
            $0.nextSequence <= end && seals.contains($0.seal.timestamp.microseconds)
        }
    }
}
