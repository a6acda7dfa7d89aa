import Bytes
import Crypto
import Records
package import SegmentLog
import Transparency

/// Finds the events of a log that are not those of which a tree was made.
///
/// Checksums and digests are not looked at: whoever changes an event can make them right again.
/// Where the log or the tree is pruned, all events of a subtree that differs count as changed.
package struct TreeComparison {
    /// Events that were changed, left out or put in between; they rise, and neighbours are joined.
    package private(set) var changed: [Range<UInt64>] = []
    /// The next event that is expected.
    private var next: UInt64 = 0
    private let size: UInt64
    private let hashes: StoredHashes
    /// Nodes that wait for the rest of their tile, since the tree may have only a node above them.
    private var waiting: [TreeNode] = []
    /// Events among them that did not come.
    private var missing: [Range<UInt64>] = []
    private var entryNodes: EntryNodes = .init()

    /// Starts a comparison of the first `size` events; `hashes` are those of a tree with as many.
    package init(size: UInt64, hashes: StoredHashes) {
        self.size = size
        self.hashes = hashes
    }

    /// Looks at the next segment, whose entries begin at `start` of its bytes.
    package mutating func compare(
        _ bytes: Span<UInt8>, from start: Int
    ) throws(ReadFailure) {
        var offset = start
        while next < size, let header = try? EntryHeader(decoding: bytes, at: offset) {
            var nodes: [TreeNode] = []
            // The records before a broken one still count.
            try? entryNodes.append(header, in: bytes, at: offset, to: &nodes)
            for node in nodes where node.first >= next && node.first < size {
                if node.first > next { missing.append(next..<node.first) }
                waiting.append(node)
                next = node.end
            }
            offset += header.byteCount
        }
        // The last tile is compared again with the next segment.
        let differences: [NodeComparison.Difference] =
            try hashes.comparison(with: waiting, size: size).differences
        waiting.removeFirst(waiting.index(endingAfter: (next >> 8) << 8))
        note(missing + differences.map(\.leaves))
        missing = []
    }

    /// No more segments follow.
    package mutating func finish() { if next < size { note([next..<size]) } }

    private mutating func note(_ ranges: [Range<UInt64>]) {
        guard !ranges.isEmpty else { return }
        let all: [Range<UInt64>] = (changed + ranges).sorted { $0.lowerBound < $1.lowerBound }
        changed = []
        for range in all {
            if let last = changed.last, last.upperBound >= range.lowerBound {
                changed[changed.count - 1] =
                    last.lowerBound..<max(last.upperBound, range.upperBound)
            } else {
                changed.append(range)
            }
        }
    }
}
