package import Bytes
import Crypto

// Reads that stay small when a file has grown: its size says nothing until its contents are checked.

extension Disk {
    /// Files of a fixed form are much shorter than this.
    package static var smallFileBytes: Int { 1 << 20 }
    /// Longer files are loaded only after their digest was checked piece by piece.
    private static var uncheckedBytes: Int { 16 << 20 }

    /// A file's bytes, cut after `limit` + 1 so that its parser rejects it; nil when there is none.
    package func contents(of name: String, limit: Int) throws(DiskError) -> [UInt8]? {
        guard let byteCount = try byteCount(of: name) else { return nil }
        return try read(name, at: 0, count: byteCount > limit ? limit + 1 : byteCount)
    }

    package func smallFile(_ name: String) throws(DiskError) -> [UInt8]? {
        try contents(of: name, limit: Self.smallFileBytes)
    }

    /// A file whose SHA-256 should be `digest`, or for nil its own last 32 bytes. Empty if it is long
    /// and has another one; the caller checks short files. nil when there is none.
    package func contents(of name: String, digest: Digest?) throws(DiskError) -> [UInt8]? {
        guard let byteCount = try byteCount(of: name) else { return nil }
        if byteCount > Self.uncheckedBytes {
            let end: Int = byteCount - (digest == nil ? Digest.byteCount : 0)
            let hash: SHA256 = SHA256()
            hash.begin()
            for start in stride(from: 0, to: end, by: Self.smallFileBytes) {
                hash.update(try read(name, at: start, count: min(Self.smallFileBytes, end - start)))
            }
            let last: [UInt8] = try read(name, at: end, count: Digest.byteCount)
            let expected: Digest? = last.count == Digest.byteCount ? Digest(last) : nil
            guard hash.finishDigest() == digest ?? expected else { return [] }
        }
        return try read(name, at: 0, count: byteCount)
    }
}
