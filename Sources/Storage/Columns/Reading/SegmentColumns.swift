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
    let blocks: [ColumnBlock]
}

/// Finds the blocks of segments: in their files, or else in memory.
final class SegmentColumns {
    private struct OpenFile {
        let segment: SegmentDescriptor
        let directory: ColumnDirectory
        let blocks: [ColumnBlock]

        var heldBytes: Int { blocks.reduce(512) { $0 + $1.heldBytes } }
    }

    private let settings: ColumnSettings
    private let cache: SectionCache
    private var files: [Digest: OpenFile] = [:]
    private var directoryBytes: Int = 0
    /// By the segment's first index.
    private var memory: [LogIndex: MemorySegment] = [:]
    /// Files that are not tried again until `filesVersion` changes, and those not reported yet.
    private var unusable: Set<Digest> = []
    private var unreported: [Digest] = []
    private var filesVersion: UInt64 = 0
    /// The newest segment for which the last slice had no memory.
    private var refused: LogIndex?
    /// Whether the present slice may encode archived segments.
    private var encodesArchive: Bool = false
    /// Rises when blocks are given up whose successors may begin and end at other sequences.
    private(set) var layoutVersion: UInt64 = 0

    init(_ settings: ColumnSettings, _ cache: SectionCache) {
        self.settings = settings
        self.cache = cache
    }

    private var memoryBytes: Int { memory.values.reduce(0) { $0 + $1.heldBytes } }
    var heldBytes: Int { directoryBytes + memoryBytes }

    /// A compaction has replaced segments. Links in memory may lead to expired events, so they go too.
    func follow(_ archive: Manifest) {
        close { !archive.names($0.segment) || !$0.directory.hasValidLinks(in: archive) }
        dropMemory { _ in true }
    }

    /// `stretch`: the events that the slice's read has yet to count.
    func follow(_ view: ColumnView, counting stretch: Range<Sequence>) {
        if view.files.version != filesVersion {
            (filesVersion, unusable, unreported) = (view.files.version, [], [])
        }
        let archive: Manifest = view.archive
        for first in memory.keys.sorted() {
            if let place = archive.place(holding: first) { _ = file(at: place, view) }
        }
        // A count needs the links of all later segments, so older ones give way.
        if let refused = refused.take() {
            for first in memory.keys.sorted() where first < refused && first <= archive.lastIndex {
                if !hasMemory(for: refused, archive) { dropMemory { $0 == first } }
            }
        }
        let covered: Int =
            archive.segments.partitionPoint { $0.firstSequence < stretch.upperBound }
            - archive.segments.partitionPoint { $0.nextSequence <= stretch.lowerBound }
        let encoded: Int = memory.keys.count { $0 <= archive.lastIndex }
        encodesArchive = view.files.missingCount - encoded <= covered + settings.missingSegments
    }

    func takeUnusable() -> UnusableColumnFiles? {
        guard !unreported.isEmpty else { return nil }
        defer { unreported = [] }
        return UnusableColumnFiles(version: filesVersion, segments: unreported)
    }

    /// Gives up the file of the segment with `sequence`.
    func noteDamage(at sequence: Sequence, _ view: ColumnView) {
        guard let place = view.archive.place(holding: sequence) else { return }
        let digest: Digest = view.archive.segments[place].digest
        close { $0.segment.digest == digest }
        noteUnusable(digest)
        layoutVersion += 1
    }

    /// The blocks of the segment with `sequence`, up to `end` or else to its own end. Columns are made
    /// in memory only while the slice's work is below `workLimit`.
    func blocks(
        holding sequence: Sequence, to end: Sequence, _ view: ColumnView, workLimit: Int
    ) -> SegmentBlocks? {
        if let place = view.archive.place(holding: sequence) {
            let segment: SegmentDescriptor = view.archive.segments[place]
            if let file = file(at: place, view) {
                return SegmentBlocks(
                    sequences: segment.firstSequence..<segment.nextSequence, blocks: file.blocks)
            }
            let source = SegmentEntrySource(segment)
            return encode(source, to: end, view, earlier: [], encodesArchive ? workLimit : 0)
                .map { blocks($0, source) }
        }
        var earlier: [MemorySegment] = []
        for source in view.tail {
            let isWanted: Bool = source.sequences.contains(sequence)
            guard
                let segment = encode(
                    source, to: isWanted ? end : .greatest, view, earlier: earlier, workLimit)
            else { return nil }
            if isWanted { return blocks(segment, source) }
            earlier.insert(segment, at: 0)
        }
        return nil
    }

