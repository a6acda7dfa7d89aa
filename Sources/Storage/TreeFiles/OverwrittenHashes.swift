import Bytes
import Records
import SegmentLog
import Transparency

/// The wrong hashes that a rebuild of the tree finds in the files that it overwrites.
struct OverwrittenHashes {
    /// The root before the rebuild. Only its hashes count: a crash may leave anything after them.
    let root: TreeRoot
    private(set) var wrong: Alterations = Alterations()

    init(root: TreeRoot) { self.root = root }

    /// `new` is about to be written at `offset` of the level's file. Missing hashes are not wrong.
    mutating func compare(
        _ new: [UInt8], level: Int, at offset: Int, on disk: some Disk
    ) throws(DiskError) {
        let shift: Int = 8 * level
        let first: UInt64 = UInt64(offset / Digest.byteCount)
        guard first < root.size >> shift else { return }
        let count: UInt64 = min(root.size >> shift - first, UInt64(new.count / Digest.byteCount))
        let old: [UInt8]
        do {
            old = try disk.read(
                FileName.tree(level: level), at: offset, count: Int(count) * Digest.byteCount)
        } catch {
            guard error.isUnreadable else { throw error }
            return
        }
        for index in 0..<(old.count / Digest.byteCount) {
            let found: Digest = Digest(old.span, at: index * Digest.byteCount)
            let expected: Digest = Digest(new.span, at: index * Digest.byteCount)
            guard found != expected else { continue }
            let sequence: Sequence = Sequence((first + UInt64(index)) << shift)
            wrong.append(Alteration(.tree, at: sequence, found: found, expected: expected))
        }
    }
}
