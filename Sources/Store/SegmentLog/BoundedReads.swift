package import Bytes
import Crypto

// Reads that stay small when a file has grown: its size says nothing until its contents are checked.

extension Disk {
    /// Files of a fixed form are much shorter than this.
    package static var smallFileBytes: Int { 1 << 20 }
    /// Longer files are loaded only after their digest or their length was checked.
    private static var uncheckedBytes: Int { 16 << 20 }

    /// A file's bytes, cut after `limit` + 1 so that its parser rejects it; nil when there is none.
    package func contents(of name: String, limit: Int) throws(DiskError) -> [UInt8]? {
        guard let byteCount = try byteCount(of: name) else { return nil }
        return try read(name, at: 0, count: byteCount > limit ? limit + 1 : byteCount)
    }

    package func smallFile(_ name: String) throws(DiskError) -> [UInt8]? {
        try contents(of: name, limit: Self.smallFileBytes)
    }

    /// A file whose SHA-256 should be `digest`. Empty if it is long and has another one; the caller
    /// checks short files. nil when there is none.
    package func contents(of name: String, digest: Digest) throws(DiskError) -> [UInt8]? {
        guard let byteCount = try byteCount(of: name) else { return nil }
        if byteCount > Self.uncheckedBytes {
            let hash = SHA256()
            hash.begin()
            for start in stride(from: 0, to: byteCount, by: Self.smallFileBytes) {
                hash.update(try read(name, at: start, count: Self.smallFileBytes))
            }
            guard hash.finishDigest() == digest else { return [] }
        }
        return try read(name, at: 0, count: byteCount)
    }

    /// A copy of the manifest. Empty if it is long, and more than twice what its counts of segments and
    /// terms give (docs/reference/segment-format.md#manifest). nil when there is none.
    package func manifestFile(_ name: String) throws(DiskError) -> [UInt8]? {
        guard let byteCount = try byteCount(of: name) else { return nil }
        if byteCount > Self.uncheckedBytes {
            var end: Int = 48
            let isExtended: Bool = try read(name, at: 8, count: 1) == [2]
            for elementBytes in [isExtended ? 176 : 172, 16] {
                let count: [UInt8] = try read(name, at: end, count: 4)
                guard count.count == 4 else { return [] }
                end += 4 + elementBytes * Int(count.span.littleEndian(UInt32.self, at: 0))
            }
            guard end < byteCount, byteCount <= 2 * (end + Digest.byteCount) else { return [] }
        }
        return try read(name, at: 0, count: byteCount)
    }
}
