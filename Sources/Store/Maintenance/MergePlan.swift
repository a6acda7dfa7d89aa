import Compaction
import Records
import SegmentLog

/// Which inputs of an expiry share an output. It follows from the inputs' bytes and the rules alone,
/// so that every node makes the same files.
///
/// Neighbouring outputs that end before the cluster's time bound are merged, up to the leader's segment
/// size and 4,194,304 sequences, which bounds the removal bitmaps. Segments of different clusters, as
/// after a restore, are not merged.
///
/// The log's state and the status count segments as they were sealed. So a merge changes no replicated
/// number, and can be undone like any step. Rejected:
/// - Counting merged segments in the state: undoing a step would need the count of an archive that the
///   leader may lack.
/// - Dropping whole files: one held event or change of access would keep 16 MiB.
/// - Files with holes: copies, tars and file sizes would not shrink.
enum MergePlan {
    /// `inputs`, each with the later ones that are merged into it.
    static func groups(
        of inputs: [CompactionInput], rules: CompactionRules, superseded: SupersededBits,
        on disk: some Disk
    ) throws(ReadFailure) -> [CompactionInput] {
        guard rules.policy == .expire, inputs.count > 1 else { return inputs }
        var groups: [CompactionInput] = []
        // The planned size of the last group; nil if nothing may join it.
        var groupBytes: Int?
        for input in inputs {
            let segment: SegmentDescriptor = input.segment
            guard segment.seal.timestamp < rules.timeBound, segment.nextSequence <= rules.cut else {
                groups.append(input)
                groupBytes = nil
                continue
            }
            let byteCount: Int = try SegmentCompaction(
                disk: disk, input: segment, after: input.before, rules: rules,
                superseded: superseded
            ).plan().outputBytes
            if let sum = groupBytes, sum + byteCount <= Int(rules.expiry.mergedByteLimit),
                let group = groups.last, canMerge(segment, into: group)
            {
                groups[groups.count - 1].merged.append(segment)
                groupBytes = sum + byteCount
            } else {
                groups.append(input)
                groupBytes = byteCount
            }
        }
        return groups
    }

    private static func canMerge(_ segment: SegmentDescriptor, into group: CompactionInput) -> Bool
    {
        segment.firstIndex == group.last.lastIndex.next
            && segment.clusterID == group.segment.clusterID
            && segment.nextSequence.value - group.segment.firstSequence.value
                <= ExpiryStep.mergedSequenceLimit
    }
}
