import Bytes
import SegmentLog
import Transparency

/// Reads level 0 of a tree under one layout. Nothing is checked against a root.
struct LeafFiles {
    /// Nodes that are read at once.
    private static let batchSize: Int = 1_024
    private static let width: UInt64 = .init(TreeHash.tileWidth)

    var layout: LeafLayout?
    let read: (_ file: String, _ range: Range<Int>) throws(ReadFailure) -> [UInt8]?

    /// The nodes that have a leaf of `range`, sorted and without gaps.
    func nodes(in range: Range<UInt64>) throws(ReadFailure) -> [TreeNode] {
        var found: [TreeNode] = []
        var next: UInt64 = range.lowerBound
        if let layout, next < min(layout.bound, range.upperBound) {
            found = try prunedNodes(in: next..<min(layout.bound, range.upperBound), layout)
            next = layout.bound
        }
        while next < range.upperBound {
            let piece = LeafPiece(holding: next, in: layout)
            let start: UInt64 = piece.leaves.lowerBound
            let end: UInt64 = min(piece.leaves.upperBound, range.upperBound)
            for hash in try hashes(in: piece.file, (next - start)..<(end - start)) {
                found.append(TreeNode(first: next, height: 0, hash: hash))
                next += 1
            }
        }
        return found
    }

    /// Reads a range of hashes from a file that stores them consecutively.
    func hashes(in file: String, _ range: Range<UInt64>) throws(ReadFailure) -> [Digest] {
        // A checkpoint can name more hashes than any file has room for.
        guard range.upperBound <= UInt64(Int.max / Digest.byteCount) else {
            throw .corrupt(file: file, offset: 0, defect: .missing)
        }
        guard !range.isEmpty else { return [] }
        let found: [UInt8] = try bytes(
            of: file, Int(range.lowerBound)..<Int(range.upperBound), each: Digest.byteCount)
        return stride(from: 0, to: found.count, by: Digest.byteCount).map {
            Digest(found.span, at: $0)
        }
    }

    /// How many nodes of their file begin before `leaf`.
    func nodeCount(before leaf: UInt64, _ layout: LeafLayout) throws(ReadFailure) -> Int {
        var (low, high): (Int, Int) = (0, layout.nodeCount)
        while low < high {
            let middle: Int = (low + high) / 2
            let node: TreeNode = try storedNodes(middle..<(middle + 1), layout)[0]
            if node.first < leaf { low = middle + 1 } else { high = middle }
        }
        return low
    }

    private func prunedNodes(
        in range: Range<UInt64>, _ layout: LeafLayout
    ) throws(ReadFailure) -> [TreeNode] {
        var found: [TreeNode] = []
        let start: UInt64 = range.lowerBound / Self.width * Self.width
        let end: UInt64 = (range.upperBound + Self.width - 1) / Self.width * Self.width
        var index: Int = try nodeCount(before: start, layout)
        var next: UInt64 = start
        while next < range.upperBound, index < layout.nodeCount {
            let batch: Range<Int> = index..<min(index + Self.batchSize, layout.nodeCount)
            for node in try storedNodes(batch, layout) where next < range.upperBound {
                found += try wholeTiles(from: next, to: min(node.first, end), layout)
                found.append(node)
                next = node.end
            }
            index = batch.upperBound
        }
        if next < range.upperBound { found += try wholeTiles(from: next, to: end, layout) }
        return found.overlapping(range)
    }

    /// The nodes of a gap in the nodes' file, from level 1.
    private func wholeTiles(
        from start: UInt64, to end: UInt64, _ layout: LeafLayout
    ) throws(ReadFailure) -> [TreeNode] {
        guard start != end else { return [] }
        guard start < end, end <= layout.bound, (start | end) % Self.width == 0 else {
            throw .corrupt(file: layout.nodesFile, offset: 0, defect: .digest)
        }
        let tiles: Range<UInt64> = (start / Self.width)..<(end / Self.width)
        return zip(tiles, try hashes(in: FileName.tree(level: 1), tiles)).map {
            TreeNode(first: $0 * Self.width, height: TreeNode.tileHeight, hash: $1)
        }
    }

    private func storedNodes(
        _ indexes: Range<Int>, _ layout: LeafLayout
    ) throws(ReadFailure) -> [TreeNode] {
        let size: Int = LeafLayout.nodeByteCount
        let found: [UInt8] = try bytes(of: layout.nodesFile, indexes, each: size)
        var nodes: [TreeNode] = []
        for index in indexes {
            let offset: Int = (index - indexes.lowerBound) * size
            guard let node = LeafLayout.decodeNode(found.span, at: offset) else {
                throw .corrupt(file: layout.nodesFile, offset: index * size, defect: .digest)
            }
            nodes.append(node)
        }
        return nodes
    }

    private func bytes(
        of file: String, _ indexes: Range<Int>, each size: Int
    ) throws(ReadFailure) -> [UInt8] {
        let range: Range<Int> = (indexes.lowerBound * size)..<(indexes.upperBound * size)
        guard let found = try read(file, range), found.count == range.count else {
            throw .corrupt(file: file, offset: range.lowerBound, defect: .missing)
        }
        return found
    }
}

extension LeafFiles {
    init(layout: LeafLayout?, _ disk: some Disk) {
        self.init(layout: layout) { file, range throws(ReadFailure) in
            do throws(DiskError) {
                return try disk.read(file, at: range.lowerBound, count: range.count)
            } catch {
                throw .disk(error)
            }
        }
    }
}
