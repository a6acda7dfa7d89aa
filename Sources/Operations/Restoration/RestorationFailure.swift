package import Records
import SegmentInspection
package import SegmentLog

/// Why a backup was not restored. What was written has no identity, and no node starts on it.
package enum RestorationFailure: Error, Equatable, Sendable {
    case source(DiskError)
    case target(DiskError)
    /// Neither a manifest nor a segment shows a log.
    case noBackup
    /// A segment is not the one that the manifest names, from this offset on.
    case damaged(file: String, offset: Int, reason: String)
    /// Damage has cost something, and `dropsDamaged` was not given.
    case lost(LogLoss)
    /// A later release wrote the state table or the segment.
    case newer(file: String)
    /// The events end before the sequence that was asked for.
    case beyondEnd(Sequence)
    /// The sequence that was asked for lies inside these expired events.
    case expired(Range<Sequence>)
    /// The genesis is of the cluster that was backed up.
    case sameCluster

    static func damaged(
        _ file: SegmentFile, _ offset: Int, _ defect: LogDefect
    ) -> RestorationFailure {
        .damaged(file: file.name, offset: offset, reason: defect.text)
    }
}
