import Bytes
import Records
import RevisionTables
import SegmentLog

// Invariants:
// - after `follow`, nothing is held of a segment that the manifest has replaced
// - a segment of the tail is encoded only after all earlier ones of the tail

/// The blocks of a segment, or of its beginning.
struct SegmentBlocks {
    let sequences: Range<Sequence>
    let blocks: [StoredBlock]
}

/// One slice's means and limits for finding blocks.
struct BlockRead {
    let view: ColumnView
    let loader: SectionLoader
    /// Columns are made in memory only while the slice's work is below this.
    let workLimit: Int
    /// Whether archived segments may be among them.
    let encodesArchive: Bool
}

/// Finds the blocks of segments: in their files, or else in memory.
struct SegmentColumns {
    private struct OpenFile {
        let segment: SegmentDescriptor
        let directory: ColumnDirectory
        let blocks: [StoredBlock]

        var heldBytes: Int { blocks.reduce(512) { $0 + $1.heldBytes } }
    }

    private let settings: ColumnSettings
    private var files: [Digest: OpenFile] = [:]
    private var directoryBytes: Int = 0
    /// The in-memory columns, keyed by the segment's first index.
    private var memory: [LogIndex: MemorySegment] = [:]
    /// Files that are not tried again until `filesVersion` changes, and those not reported yet.
    private var unusable: Set<Digest> = []
    private var unreported: [Digest] = []
    private(set) var filesVersion: UInt64 = 0
    /// The newest segment for which the last slice had no memory.
    private var refused: LogIndex?
    /// Rises when blocks are given up whose successors may begin and end at other sequences.
    private(set) var layoutVersion: UInt64 = 0

    init(_ settings: ColumnSettings) { self.settings = settings }

    private var memoryBytes: Int { memory.values.reduce(0) { $0 + $1.heldBytes } }
    var heldBytes: Int { directoryBytes + memoryBytes }

    /// A compaction has replaced segments. Links in memory may lead to expired events, so they go too.
    mutating func follow(_ archive: Manifest, _ loader: SectionLoader) {
        close(loader) { !archive.names($0.segment) || !$0.directory.hasValidLinks(in: archive) }
        dropMemory(loader) { _ in true }
    }

    mutating func follow(_ view: ColumnView, _ loader: SectionLoader) {
        if view.files.version != filesVersion {
            (filesVersion, unusable, unreported) = (view.files.version, [], [])
        }
        let archive: Manifest = view.archive
        for first in memory.keys.sorted() {
            if let place = archive.place(holding: first) { _ = file(at: place, view, loader) }
        }
        // A count needs the links of all later segments, so older ones give way.
        if let refused = refused.take() {
            for first in memory.keys.sorted() where first < refused && first <= archive.lastIndex {
                if !hasMemory(for: refused, archive) { dropMemory(loader) { $0 == first } }
            }
        }
    }

    /// Whether a count of `stretch` gains by encoding the archived segments that lack a file.
    func isWorthEncoding(for stretch: Range<Sequence>, _ view: ColumnView) -> Bool {
        let archive = view.archive
        let covered: Int =
            archive.segments.partitionPoint { $0.firstSequence < stretch.upperBound }
            - archive.segments.partitionPoint { $0.nextSequence <= stretch.lowerBound }
        let encoded: Int = memory.keys.count { $0 <= archive.lastIndex }
        return view.files.missingCount - encoded <= covered + settings.missingSegments
    }

    var hasUnreported: Bool { !unreported.isEmpty }

    mutating func takeUnusable() -> UnusableColumnFiles? {
        guard hasUnreported else { return nil }
        defer { unreported = [] }
        return UnusableColumnFiles(version: filesVersion, segments: unreported)
    }

    /// Gives up the file of the segment with `sequence`.
    mutating func noteDamage(at sequence: Sequence, _ view: ColumnView, _ loader: SectionLoader) {
        guard let place = view.archive.place(holding: sequence) else { return }
        let digest: Digest = view.archive.segments[place].digest
        close(loader) { $0.segment.digest == digest }
        noteUnusable(digest)
        layoutVersion += 1
    }

