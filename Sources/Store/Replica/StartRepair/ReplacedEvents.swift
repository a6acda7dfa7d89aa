import Bytes
import Records
import SegmentLog
import Transparency
import TreeFiles

/// Compares the segments that a node gives up with those that replace them, for the record.
struct ReplacedEvents {
    /// The alterations, keyed by the segment's first index; a later round may compare a segment
    /// again.
    private var found: [LogIndex: Alterations] = [:]

    var alterations: Alterations {
        found.sorted { $0.key < $1.key }.reduce(into: Alterations()) {
            $0.append(contentsOf: $1.value)
        }
    }

    /// `fetched` is whole in its fetched file, and may be merged from several of the node's segments.
    /// In the node's tail only the first `committed` events count, since later ones may honestly differ.
    mutating func compare(
        _ fetched: SegmentDescriptor, with archive: Manifest, committed: UInt64, on disk: some Disk
    ) throws(DiskError) {
        guard !archive.names(fetched) else { return }
        let places: Range<Int> = archive.places(overlapping: fetched.firstIndex...fetched.lastIndex)
        let owns: [SegmentDescriptor?] =
            places.isEmpty ? [nil] : archive.segments[places].map { $0 }
        let new = try SegmentEvents(
            FetchedFiles.name(of: fetched), byteCount: fetched.byteCount, on: disk,
            hashesStoredBytes: true)
        var all = Alterations()
        for own in owns {
            let file: String = own?.file ?? FileName.segment(fetched.firstIndex)
            guard let byteCount = try disk.byteCount(of: file) else { continue }
            let old = try SegmentEvents(
                file, byteCount: byteCount, on: disk, hashesStoredBytes: true)
            let isOlder: Bool = own?.generation ?? 0 < fetched.generation
            let alterations: Alterations = Self.alterations(
                old, new, before: own == nil ? committed : .max, isOlder: isOlder)
            all.append(contentsOf: alterations)
            if alterations.isEmpty, let own, !isOlder {
                all.append(
                    Alteration(
                        .segment, at: own.firstSequence, found: own.digest, expected: fetched.digest
                    ))
            }
        }
        found[fetched.firstIndex] = all
    }

    /// `isOlder`: peers have compacted the segment since, which makes and changes stubs and runs.
    private static func alterations(
        _ old: SegmentEvents, _ new: SegmentEvents, before end: UInt64, isOlder: Bool
    ) -> Alterations {
        var differences: ArraySlice<NodeComparison.Difference> =
            NodeComparison(found: old.nodes, known: new.nodes).differences[...]
        var alterations = Alterations()
        var differingEnd: UInt64 = 0
        for right in new.events where right.node.end <= end {
            let sequence = Sequence(right.node.first)
            if let difference = differences.first, difference.leaves.lowerBound == sequence.value {
                differences.removeFirst()
                differingEnd = difference.leaves.upperBound
                alterations.append(
                    Alteration(
                        .content, at: sequence, found: difference.found,
                        expected: difference.expected))
            }
            guard sequence.value >= differingEnd, let own = old[sequence],
                own.stored != right.stored,
                !(isOlder && right.isStub)
            else { continue }
            let isRemoved: Bool = own.isStub && !right.isStub
            alterations.append(
                Alteration(
                    isRemoved ? .removed : .metadata, at: sequence, found: own.stored,
                    expected: right.stored))
        }
        return alterations
    }
}
