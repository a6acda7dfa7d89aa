import Compaction
import Records
import SegmentLog

/// Which inputs of an expiry share an output. It follows from the inputs' bytes and the rules alone,
/// so that every node makes the same files.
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
