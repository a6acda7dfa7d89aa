import Bytes
package import Records
package import SegmentLog

// Invariants:
// - it holds content only of segments that the newest manifest it has seen names, and of the tail
// - whatever it cannot answer exactly, it leaves to the scan

/// All columns of a node, for its reader thread. Each slice calls `begin` first.
package final class ColumnStore {
    /// Consecutive sequences that are in one block, or that have no audit event.
    package struct Part {
        package let sequences: Range<Sequence>
        package let block: ColumnBlock?
    }

    package let settings: ColumnSettings
    private let cache: SectionCache
    private let segments: SegmentColumns
    private var links: FarLinks = .init()
    /// Of the blocks that `links` was loaded from. Whether a link leaves its block depends on them.
    private var layoutVersion: UInt64 = 0
    private var manifestVersion: UInt64 = 0
    private var compactedThrough: LogIndex = .zero

    package init(disk: any Disk, settings: ColumnSettings) {
        self.settings = settings
        cache = SectionCache(disk: disk, byteLimit: settings.memoryBytes)
        segments = SegmentColumns(settings, cache)
    }

    package var statistics: ColumnStatistics { cache.statistics }
    package var heldBytes: Int { cache.byteCount + segments.heldBytes + links.heldBytes }

    /// Forgets what the manifest has replaced.
    package func follow(_ archive: Manifest) {
        guard archive.version >= manifestVersion else { return }
        manifestVersion = archive.version
        guard archive.compactedThrough != compactedThrough else { return }
        compactedThrough = archive.compactedThrough
        segments.follow(archive)
        links = FarLinks()
    }

    /// False for a view that is older than one it has seen. `stretch`: what a count has left to do.
    package func begin(
        _ view: ColumnView, counting stretch: Range<Sequence> = .zero ..< .zero
    ) -> Bool {
        guard view.archive.version >= manifestVersion else { return false }
        cache.work = 0
        follow(view.archive)
        segments.follow(view, counting: stretch)
        if layoutVersion != segments.layoutVersion {
            (links, layoutVersion) = (FarLinks(), segments.layoutVersion)
        }
        limitCache()
        return true
    }

    /// Whether the slice has work left.
    package var hasRoom: Bool { cache.work < settings.sliceWork }

    package func add(work: Int) { cache.work += work }

    /// The files to rebuild that were found since the last call.
    package func takeUnusable() -> UnusableColumnFiles? { segments.takeUnusable() }

    /// A section of a block was damaged. Its file is not used any more.
    package func noteDamage(in block: Range<Sequence>, _ view: ColumnView) {
        segments.noteDamage(at: block.lowerBound, view)
    }

    /// The part with which `rest` begins, or if `isFalling` ends. nil if it has no columns.
    /// `mayEncode`: missing ones may be made in memory.
    package func part(
        of rest: Range<Sequence>, isFalling: Bool, _ view: ColumnView, mayEncode: Bool
    ) -> Part? {
        let sequence: Sequence = isFalling ? rest.upperBound.advanced(by: -1) : rest.lowerBound
        guard
            let segment = segments.blocks(
                holding: sequence, to: rest.upperBound, view,
                workLimit: mayEncode ? settings.sliceWork : 0)
        else { return nil }
        if mayEncode { limitCache() }
        let blocks: [ColumnBlock] = segment.blocks
        let index: Int = blocks.partitionPoint { $0.sequences.upperBound <= sequence }
        if index < blocks.count, blocks[index].sequences.contains(sequence) {
            return Part(sequences: rest.clamped(to: blocks[index].sequences), block: blocks[index])
        }
        let start: Sequence =
            index > 0 ? blocks[index - 1].sequences.upperBound : segment.sequences.lowerBound
        let end: Sequence =
            index < blocks.count ? blocks[index].sequences.lowerBound : segment.sequences.upperBound
        return Part(sequences: rest.clamped(to: start..<end), block: nil)
    }

    /// Which events from `first` on have a later revision before `end`. The result may begin later, or
    /// be nil, if columns are missing or the slice's work runs out. The next slice continues loading.
    package func supersession(
        from first: Sequence, before end: Sequence, _ view: ColumnView
    ) -> Supersession? {
        guard first < end else {
            return Supersession(first: .zero, end: .zero, farTargets: SequencePages())
        }
        if let loaded = links.loaded, loaded.upperBound > view.nextSequence { links = FarLinks() }
        defer { limitCache() }
        var isLacking: Bool = false
        do throws(FarLinks.Damage) {
            let found: Supersession? = try links.supersession(from: first, before: end) {
                (sequence: Sequence, needed: Sequence) -> SegmentBlocks? in
                // Links after `end` are being undone, which cannot be continued later.
                guard hasRoom || sequence >= end else { return nil }
                let blocks: SegmentBlocks? = segments.blocks(
                    holding: sequence, to: needed, view, workLimit: settings.sliceWork)
                isLacking = blocks == nil && sequence >= end
                return blocks
            }
            if found == nil, isLacking { links = FarLinks() }
            return found
        } catch {
            links = FarLinks()
            noteDamage(in: error.block, view)
            return nil
        }
    }

    /// An entry of the tail whose columns were read.
    package func entry(holding sequence: Sequence, _ view: ColumnView) -> Entry? {
        segments.entry(holding: sequence, view)
    }

    private func limitCache() {
        cache.byteLimit = max(settings.memoryBytes - segments.heldBytes - links.heldBytes, 0)
    }
}
