import Bytes
import Crypto
import Records

// Invariants:
// - the copies are written one after the other, so one of them is whole at any moment
// - a change is appended only to copies that this writer has written whole
// - a copy is at most twice as long as its first part, so each change costs a constant on average

/// Stores a node's manifest: a long one by appending what has changed.
package struct ManifestWriter {
    private struct Copies {
        var manifest: Manifest
        var bytes: [UInt8]
        let limit: Int
    }

    /// A manifest with fewer segments is written whole, which costs about as much as the syncs.
    package var shortestAppended: Int = 128
    private static let stateFormatOfRules4: UInt32 = 7
    private var copies: Copies?

    package init() {}

    /// Durable on return.
    package mutating func store(_ next: Manifest, on disk: some Disk) throws(DiskError) {
        let hash = SHA256()
        // After a failure nothing is known about the files.
        if var known = copies.take(), next.termRuns.starts(with: known.manifest.termRuns),
            next.voidsTail == known.manifest.voidsTail
        {
            var hashed: [UInt8] = known.bytes.suffix(Digest.byteCount)
            ManifestChange(from: known.manifest, to: next)
                .append(isFirst: false, countsSeals: true, to: &hashed)
            let change: [UInt8] = hashed.dropFirst(Digest.byteCount) + hash.hash(hashed)
            if known.bytes.count + change.count <= known.limit,
                Self.areUnchanged(known, on: disk)
            {
                for copy in 0..<Manifest.copies {
                    try disk.write([change], to: FileName.manifest(copy), at: known.bytes.count)
                }
                known.manifest = next
                known.bytes += change
                copies = known
                return
            }
        }
        try next.store(on: disk, hash)
        guard next.segments.count >= shortestAppended, try Self.allowsChanges(next, on: disk) else {
            return
        }
        let bytes: [UInt8] = next.encoded(hash)
        copies = Copies(manifest: next, bytes: bytes, limit: 2 * bytes.count)
    }

    /// A crash can tear the copy that is appended to, so the other one has to be intact.
    private static func areUnchanged(_ known: Copies, on disk: some Disk) -> Bool {
        (0..<Manifest.copies).allSatisfy { copy in
            (try? disk.contents(of: FileName.manifest(copy), limit: known.bytes.count))
                == known.bytes
        }
    }

    /// Earlier releases cannot read changes. A state table of rules 4 shows that none can return.
    private static func allowsChanges(
        _ manifest: Manifest, on disk: some Disk
    ) throws(DiskError) -> Bool {
        let name: String = FileName.state(manifest.lastIndex)
        guard try disk.byteCount(of: name) != nil,
            let bytes = try? disk.read(name, at: 8, count: 4), bytes.count == 4
        else { return false }
        return bytes.span.littleEndian(UInt32.self, at: 0) >= stateFormatOfRules4
    }

    /// A killed process may have left its last change in the page cache only, and a crash may have
    /// torn it. Durable on return; returns a copy that is to be replaced, with the right bytes.
    static func rewriteChanges(
        on disk: some Disk
    ) throws(DiskError) -> (name: String, bytes: [UInt8])? {
        let hash = SHA256()
        var whole: [(bytes: [UInt8], hasChanges: Bool)] = []
        var invalid: [(name: String, bytes: [UInt8])] = []
        for name in (0..<Manifest.copies).map(FileName.manifest) {
            guard let bytes = try disk.manifestFile(name) else { continue }
            guard let manifest = Manifest(bytes.span, hash) else {
                invalid.append((name, bytes))
                continue
            }
            let hasChanges: Bool = manifest.encoded(hash) != bytes
            if hasChanges { try disk.rewrite(name, byteCount: bytes.count) }
            whole.append((bytes, hasChanges))
        }
        guard let good = whole.first, let torn = invalid.first,
            good.hasChanges || torn.bytes.starts(with: good.bytes)
        else { return nil }
        return (torn.name, good.bytes)
    }

    /// On a full disk the copy stays torn until the next change.
    static func replace(_ copy: (name: String, bytes: [UInt8]), on disk: some Disk)
        throws(DiskError)
    {
        do { try disk.replace(copy.name, with: copy.bytes) } catch {
            guard error.code == DiskError.noSpace else { throw error }
        }
    }
}
