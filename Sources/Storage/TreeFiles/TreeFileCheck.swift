import Bytes
import Crypto
package import SegmentLog
import Transparency

/// What the files of a tree say of each other.
package struct TreeFileCheck {
    /// Files that contradict each other: one of them is damaged.
    package private(set) var damaged: [String] = []
    package private(set) var files: [(name: String, byteCount: Int)] = []

    /// Reads all of it.
    package init(on disk: some Disk) throws(DiskError) {
        guard let bytes = try disk.smallFile(FileName.treeHead) else { return }
        files = [(FileName.treeHead, bytes.count)]
        guard let head = TreeHead(bytes.span) else {
            damaged = [FileName.treeHead]
            return
        }
        var count = head.root.size
        while count > 0 {
            let file = FileName.tree(level: files.count - 1)
            files.append((file, try disk.byteCount(of: file) ?? 0))
            count >>= 8
        }
        do throws(ReadFailure) {
            try compare(head.root, StoredHashes(disk))
        } catch {
            switch error {
            case .disk(let error) where error.code != DiskError.absent: throw error
            case .disk(let error): damaged.append(error.file)
            case .corrupt(let file, _, _): damaged.append(file)
            }
        }
    }

    private mutating func compare(
        _ root: TreeRoot, _ hashes: StoredHashes
    ) throws(ReadFailure) {
        var hash = TreeHash()
        let width = UInt64(TreeHash.tileWidth)
        for level in 0..<(files.count - 1) {
            for tile in 0..<(root.size >> (8 * UInt64(level + 1))) {
                let own = try hashes.hashes(level: level, (tile * width)..<((tile + 1) * width))
                let above = try hashes.hashes(level: level + 1, tile..<(tile + 1))
                guard above != [hash.root(over: own)] else { continue }
                damaged = [FileName.tree(level: level), FileName.tree(level: level + 1)]
                return
            }
        }
        if try hashes.root(size: root.size, &hash) != root.hash {
            damaged = files.dropFirst().map(\.name)
        }
    }
}
