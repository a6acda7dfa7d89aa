import Bytes
import Records
import SegmentLog
import TreeFiles

/// Compares the segments that a node gives up with those that replace them, for the record.
struct ReplacedEvents {
    /// By the segment's first index; a later round may compare a segment again.
    private var found: [LogIndex: Alterations] = [:]

    var alterations: Alterations {
        found.sorted { $0.key < $1.key }.reduce(into: Alterations()) {
            $0.append(contentsOf: $1.value)
        }
    }

    /// `fetched` is whole in its fetched file. In the node's tail only the first `committed`
    /// events count, since later ones may honestly differ.
    mutating func compare(
        _ fetched: SegmentDescriptor, with archive: Manifest, committed: UInt64, on disk: some Disk
    ) throws(DiskError) {
        guard !archive.names(fetched) else { return }
        let own: SegmentDescriptor? = archive.place(holding: fetched.firstIndex).map {
            archive.segments[$0]
        }
        let file: String = own?.file ?? FileName.segment(fetched.firstIndex)
        guard let byteCount = try disk.byteCount(of: file) else { return }
        let old = try SegmentEvents(file, byteCount: byteCount, on: disk, hashesStoredBytes: true)
        let new = try SegmentEvents(
            FetchedFiles.name(of: fetched), byteCount: fetched.byteCount, on: disk,
            hashesStoredBytes: true)
        let isOlder: Bool = own?.generation ?? 0 < fetched.generation
        var alterations = Alterations()
        for (offset, right) in new.events.enumerated() {
            let sequence: Sequence = new.firstSequence.advanced(by: offset)
            guard own != nil || sequence.value < committed, let event = old[sequence],
                let alteration = Self.alteration(event, right, at: sequence, isOlder: isOlder)
            else { continue }
            alterations.append(alteration)
        }
        if alterations.isEmpty, let own, !isOlder {
            alterations.append(
                Alteration(
                    .segment, at: own.firstSequence, found: own.digest, expected: fetched.digest))
        }
        found[fetched.firstIndex] = alterations
    }

    /// `isOlder`: peers have compacted the segment since, which makes and changes stubs.
    private static func alteration(
        _ own: SegmentEvents.Event, _ right: SegmentEvents.Event, at sequence: Sequence,
        isOlder: Bool
    ) -> Alteration? {
        guard own.leaf == right.leaf else {
            return Alteration(.content, at: sequence, found: own.leaf, expected: right.leaf)
        }
        guard own.stored != right.stored, !(isOlder && right.isStub) else { return nil }
        return Alteration(
            own.isStub && !right.isStub ? .removed : .metadata, at: sequence, found: own.stored,
            expected: right.stored)
    }
}
