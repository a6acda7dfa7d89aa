import Bytes
import Records
import Transparency

/// Folds consecutive expired events into the fewest subtrees that the tree and the anchors allow.
///
/// These subtrees are the siblings of every survivor's audit path. None is higher than a tile, so that
/// the tree can be rebuilt from the segments, which keeps 33 bytes for 256 events. A pruned entry has
/// one term, and the manifest keeps the changes of term, so Raft sees the same log as before.
struct PrunedRunBuilder {
    private let anchors: Set<UInt64>
    /// nil in a plan, which needs only the sizes.
    private var hash: TreeHash?
    private var subtrees: [Subtree] = []
    private var lastRecordedAt: Timestamp = .init(microseconds: .min)

    init(anchors: [UInt64], isHashing: Bool) {
        self.anchors = Set(anchors)
        hash = isHashing ? TreeHash() : nil
    }

    var isEmpty: Bool { subtrees.isEmpty }
    var subtreeCount: Int { subtrees.count }

    mutating func append(_ subtree: Subtree, recordedAt: Timestamp) {
        lastRecordedAt = max(lastRecordedAt, recordedAt)
        var right: Subtree = subtree
        while let left = subtrees.last, left.height == right.height,
            left.height < Subtree.heightLimit, left.first.value.trailingZeroBitCount > left.height,
            !anchors.contains(right.first.value)
        {
            subtrees.removeLast()
            right = Subtree(
                first: left.first, height: left.height + 1,
                hash: hash?.parent(left.hash, right.hash) ?? .zero)
        }
        subtrees.append(right)
    }

    /// Appends subtrees without folding them, where the anchors are not known.
    mutating func append(unfolded found: [Subtree], recordedAt: Timestamp) {
        lastRecordedAt = max(lastRecordedAt, recordedAt)
        subtrees += found
    }

    /// The stored runs of all that was appended. The builder is empty afterwards.
    mutating func takeRuns() -> [UInt8] {
        var bytes: [UInt8] = []
        for start in stride(from: 0, to: subtrees.count, by: PrunedRun.subtreeLimit) {
            PrunedRun(
                subtrees: Array(subtrees[start...].prefix(PrunedRun.subtreeLimit)),
                lastRecordedAt: lastRecordedAt
            ).append(to: &bytes)
        }
        subtrees.removeAll(keepingCapacity: true)
        lastRecordedAt = Timestamp(microseconds: .min)
        return bytes
    }
}
