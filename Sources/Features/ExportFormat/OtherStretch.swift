import Bytes
import Crypto
import Records
import Transparency

/// Consecutive events that an export leaves out as `other`. A long stretch is written as its first leaf,
/// subtrees, and its last leaf. The two leaves have times, so the export's period stays as it is.
struct OtherStretch: Sendable {
    /// A longer stretch is written as subtrees.
    static let leafLimit: Int = 16

    private var first: Sequence = .zero
    private var count: Int = 0
    /// The first `leafLimit` leaf entries, and the last one.
    private var entries: [[UInt8]] = []
    private var lastEntry: [UInt8] = []
    /// The largest aligned subtrees after the first leaf.
    private var subtrees: [Subtree] = []
    /// The prefixed entries between `subtrees` and the last leaf. They are hashed together, which is faster.
    private var pending: SHA256Batch = .init()

    mutating func append(_ entry: [UInt8], of sequence: Sequence) {
        if count == 0 { first = sequence }
        if count > 1 {
            pending.bytes.append(0)
            pending.bytes += lastEntry
            pending.endMessage()
        }
        if count < Self.leafLimit { entries.append(entry) }
        lastEntry = entry
        count += 1
        if sequence.value.isMultiple(of: UInt64(TreeHash.tileWidth)) { foldPending() }
    }

    private mutating func foldPending() {
        var tree = TreeHash()
        var hashes = pending.takeDigests()[...]
        while !hashes.isEmpty {
            let start = first.advanced(by: count - 1 - hashes.count)
            let fitting = Int.bitWidth - 1 - hashes.count.leadingZeroBitCount
            let height = min(fitting, start.value.trailingZeroBitCount)
            let root = tree.root(over: Array(hashes.prefix(1 << height)))
            hashes.removeFirst(1 << height)
            var right = Subtree(first: start, height: height, hash: root)
            while let left = subtrees.last, left.height == right.height,
                left.first.value.trailingZeroBitCount > left.height
            {
                subtrees.removeLast()
                let parent = tree.parent(left.hash, right.hash)
                right = Subtree(first: left.first, height: left.height + 1, hash: parent)
            }
            subtrees.append(right)
        }
    }

    /// Writes the stretch, and begins an empty one.
    mutating func finish(_ lines: inout [UInt8]) {
        guard count > 0 else { return }
        let isLong: Bool = count > Self.leafLimit
        for (offset, entry) in entries.prefix(isLong ? 1 : count).enumerated() {
            EvidenceRow.append(entry, of: first.advanced(by: offset), .other, to: &lines)
        }
        if isLong {
            foldPending()
            for subtree in subtrees { EvidenceRow.append(subtree, .other, to: &lines) }
            EvidenceRow.append(lastEntry, of: first.advanced(by: count - 1), .other, to: &lines)
        }
        self = OtherStretch()
    }
}