    /// An entry of the tail that has been encoded.
    func entry(holding sequence: Sequence, _ view: ColumnView) -> Entry? {
        guard let source = view.tail.first(where: { $0.sequences.contains(sequence) }) else {
            return nil
        }
        return memory[source.firstIndex]?.entry(holding: sequence, from: source)
    }

    // MARK: Files

    private func file(at place: Int, _ view: ColumnView) -> OpenFile? {
        let segment: SegmentDescriptor = view.archive.segments[place]
        if let known = files[segment.digest] { return known }
        guard !unusable.contains(segment.digest) else { return nil }
        cache.work += 30_000
        guard let (directory, _) = ColumnDirectory.load(segment, of: view.archive, from: cache.disk)
        else {
            noteUnusable(segment.digest)
            return nil
        }
        let storage: ColumnBlock.Storage = .file(segment.columns)
        let file = OpenFile(
            segment: segment, directory: directory,
            blocks: directory.blocks.map { ColumnBlock($0, in: storage, cache) })
        files[segment.digest] = file
        directoryBytes += file.heldBytes
        dropMemory { $0 == segment.firstIndex }
        return file
    }

    private func noteUnusable(_ digest: Digest) {
        if unusable.insert(digest).inserted { unreported.append(digest) }
    }

    private func close(where isClosed: (OpenFile) -> Bool) {
        let closed: [OpenFile] = files.values.filter(isClosed)
        for file in closed {
            files[file.segment.digest] = nil
            directoryBytes -= file.heldBytes
        }
        cache.release(closed.flatMap(\.blocks))
    }

    // MARK: Memory

    /// The archive leaves room for the tail, or each new event would displace an archived segment.
    private func hasMemory(for firstIndex: LogIndex, _ archive: Manifest) -> Bool {
        memoryBytes < settings.memoryBytes / 8 * (firstIndex <= archive.lastIndex ? 3 : 4)
    }

    /// nil unless it reaches `end`, or the end of the segment.
    private func encode(
        _ source: SegmentEntrySource, to end: Sequence, _ view: ColumnView,
        earlier: [MemorySegment], _ workLimit: Int
    ) -> MemorySegment? {
        let end: Sequence = min(end, source.sequences.upperBound)
        let isArchived: Bool = source.firstIndex <= view.archive.lastIndex
        let segment: MemorySegment =
            memory[source.firstIndex]
            ?? MemorySegment(
                source, rowLimit: isArchived ? settings.blockRows : settings.tailBlockRows, cache)
        if segment.nextSequence < end, cache.work < workLimit {
            guard hasMemory(for: source.firstIndex, view.archive) else {
                refused = max(refused ?? .zero, source.firstIndex)
                return nil
            }
            memory[source.firstIndex] = segment
            segment.extend(
                to: end, from: source, view, earlier: earlier, workLimit: workLimit)
        }
        return segment.nextSequence >= end ? segment : nil
    }

    private func blocks(_ segment: MemorySegment, _ source: SegmentEntrySource) -> SegmentBlocks {
        SegmentBlocks(
            sequences: source.sequences.lowerBound..<segment.nextSequence, blocks: segment.blocks())
    }

    private func dropMemory(where isDropped: (LogIndex) -> Bool) {
        for first in memory.keys.filter(isDropped) {
            cache.release(memory.removeValue(forKey: first)?.heldBlocks ?? [])
            layoutVersion += 1
        }
    }
}
