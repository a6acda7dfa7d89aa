import Bytes
import Records
import Transparency

/// How far the files of the tree are durable; docs/reference/segment-format.md has the layout.
struct TreeHead: Equatable {
    /// "DAYBKTRE"
    private static let magic: UInt64 = 0x4552_544b_4259_4144
    private static let format: UInt32 = 1
    private static let encodedSize = 28 + TreeRoot.encodedSize

    /// The last entry whose events are in it.
    let lastIndex: LogIndex
    let root: TreeRoot

    init(lastIndex: LogIndex, root: TreeRoot) {
        self.lastIndex = lastIndex
        self.root = root
    }

    /// nil unless it is whole.
    init?(_ bytes: Span<UInt8>) {
        let end = Self.encodedSize - 4
        guard bytes.count == Self.encodedSize, bytes.littleEndian(at: 0) == Self.magic,
            bytes.littleEndian(at: 8) == Self.format,
            bytes.littleEndian(UInt32.self, at: end)
                == CRC32C.checksum(bytes.extracting(0..<end))
        else { return nil }
        var cursor = ByteCursor(16..<end)
        guard let index = try? cursor.integer(bytes, as: UInt64.self),
            let root = try? TreeRoot(&cursor, bytes), max(index, root.size) < LogIndex.limit
        else { return nil }
        self.init(lastIndex: LogIndex(index), root: root)
    }

    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(littleEndian: Self.magic)
        bytes.append(littleEndian: Self.format)
        bytes.append(littleEndian: UInt32(0))
        bytes.append(littleEndian: lastIndex.value)
        root.append(to: &bytes)
        bytes.append(littleEndian: CRC32C.checksum(bytes.span))
        return bytes
    }
}
