import Bytes
import Crypto
package import SegmentLog
import Transparency

/// Checks a tree's files against each other.
package struct TreeFileCheck {
    /// Files that contradict each other: one of them is damaged.
    package private(set) var damaged: [String] = []
    package private(set) var files: [(name: String, byteCount: Int)] = []

    /// Reads all of it.
    package init(on disk: some Disk) throws(DiskError) {
        // A running node may prune the tree meanwhile, which removes files.
        var bytes: [UInt8]? = try disk.smallFile(FileName.treeHead)
        while let checked = bytes {
            try check(checked, on: disk)
            guard !damaged.isEmpty else { return }
            bytes = try disk.smallFile(FileName.treeHead)
            if bytes.flatMap({ TreeHead($0.span) })?.layout == TreeHead(checked.span)?.layout {
                return
            }
        }
    }

    private mutating func check(_ bytes: [UInt8], on disk: some Disk) throws(DiskError) {
        (files, damaged) = ([(FileName.treeHead, bytes.count)], [])
        guard let head = TreeHead(bytes.span) else {
            damaged = [FileName.treeHead]
            return
        }
        let levelCount: Int = (UInt64.bitWidth - head.root.size.leadingZeroBitCount + 7) / 8
        let upper: [String] = (0..<levelCount).dropFirst().map { FileName.tree(level: $0) }
        let present: [String] = try disk.list()
        for file in Self.leafFiles(0..<head.root.size, head.layout, among: present) + upper {
            files.append((file, try disk.byteCount(of: file) ?? 0))
        }
        do throws(ReadFailure) {
            try compare(head, levelCount: levelCount, present, StoredHashes(disk))
        } catch {
            switch error {
            case .disk(let error) where !error.isUnreadable: throw error
            case .disk(let error): damaged.append(error.file)
            case .corrupt(let file, _, _): damaged.append(file)
            }
        }
        // A pruned tree has no file that is named after level 0 alone.
        if !damaged.allSatisfy({ name in files.contains { $0.name == name } }) {
            damaged = files.dropFirst().map(\.name)
        }
    }

    /// The files with level 0 of these leaves, up to the first that is missing.
    private static func leafFiles(
        _ leaves: Range<UInt64>, _ layout: LeafLayout?, among present: [String]
    ) -> [String] {
        var names: [String] = []
        if let layout, layout.nodeCount > 0, leaves.lowerBound < layout.bound {
            names.append(layout.nodesFile)
        }
        var next: UInt64 = max(leaves.lowerBound, layout?.bound ?? 0)
        while next < leaves.upperBound {
            let piece = LeafPiece(holding: next, in: layout)
            names.append(piece.file)
            next = present.contains(piece.file) ? piece.leaves.upperBound : .max
        }
        return names
    }

    private mutating func compare(
        _ head: TreeHead, levelCount: Int, _ present: [String], _ hashes: StoredHashes
    ) throws(ReadFailure) {
        var hash = TreeHash()
        let width = UInt64(TreeHash.tileWidth)
        let end: UInt64 = head.root.size / width * width
        for start in stride(from: 0, to: end, by: Int(LeafWriter.batchLeaves)) {
            let batch: Range<UInt64> = start..<min(end, start + LeafWriter.batchLeaves)
            let comparison = NodeComparison(
                found: try hashes.nodes(in: batch), known: try hashes.tileNodes(in: batch))
            guard let leaves = comparison.differences.first?.leaves else { continue }
            damaged =
                Self.leafFiles(leaves, head.layout, among: present) + [FileName.tree(level: 1)]
            return
        }
        for level in (0..<levelCount).dropFirst() {
            for tile in 0..<(head.root.size >> (8 * UInt64(level + 1))) {
                let own = try hashes.hashes(level: level, (tile * width)..<((tile + 1) * width))
                let above = try hashes.hashes(level: level + 1, tile..<(tile + 1))
                guard above != [hash.root(over: own)] else { continue }
                damaged = [FileName.tree(level: level), FileName.tree(level: level + 1)]
                return
            }
        }
        if try TreeEdge(size: head.root.size, hashes).root(&hash) != head.root {
            damaged = files.dropFirst().map(\.name)
        }
    }
}