    /// The blocks of the segment with `sequence`, up to `end` or else to its own end.
    mutating func blocks(holding sequence: Sequence, to end: Sequence, _ read: BlockRead)
        -> SegmentBlocks?
    {
        let (view, loader) = (read.view, read.loader)
        if let place = view.archive.place(holding: sequence) {
            let segment: SegmentDescriptor = view.archive.segments[place]
            if let file = file(at: place, view, loader) {
                return SegmentBlocks(
                    sequences: segment.firstSequence..<segment.nextSequence, blocks: file.blocks)
            }
            guard encode(SegmentEntrySource(segment), to: end, read, earlier: []) else {
                return nil
            }
            return memory[segment.firstIndex]?.blocks(loader)
        }
        guard sequence < view.nextSequence else {
            // A reader with a longer tail has loaded these links, which this one has to undo.
            let first = memory.first { $0.value.sequences.contains(sequence) }?.key
            return first.flatMap { memory[$0]?.blocks(loader) }
        }
        var earlier: [MemorySegment] = []
        for source in view.tail {
            let isWanted: Bool = source.sequences.contains(sequence)
            guard encode(source, to: isWanted ? end : .greatest, read, earlier: earlier) else {
                return nil
            }
            if isWanted { return memory[source.firstIndex]?.blocks(loader) }
            if let segment = memory[source.firstIndex] { earlier.insert(segment, at: 0) }
        }
        return nil
    }

    /// The offsets of an entry that has been encoded.
    func entryRange(holding sequence: Sequence, in source: SegmentEntrySource) -> Range<Int>? {
        memory[source.firstIndex]?.entryRange(holding: sequence)
    }

    // MARK: Files

    private mutating func file(at place: Int, _ view: ColumnView, _ loader: SectionLoader)
        -> OpenFile?
    {
        let segment: SegmentDescriptor = view.archive.segments[place]
        if let known = files[segment.digest] { return known }
        guard !unusable.contains(segment.digest) else { return nil }
        loader.work += 30_000
        guard
            let (directory, _) = ColumnDirectory.load(segment, of: view.archive, from: loader.disk)
        else {
            noteUnusable(segment.digest)
            return nil
        }
        let storage: StoredBlock.Storage = .file(segment.columns)
        let file = OpenFile(
            segment: segment, directory: directory,
            blocks: directory.blocks.map { loader.register($0, in: storage) })
        files[segment.digest] = file
        directoryBytes += file.heldBytes
        dropMemory(loader) { $0 == segment.firstIndex }
        return file
    }

    private mutating func noteUnusable(_ digest: Digest) {
        if unusable.insert(digest).inserted { unreported.append(digest) }
    }

    private mutating func close(_ loader: SectionLoader, where isClosed: (OpenFile) -> Bool) {
        let closed: [OpenFile] = files.values.filter(isClosed)
        for file in closed {
            files[file.segment.digest] = nil
            directoryBytes -= file.heldBytes
        }
        loader.release(closed.flatMap(\.blocks))
    }

    // MARK: Memory

    /// The archive leaves room for the tail, or each new event would displace an archived segment.
    private func hasMemory(for firstIndex: LogIndex, _ archive: Manifest) -> Bool {
        memoryBytes < settings.memoryBytes / 8 * (firstIndex <= archive.lastIndex ? 3 : 4)
    }

    /// Returns whether the columns reach `end`, or the end of the segment.
    private mutating func encode(
        _ source: SegmentEntrySource, to end: Sequence, _ read: BlockRead, earlier: [MemorySegment]
    ) -> Bool {
        let (first, end) = (source.firstIndex, min(end, source.sequences.upperBound))
        if memory[first]?.nextSequence ?? source.sequences.lowerBound >= end { return true }
        let isArchived = first <= read.view.archive.lastIndex
        guard read.loader.work < read.workLimit, read.encodesArchive || !isArchived else {
            return false
        }
        guard hasMemory(for: first, read.view.archive) else {
            refused = max(refused ?? .zero, first)
            return false
        }
        let rowLimit = isArchived ? settings.blockRows : settings.tailBlockRows
        var segment = memory.removeValue(forKey: first) ?? MemorySegment(source, rowLimit: rowLimit)
        segment.extend(to: end, from: source, read, earlier: earlier)
        memory[first] = segment
        return segment.nextSequence >= end
    }

    private mutating func dropMemory(_ loader: SectionLoader, where isDropped: (LogIndex) -> Bool) {
        for first in memory.keys.filter(isDropped) {
            loader.release(memory.removeValue(forKey: first)?.heldBlocks ?? [])
            layoutVersion += 1
        }
    }
}
