import BugZoo
import Bytes
package import Crypto
package import Records
package import SegmentLog
package import Transparency

// Invariants:
// - the tree is a function of the log: hashes that are in a file never change
// - its head names nothing that is not durable; what lies behind that is written again

/// The Merkle tree over all events of the log, in files beside it: made from committed entries, and made
/// again from them when it is missing or damaged.
package struct EventTree {
    /// The last entry whose events are leaves.
    package private(set) var lastIndex: LogIndex
    /// Leaves: the sequence of the next event.
    package private(set) var size: UInt64
    /// Of each level the hashes that do not fill a tile yet.
    private var edge: [[Digest]] = []
    /// Of each level the hashes that are not in its file yet.
    private var unwritten: [[UInt8]] = []
    private var leaf: Leaf
    private var hash: TreeHash
    /// nil unless it is rebuilt in place of a tree whose root is known.
    private var overwritten: OverwrittenHashes?

    /// A tree without leaves; what is in the files is written again.
    package init(_ hash: SHA256) {
        (lastIndex, size) = (.zero, 0)
        leaf = Leaf(hash: hash)
        self.hash = TreeHash(hash: hash)
    }

    /// Gives up all leaves, so that they are taken from the log again.
    package mutating func beginRebuild(on disk: some Disk) throws(ReadFailure) {
        let newest: TreeRoot = try root(size: size, on: disk)
        let former: OverwrittenHashes = overwritten ?? OverwrittenHashes(root: newest)
        self = EventTree(SHA256())
        overwritten = former
    }

    /// The wrong hashes that a rebuild has replaced, once it has reached the former size. None if it
    /// has led to another root: then the events differ, and the files may have been right.
    package mutating func takeRepairs(on disk: some Disk) throws(ReadFailure) -> Alterations {
        guard let former = overwritten, size >= former.root.size else { return Alterations() }
        overwritten = nil
        guard !former.wrong.isEmpty, try root(size: former.root.size, on: disk) == former.root
        else { return Alterations() }
        return former.wrong
    }

    /// Goes on with the files of `disk`; begins anew where they cannot be read, or are not what their head
    /// says.
    package init(on disk: some Disk, _ hash: SHA256) throws(DiskError) {
        self.init(hash)
        let stored = StoredHashes(disk)
        do throws(ReadFailure) {
            let bytes: [UInt8]?
            do { bytes = try disk.smallFile(FileName.treeHead) } catch { throw .disk(error) }
            guard let head = bytes.flatMap({ TreeHead($0.span) }) else { return }
            overwritten = OverwrittenHashes(root: head.root)
            var edge: [[Digest]] = []
            var count = head.root.size
            while count > 0 {
                let begin = count / UInt64(TreeHash.tileWidth) * UInt64(TreeHash.tileWidth)
                edge.append(try stored.hashes(level: edge.count, begin..<count))
                count /= UInt64(TreeHash.tileWidth)
            }
            guard
                try stored.root(size: head.root.size, &self.hash) == head.root.hash
                    || PlantedBug.treeHeadAhead.isPlanted
            else { return }
            (lastIndex, size, self.edge) = (head.lastIndex, head.root.size, edge)
            unwritten = edge.map { _ in [] }
            overwritten = nil
        } catch {
            if case .disk(let error) = error, !error.isUnreadable { throw error }
        }
    }

    /// Whether the entry is the next one of the log that this tree was made from.
    private func isContinued(by header: EntryHeader) -> Bool {
        header.index == lastIndex.next && header.firstSequence.value == size
    }

    /// Takes the events of the committed entry behind the last one, which stands at `start` of `bytes`.
    package mutating func append(
        _ header: EntryHeader, in bytes: Span<UInt8>, at start: Int
    ) throws(EntryDefect) {
        precondition(isContinued(by: header), "entry \(header.index) behind \(lastIndex)")
        var records = StoredRecords(header, at: start)
        while let stored = try records.next(bytes) {
            switch stored {
            case .record(let record):
                append(
                    leaf.hash(
                        of: record, in: bytes, sequence: records.sequence,
                        recordedAt: records.recordedAt))
            case .stub where PlantedBug.treeForgetsStubs.isPlanted: append(hash.empty)
            case .stub(let stub): append(leaf.hash(entry: stub.leafEntry))
            }
        }
        lastIndex = header.index
    }

    /// Takes what it lacks of a sealed segment.
    package mutating func append(
        _ file: String, byteCount: Int, _ header: SegmentHeader, on disk: some Disk
    ) throws(ReadFailure) {
        var walk = try SegmentWalk(disk, file: file, byteCount: byteCount, expected: header)
        while let step = try walk.next() {
            guard step.header.index > lastIndex else { continue }
            guard isContinued(by: step.header) else { throw .foreignTree }
            let window = walk.window
            do { try append(step.header, in: window.span, at: step.range.lowerBound) } catch {
                throw walk.corrupt(.entry(error))
            }
        }
    }

    /// Takes the rest of the archived segment that it lacks first; false when it has the whole archive.
    package mutating func appendNext(
        of archive: Manifest, on disk: some Disk
    ) throws(ReadFailure) -> Bool {
        guard let place = archive.place(holding: lastIndex.next) else { return false }
        let segment = archive.segments[place]
        try append(
            segment.file, byteCount: segment.byteCount,
            segment.header(after: place > 0 ? archive.segments[place - 1] : nil), on: disk)
        return true
    }

    private mutating func append(_ leaf: Digest) {
        size += 1
        var next: Digest? = leaf
        var level = 0
        while let node = next {
            if level == edge.count {
                edge.append([])
                unwritten.append([])
            }
            edge[level].append(node)
            node.append(to: &unwritten[level])
            next = nil
            if edge[level].count == TreeHash.tileWidth {
                next = hash.root(over: edge[level])
                if PlantedBug.treeTileMisfolded.isPlanted { next = node }
                edge[level].removeAll(keepingCapacity: true)
            }
            level += 1
        }
    }

    /// Writes what is new, for readers; not durable yet.
    package mutating func write(to disk: some Disk) throws(DiskError) {
        for level in unwritten.indices where !unwritten[level].isEmpty {
            let file = FileName.tree(level: level)
            let end = Int(size >> (8 * UInt64(level))) * Digest.byteCount
            if try disk.byteCount(of: file) == nil { try disk.createUnsynced(file) }
            let new: [UInt8] = unwritten[level]
            try overwritten?.compare(new, level: level, at: end - new.count, on: disk)
            try disk.writeUnsynced(
                [unwritten[level]], to: file, at: end - unwritten[level].count)
            unwritten[level].removeAll(keepingCapacity: true)
        }
    }

    /// The root that the tree had with its first `size` leaves. All of it is written.
    ///
    /// An earlier root comes from the files and is held against the newest, which is in memory: damage there
    /// throws, and does not pass for other events.
    package mutating func root(
        size: UInt64, on disk: some Disk
    ) throws(ReadFailure) -> TreeRoot {
        precondition(size <= self.size, "a root of \(size) leaves, with \(self.size)")
        let hashes = KnownHashes(edge: edge, size: self.size, stored: StoredHashes(disk))
        let newest = try hashes.root(size: self.size, &hash)
        guard size < self.size else { return TreeRoot(size: size, hash: newest) }
        let root = try hashes.root(size: size, &hash)
        let path = try hashes.consistency(from: size, to: self.size, &hash)
        guard TreeProof.isConsistent((size, root), with: (self.size, newest), path: path, &hash)
        else { throw .corrupt(file: FileName.tree(level: 0), offset: 0, defect: .digest) }
        return TreeRoot(size: size, hash: root)
    }

    /// Makes all of it durable: a start goes on from here.
    package mutating func store(on disk: some Disk) throws(ReadFailure) {
        do {
            try write(to: disk)
            if !PlantedBug.treeHeadAhead.isPlanted {
                try disk.sync(edge.indices.map { FileName.tree(level: $0) })
            }
        } catch { throw .disk(error) }
        let head = TreeHead(lastIndex: lastIndex, root: try root(size: size, on: disk))
        do { try disk.replace(FileName.treeHead, with: head.encoded) } catch { throw .disk(error) }
    }
}

/// Those of the right edge from memory, so that the newest root does not rest on what a disk gives back.
struct KnownHashes: TreeHashes {
    let edge: [[Digest]]
    let size: UInt64
    let stored: StoredHashes

    func hashes(level: Int, _ range: Range<UInt64>) throws(ReadFailure) -> [Digest] {
        let begin = level < edge.count ? size >> (8 * UInt64(level)) - UInt64(edge[level].count) : 0
        guard level < edge.count, range.lowerBound >= begin else {
            return try stored.hashes(level: level, range)
        }
        return Array(edge[level][Int(range.lowerBound - begin)..<Int(range.upperBound - begin)])
    }
}

extension ReadFailure {
    /// The tree's files are intact, but were made from another log.
    package static let foreignTree = ReadFailure.corrupt(
        file: FileName.treeHead, offset: 0, defect: .otherEntries)
}
