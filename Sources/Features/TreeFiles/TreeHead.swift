import Bytes
import Records
import SegmentLog
import Transparency

/// How far the files of the tree are durable; docs/reference/segment-format.md has the layout.
struct TreeHead: Equatable {
    /// "DAYBKTRE"
    private static let magic: UInt64 = 0x4552_544b_4259_4144
    private static let format: UInt32 = 1
    /// With a `LeafLayout` after the root.
    private static let prunedFormat: UInt32 = 2
    private static let encodedSize = 28 + TreeRoot.encodedSize
    static let prunedSize: Int = encodedSize + LeafLayout.encodedSize

    /// The last entry whose events are in it.
    let lastIndex: LogIndex
    let root: TreeRoot
    /// nil while level 0 is one file.
    let layout: LeafLayout?

    init(lastIndex: LogIndex, root: TreeRoot, layout: LeafLayout?) {
        self.lastIndex = lastIndex
        self.root = root
        self.layout = layout
    }

    /// nil unless it is whole.
    init?(_ bytes: Span<UInt8>) {
        let isPruned: Bool = bytes.count == Self.prunedSize
        let end = bytes.count - 4
        guard isPruned || bytes.count == Self.encodedSize, bytes.littleEndian(at: 0) == Self.magic,
            bytes.littleEndian(UInt32.self, at: 8) == (isPruned ? Self.prunedFormat : Self.format),
            bytes.littleEndian(UInt32.self, at: end)
                == CRC32C.checksum(bytes.extracting(0..<end))
        else { return nil }
        var cursor = ByteCursor(16..<end)
        guard let index = try? cursor.integer(bytes, as: UInt64.self),
            let root = try? TreeRoot(&cursor, bytes), max(index, root.size) < LogIndex.limit
        else { return nil }
        let layout: LeafLayout? = isPruned ? try? LeafLayout(&cursor, bytes) : nil
        guard isPruned == (layout != nil), layout?.bound ?? 0 <= root.size else { return nil }
        self.init(lastIndex: LogIndex(index), root: root, layout: layout)
    }

    /// nil if it is missing or damaged.
    static func load(from disk: some Disk) throws(DiskError) -> TreeHead? {
        do throws(DiskError) {
            return try disk.smallFile(FileName.treeHead).flatMap { TreeHead($0.span) }
        } catch {
            guard error.isUnreadable else { throw error }
            return nil
        }
    }

    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(littleEndian: Self.magic)
        bytes.append(littleEndian: layout == nil ? Self.format : Self.prunedFormat)
        bytes.append(littleEndian: UInt32(0))
        bytes.append(littleEndian: lastIndex.value)
        root.append(to: &bytes)
        layout?.append(to: &bytes)
        bytes.append(littleEndian: CRC32C.checksum(bytes.span))
        return bytes
    }
}
