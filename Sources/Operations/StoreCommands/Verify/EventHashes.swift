import Bytes
import Crypto
import Linux
import Records
import SegmentInspection
import SegmentLog
import Transparency
import TreeFiles

/// Computes Merkle hashes from the events in an archive's segments. Writes nothing.
///
/// Checksums and the manifest's digests prove little: whoever edits an event can recompute them.
struct EventHashes {
    /// A segment that could not be read to its end.
    struct Unreadable: Error {
        let file: String
        let segment: SegmentDescriptor
        let cause: ReadFailure

        var reason: String { cause.withoutFile }
    }

    private let disk: DirectoryDisk
    private let manifest: Manifest
    /// The file of each of the manifest's segments.
    private let files: [String]

    /// `fetched` are the segments that still have their temporary names.
    init(
        _ manifest: Manifest, on disk: DirectoryDisk, fetched: [SegmentDescriptor] = []
    ) throws(DiskError) {
        self.disk = disk
        self.manifest = manifest
        let temporary = Set(fetched.map(\.file))
        let stored = SegmentFiles.archive(manifest, among: try disk.list())
        files = zip(manifest.segments, stored).map { segment, file in
            temporary.contains(segment.file) ? FetchedFiles.name(of: segment) : file.name
        }
    }

    /// The root of the tree files on `disk`; nil if they are missing or damaged.
    static func storedRoot(on disk: DirectoryDisk) throws(DiskError) -> TreeRoot? {
        var tree = try EventTree(on: disk)
        return tree.size == 0 ? nil : try? tree.root(size: tree.size, on: disk)
    }

    /// Whether the leaves of a stored tree lead to `root`, whatever its upper levels say.
    static func leaves(of stored: StoredHashes, leadTo root: TreeRoot) -> Bool {
        var builder = RootBuilder(expecting: [root])
        guard (try? builder.append(upTo: root.size, from: stored)) == true else { return false }
        return builder.contradicted.isEmpty && builder.unchecked.isEmpty
    }

    /// Compares the events with `roots`. Reads all segments.
    func compare(with roots: [TreeRoot]) throws(Unreadable) -> RootBuilder {
        var builder = RootBuilder(expecting: roots)
        for index in files.indices where !builder.isDone {
            try readNodes(index) { builder.append($0.hash, height: $0.height) }
        }
        return builder
    }

    /// Like `compare`, but the first `treeSize` leaves of the tree files stand for the segments that
    /// were not just fetched. nil if a root is contradicted, which may also mean that the tree is wrong.
    func compareUsingTree(with roots: [TreeRoot], treeSize: UInt64) -> RootBuilder? {
        let stored = StoredHashes(disk)
        let firstFetched = files.firstIndex { FetchedFiles.isName($0) }
        let limit = firstFetched.map { manifest.segments[$0].firstSequence.value }
        let start = roots.map(\.size).reduce(min(treeSize, limit ?? treeSize), min)
        var builder = RootBuilder(expecting: roots)
        do {
            guard try builder.skip(start, using: stored) else { return nil }
            for (index, segment) in manifest.segments.enumerated()
            where segment.nextSequence.value > start && !builder.isDone {
                let end = segment.nextSequence.value
                if end <= treeSize, !FetchedFiles.isName(files[index]) {
                    guard try builder.append(upTo: end, from: stored) else { return nil }
                    continue
                }
                var isAligned: Bool = true
                try readNodes(index) { node in
                    if node.first >= start {
                        builder.append(node.hash, height: node.height)
                    } else if node.end > start {
                        isAligned = false
                    }
                }
                guard isAligned else { return nil }
            }
        } catch { return nil }
        return builder.contradicted.isEmpty ? builder : nil
    }

    /// For each segment, the sequences before `end` whose hashes differ from the tree files'.
    /// Segments and hashes that cannot be read are skipped.
    func differencesFromTree(before end: UInt64) -> [(file: String, sequences: [Range<UInt64>])] {
        var differences: [(file: String, sequences: [Range<UInt64>])] = []
        for (index, segment) in manifest.segments.enumerated()
        where segment.firstSequence.value < end {
            let range = segment.firstSequence.value..<min(end, segment.nextSequence.value)
            guard let known = try? StoredHashes(disk).nodes(in: range) else { continue }
            var found: [TreeNode] = []
            try? readNodes(index) { found.append($0) }
            let changed: [Range<UInt64>] =
                NodeComparison(found: found, known: known).differences.map(\.leaves)
            if !changed.isEmpty { differences.append((files[index], changed)) }
        }
        return differences
    }

    /// Visits the leaves of a segment, and the subtrees of its pruned runs.
    private func readNodes(_ index: Int, _ visit: (TreeNode) -> Void) throws(Unreadable) {
        let segment = manifest.segments[index]
        let previous = index > 0 ? manifest.segments[index - 1] : nil
        var reader = EntryNodes()
        var nodes: [TreeNode] = []
        do throws(ReadFailure) {
            var walk = try SegmentWalk(
                disk, file: files[index], byteCount: segment.byteCount,
                expected: segment.header(after: previous))
            while let step = try walk.next() {
                let window = walk.window
                nodes.removeAll(keepingCapacity: true)
                do throws(EntryDefect) {
                    try reader.append(
                        step.header, in: window.span, at: step.range.lowerBound, to: &nodes)
                } catch { throw walk.corrupt(.entry(error)) }
                nodes.forEach(visit)
            }
        } catch { throw Unreadable(file: files[index], segment: segment, cause: error) }
    }
}
