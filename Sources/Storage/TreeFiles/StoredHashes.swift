package import Bytes
package import SegmentLog
import Transparency

/// The hashes of a tree from its files, which have those of one level one behind the other.
package struct StoredHashes: TreeHashes {
    private let read: (_ file: String, _ range: Range<Int>) throws(ReadFailure) -> [UInt8]?

    /// `read`: bytes of a file; fewer at its end, nil when there is no such file.
    package init(
        _ read: @escaping (_ file: String, _ range: Range<Int>) throws(ReadFailure) -> [UInt8]?
    ) {
        self.read = read
    }

    package init(_ disk: some Disk) {
        read = { file, range throws(ReadFailure) in
            do throws(DiskError) {
                return try disk.read(file, at: range.lowerBound, count: range.count)
            } catch {
                throw .disk(error)
            }
        }
    }

    package func hashes(
        level: Int, _ range: Range<UInt64>
    ) throws(ReadFailure) -> [Digest] {
        let file = FileName.tree(level: level)
        // A checkpoint can name more hashes than any file has room for.
        guard range.upperBound <= UInt64(Int.max / Digest.byteCount) else {
            throw .corrupt(file: file, offset: 0, defect: .missing)
        }
        let bytes =
            Int(range.lowerBound) * Digest.byteCount..<Int(range.upperBound) * Digest.byteCount
        guard let found = try read(file, bytes), found.count == bytes.count else {
            throw .corrupt(file: file, offset: bytes.lowerBound, defect: .missing)
        }
        return stride(from: 0, to: found.count, by: Digest.byteCount).map {
            Digest(found.span, at: $0)
        }
    }
}
