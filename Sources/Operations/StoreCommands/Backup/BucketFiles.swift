import Linux
import Records

/// The objects with the files of one cluster's backups, as one listing found them.
///
/// No object is ever changed. One that is damaged, or about to be deleted, gets a successor
/// `DIGEST.1`, `DIGEST.2` and so on, which then counts for all backups.
struct BucketFiles {
    let bucket: Bucket
    let objects: [BucketObject]
    private let prefix: String
    /// The object that counts for each digest.
    private var current: [String: (number: UInt16, object: BucketObject)] = [:]

    init(_ bucket: Bucket, cluster: Identifier) throws {
        (self.bucket, prefix) = (bucket, "files/\(cluster)/")
        objects = try bucket.list(prefix)
        for object in objects {
            let parts = object.key.dropFirst(prefix.count).split(separator: ".", maxSplits: 1)
            guard let digest = parts.first.map(String.init),
                let number = parts.count == 1 ? 0 : UInt16(parts[1]),
                number >= current[digest]?.number ?? 0
            else { continue }
            current[digest] = (number, object)
        }
    }

    func object(_ digest: String) -> BucketObject? { current[digest]?.object }

    /// The key of the object that comes after the present one, and after `skipped` further ones.
    func nextKey(_ digest: String, skipping skipped: Int) -> String {
        let number = (current[digest].map { Int($0.number) + 1 } ?? 0) + skipped
        return prefix + digest + (number == 0 ? "" : ".\(number)")
    }

    /// A sentence for each part of the file that the listing lacks, or has with another size.
    func listedDamage(of file: BucketBackup.File) -> [String] {
        file.parts.filter { object($0.digest)?.byteCount != $0.byteCount }
            .map { damage(of: $0.digest, in: file) }
    }

    /// Downloads a file, and returns a sentence for each damaged part. Zeros stand for a missing part.
    func download(_ file: BucketBackup.File, to path: String) throws -> [String] {
        var output = try OutputFile(creating: path)
        var found: [String] = []
        var hasBytes = file.parts.isEmpty
        for (digest, byteCount) in file.parts {
            var bytes: [UInt8] = []
            if let object = object(digest), object.byteCount <= byteCount {
                bytes = try bucket.get(object.key, limit: byteCount) ?? []
            }
            if BucketBackup.digest(of: bytes) != digest {
                found.append(damage(of: digest, in: file))
            }
            hasBytes = hasBytes || !bytes.isEmpty
            bytes += repeatElement(0, count: byteCount - bytes.count)
            try output.write(bytes, 0..<byteCount)
        }
        if !hasBytes { try Links.remove(path) }
        return found
    }

    private func damage(of digest: String, in file: BucketBackup.File) -> String {
        "\(bucket.url)/\(object(digest)?.key ?? prefix + digest), a part of \(file.name), is "
            + (object(digest) == nil ? "missing" : "damaged")
    }
}
