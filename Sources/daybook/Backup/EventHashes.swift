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

    /// Leaf hashes that are read from the tree at once.
    private static let batchSize: UInt64 = 4_096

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
        var tree = try EventTree(on: disk, SHA256())
        return tree.size == 0 ? nil : try? tree.root(size: tree.size, on: disk)
    }

    /// Whether the leaves of a stored tree lead to `root`, whatever its upper levels say.
    static func leaves(of stored: StoredHashes, leadTo root: TreeRoot) -> Bool {
        var builder = RootBuilder(expecting: [root])
        while !builder.isDone {
            let batch = builder.size..<min(root.size, builder.size + batchSize)
            guard let leaves = try? stored.hashes(level: 0, batch) else { return false }
            for leaf in leaves { builder.append(leaf) }
        }
        return builder.contradicted.isEmpty
    }

    /// Those of `roots` that the events do not lead to. Reads all segments.
    func contradicted(_ roots: [TreeRoot]) throws(Unreadable) -> [TreeRoot] {
        var builder = RootBuilder(expecting: roots)
        for index in files.indices where !builder.isDone {
            try readLeaves(index) { builder.append($0) }
        }
        return builder.contradicted
    }

    /// Whether the events lead to all `roots`, if the first `treeSize` leaves of the tree files stand
    /// for the segments that were not just fetched. False may also mean that the tree is wrong.
    func matchesUsingTree(_ roots: [TreeRoot], treeSize: UInt64) -> Bool {
        let stored = StoredHashes(disk)
        let firstFetched = files.firstIndex { FetchedFiles.isName($0) }
        let limit = firstFetched.map { manifest.segments[$0].firstSequence.value }
        let start = roots.map(\.size).reduce(min(treeSize, limit ?? treeSize), min)
        var builder = RootBuilder(expecting: roots)
        do {
            try builder.skip(start, using: stored)
            for (index, segment) in manifest.segments.enumerated()
            where segment.nextSequence.value > start && !builder.isDone {
                let end = segment.nextSequence.value
                if end <= treeSize, !FetchedFiles.isName(files[index]) {
                    while builder.size < end {
                        let batch = builder.size..<min(end, builder.size + Self.batchSize)
                        for leaf in try stored.hashes(level: 0, batch) { builder.append(leaf) }
                    }
                    continue
                }
                var sequence = segment.firstSequence.value
                try readLeaves(index) { leaf in
                    if sequence >= start { builder.append(leaf) }
                    sequence += 1
                }
            }
        } catch { return false }
        return builder.contradicted.isEmpty
    }

    /// For each segment, the sequences before `end` whose events differ from the tree files' leaves.
    /// Segments and leaves that cannot be read are skipped.
    func differencesFromTree(before end: UInt64) -> [(file: String, sequences: [Range<UInt64>])] {
        var differences: [(file: String, sequences: [Range<UInt64>])] = []
        for (index, segment) in manifest.segments.enumerated()
        where segment.firstSequence.value < end {
            let range = segment.firstSequence.value..<min(end, segment.nextSequence.value)
            guard let known = try? StoredHashes(disk).hashes(level: 0, range) else { continue }
            var changed: [Range<UInt64>] = []
            var offset = 0
            try? readLeaves(index) { leaf in
                defer { offset += 1 }
                guard offset < known.count, leaf != known[offset] else { return }
                let sequence = range.lowerBound + UInt64(offset)
                let joined = changed.last?.upperBound == sequence ? changed.popLast() : nil
                changed.append((joined?.lowerBound ?? sequence)..<(sequence + 1))
            }
            if !changed.isEmpty { differences.append((files[index], changed)) }
        }
        return differences
    }

    private func readLeaves(_ index: Int, _ visit: (Digest) -> Void) throws(Unreadable) {
        let segment = manifest.segments[index]
        let previous = index > 0 ? manifest.segments[index - 1] : nil
        var leaf = Leaf(hash: SHA256())
        do throws(ReadFailure) {
            var walk = try SegmentWalk(
                disk, file: files[index], byteCount: segment.byteCount,
                expected: segment.header(after: previous))
            while let step = try walk.next() {
                let window = walk.window
                do throws(EntryDefect) {
                    try Self.hash(step.header, at: step.range.lowerBound, window.span, &leaf, visit)
                } catch { throw walk.corrupt(.entry(error)) }
            }
        } catch { throw Unreadable(file: files[index], segment: segment, cause: error) }
    }

    private static func hash(
        _ entry: EntryHeader, at offset: Int, _ bytes: Span<UInt8>, _ leaf: inout Leaf,
        _ visit: (Digest) -> Void
    ) throws(EntryDefect) {
        var records = StoredRecords(entry, at: offset)
        while let stored = try records.next(bytes) {
            switch stored {
            case .record(let record):
                visit(
                    leaf.hash(
                        of: record, in: bytes, sequence: records.sequence,
                        recordedAt: records.recordedAt))
            case .stub(let stub): visit(leaf.hash(entry: stub.leafEntry))
            }
        }
    }
}

/// Folds leaves into a Merkle root (RFC 6962, section 2.1), and compares it at the expected sizes.
struct RootBuilder {
    private(set) var size: UInt64 = 0
    /// One complete subtree for each bit of `size`, the largest first.
    private var subtrees: [Digest] = []
    /// Roots that were not reached yet, the smallest last.
    private var pending: [TreeRoot]
    private var mismatched: [TreeRoot] = []
    private var hash = TreeHash()

    init(expecting roots: [TreeRoot]) {
        pending = roots.sorted { $0.size > $1.size }
        compare()
    }

    var isDone: Bool { pending.isEmpty }
    /// Roots that differ, or that have more leaves than were appended.
    var contradicted: [TreeRoot] { mismatched + pending }

    /// Takes the first `count` leaves from the upper levels of a stored tree.
    mutating func skip(_ count: UInt64, using stored: StoredHashes) throws(ReadFailure) {
        for level in (0..<8).reversed() {
            let shift = 8 * UInt64(level)
            let range = (size >> shift)..<(count >> shift)
            guard !range.isEmpty else { continue }
            for node in try stored.hashes(level: level, range) { append(node, height: shift) }
        }
    }

    /// Appends a leaf, or a complete subtree of 2^`height` leaves.
    mutating func append(_ node: Digest, height: UInt64 = 0) {
        var node = node
        for _ in 0..<(~(size >> height)).trailingZeroBitCount {
            node = hash.parent(subtrees.removeLast(), node)
        }
        subtrees.append(node)
        size += 1 << height
        compare()
    }

    private mutating func compare() {
        while let expected = pending.last, expected.size == size {
            pending.removeLast()
            var root = subtrees.last ?? hash.empty
            for left in subtrees.dropLast().reversed() { root = hash.parent(left, root) }
            if root != expected.hash { mismatched.append(expected) }
        }
    }
}
