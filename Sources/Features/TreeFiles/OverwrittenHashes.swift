import Bytes
import Records
import SegmentLog
import Transparency

/// The wrong hashes that a rebuild of the tree finds in the files that it overwrites.
struct OverwrittenHashes {
    /// The root before the rebuild. Only its hashes count: a crash may leave anything after them.
    let root: TreeRoot
    /// Only its files count.
    private let layout: LeafLayout?
    private(set) var wrong: Alterations = .init()

    init(root: TreeRoot, layout: LeafLayout?) {
        self.root = root
        self.layout = layout
    }

    /// `new` is about to be written at `offset` of an upper level's file. Missing hashes are not wrong.
    mutating func compare(
        _ new: [UInt8], level: Int, at offset: Int, on disk: some Disk
    ) throws(DiskError) {
        try compare(
            new, level: level, first: UInt64(offset / Digest.byteCount),
            in: FileName.tree(level: level), at: offset, on: disk)
    }

    /// The same for leaves from `first` on.
    mutating func compare(
        leaves new: [UInt8], from first: UInt64, in piece: LeafPiece, on disk: some Disk
    ) throws(DiskError) {
        guard first >= layout?.bound ?? 0, LeafPiece(holding: first, in: layout) == piece else {
            return
        }
        try compare(
            new, level: 0, first: first, in: piece.file, at: piece.offset(of: first), on: disk)
    }

    /// The same for nodes that are appended to those of `written`. Other nodes are not wrong: the
    /// archive may be pruned otherwise than the tree was.
    mutating func compare(
        nodes new: [UInt8], after written: LeafLayout, on disk: some Disk
    ) throws(DiskError) {
        guard let layout, layout.nodesFile == written.nodesFile,
            written.nodeCount < layout.nodeCount
        else { return }
        let size: Int = LeafLayout.nodeByteCount
        let count: Int = min(new.count, (layout.nodeCount - written.nodeCount) * size)
        let old: [UInt8] = try Self.read(layout.nodesFile, written.nodeCount * size, count, disk)
        for offset in stride(from: 0, through: old.count - size, by: size) {
            guard let found = LeafLayout.decodeNode(old.span, at: offset),
                let expected = LeafLayout.decodeNode(new.span, at: offset),
                found.leaves == expected.leaves
            else { continue }
            note(found.hash, expected.hash, at: found.first)
        }
    }

    private mutating func compare(
        _ new: [UInt8], level: Int, first: UInt64, in file: String, at offset: Int,
        on disk: some Disk
    ) throws(DiskError) {
        let shift: Int = 8 * level
        guard first < root.size >> shift else { return }
        let count: UInt64 = min(root.size >> shift - first, UInt64(new.count / Digest.byteCount))
        let old: [UInt8] = try Self.read(file, offset, Int(count) * Digest.byteCount, disk)
        for index in 0..<(old.count / Digest.byteCount) {
            let found = Digest(old.span, at: index * Digest.byteCount)
            let expected = Digest(new.span, at: index * Digest.byteCount)
            note(found, expected, at: (first + UInt64(index)) << shift)
        }
    }

    private mutating func note(_ found: Digest, _ expected: Digest, at leaf: UInt64) {
        guard found != expected else { return }
        wrong.append(Alteration(.tree, at: Sequence(leaf), found: found, expected: expected))
    }

    /// Empty if the file is unreadable.
    private static func read(
        _ file: String, _ offset: Int, _ count: Int, _ disk: some Disk
    ) throws(DiskError) -> [UInt8] {
        do {
            return try disk.read(file, at: offset, count: count)
        } catch {
            guard error.isUnreadable else { throw error }
            return []
        }
    }
}
