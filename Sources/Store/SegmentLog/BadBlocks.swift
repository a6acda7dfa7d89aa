// Invariants:
// - a block that fails with EIO reads as filler, and costs no other block
// - filler is never zeros and never shortens a file, so it cannot pass for a cut write or the log's end
// - filler is stored only in a bad block that a write or a cut covers in part

/// The filler that readers see in place of blocks that the disk cannot read. Their checksums reject it.
///
/// `CompressedDisk` repeats a read that fails with EIO in blocks of 4 KiB. The tree's hashes have no
/// checksum: their readers get the error, and the tree is rebuilt.
///
/// A start writes bad blocks after the last entry anew. If one begins exactly at an open end, it may
/// hide an acknowledged entry, so the node asks its peers first. The kernel cannot change a part of a
/// bad block, so a repair first overwrites it whole. An append never does: the error may pass, and the
/// block holds earlier entries.
package enum BadBlocks {
    /// No header, length or UTF-8 text consists of this byte.
    package static let filler: UInt8 = 0xFD

    /// Whether a sector that overlaps `range` of a file's bytes is filler. For messages only.
    package static func overlap(_ range: Range<Int>, of bytes: Span<UInt8>) -> Bool {
        let size = CutWrite.sectorSize
        let end = min(range.upperBound, bytes.count)
        for start in stride(from: range.lowerBound / size * size, to: end, by: size) {
            let limit = min(start + size, bytes.count)
            var offset = start
            while offset < limit, bytes[offset] == filler { offset += 1 }
            if offset == limit { return true }
        }
        return false
    }

    /// Whether all readable bytes are zeros. Only for places where no entry can lie.
    package static func isBlank(_ bytes: Span<UInt8>) -> Bool {
        for offset in bytes.indices where bytes[offset] != 0 && bytes[offset] != filler {
            return false
        }
        return true
    }

    /// Whether the file's readers need the error instead of filler. The tree's hashes have no
    /// checksum, and a node must not lose its mark of a differing log.
    static func areErrors(in name: String) -> Bool {
        name.hasPrefix(FileName.treeHead + ".") || name == FileName.difference
    }
}

extension StoredFiles {
    /// Reads like `read`, with filler for the blocks that fail with EIO.
    func readAroundBadBlocks(
        _ name: String, at offset: Int, count: Int
    ) throws(DiskError) -> [UInt8] {
        while true {
            do { return try read(name, at: offset, count: count) } catch {
                guard error.code == DiskError.inputOutput, !BadBlocks.areErrors(in: name) else {
                    throw error
                }
            }
            guard let file = try status(of: name) else {
                throw DiskError(operation: "read", file: name, code: DiskError.absent)
            }
            let end = offset + min(count, file.byteCount - offset)
            var bytes: [UInt8] = []
            while case let start = offset + bytes.count, start < end {
                let length = min(end - start, blockBytes - start % blockBytes)
                let block = try readUnlessBad(name, at: start, count: length)
                bytes += block ?? [UInt8](repeating: BadBlocks.filler, count: length)
                if let block, block.count < length { break }
            }
            // The blocks must all come from one file.
            if try status(of: name)?.number == file.number { return bytes }
        }
    }

    func writeOverBadBlocks(
        _ parts: [[UInt8]], to name: String, at offset: Int, isSynced: Bool = true
    ) throws(DiskError) {
        let end = parts.reduce(offset) { $0 + $1.count }
        try changeOverBadBlocks(name, edges: [offset, end]) { () throws(DiskError) in
            guard isSynced else { return try writeUnsynced(parts, to: name, at: offset) }
            try write(parts, to: name, at: offset)
        }
    }

    /// Runs a write or cut that begins and ends at `edges`, also if these lie inside bad blocks.
    ///
    /// The kernel reads a block before it changes a part of it. So a bad block is first overwritten
    /// whole, which makes the disk replace it. No other failure is retried.
    func changeOverBadBlocks(
        _ name: String, edges: @autoclosure () -> [Int], _ change: () throws(DiskError) -> Void
    ) throws(DiskError) {
        do { try change() } catch {
            guard error.code == DiskError.inputOutput else { throw error }
            var hasReplaced = false
            for edge in edges() where try replaceBadBlock(of: name, around: edge) {
                hasReplaced = true
            }
            guard hasReplaced else { throw error }
            try change()
        }
    }

    /// Returns false unless `offset` divides a bad block.
    private func replaceBadBlock(of name: String, around offset: Int) throws(DiskError) -> Bool {
        let start = offset / blockBytes * blockBytes
        guard start < offset, let size = try byteCount(of: name), start < size,
            try readUnlessBad(name, at: start, count: blockBytes) == nil
        else { return false }
        try write([[UInt8](repeating: BadBlocks.filler, count: blockBytes)], to: name, at: start)
        if size < start + blockBytes { try resize(name, byteCount: size) }
        return true
    }

    private func readUnlessBad(
        _ name: String, at offset: Int, count: Int
    ) throws(DiskError) -> [UInt8]? {
        do { return try read(name, at: offset, count: count) } catch {
            guard error.code == DiskError.inputOutput else { throw error }
            return nil
        }
    }
}
