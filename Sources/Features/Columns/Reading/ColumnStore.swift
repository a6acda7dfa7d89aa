import Bytes
package import Records
package import SegmentLog

// Invariants:
// - a slice whose view another reader has outdated gets no more blocks, and adds none
// - a slice that has links gets only blocks of the layout that those were loaded from
// - whatever it cannot answer exactly, it leaves to the scan

/// One reader's access to the columns of a node. Each slice calls `begin` first.
package final class ColumnStore {
    /// Consecutive sequences that are in one block, or that have no audit event.
    package struct Part {
        package let sequences: Range<Sequence>
        package let block: ColumnBlock?
    }

    package let settings: ColumnSettings
    private let shared: SharedColumns
    private let loader: SectionLoader
    /// Whether the present slice may encode archived segments.
    private var encodesArchive: Bool = false
    /// The layout of the present slice's links, if it has any.
    private var linkedLayout: UInt64?
    /// Lets reads that use no columns do without the catalogue's lock.
    private var hasSeenUnusable: Bool = false

    package init(disk: any Disk, sharing shared: SharedColumns) {
        self.shared = shared
        settings = shared.catalogue.withLock { $0.settings }
        loader = SectionLoader(disk: disk, cache: shared.sections)
    }

    package var statistics: ColumnStatistics { loader.statistics }
    /// The memory of all readers' columns.
    package var heldBytes: Int { shared.heldBytes }

    /// Forgets what the manifest has replaced.
    package func follow(_ archive: Manifest) {
        shared.catalogue.withLock { $0.follow(archive, loader) }
    }

    /// False for a view that is older than another reader's. `stretch`: what a count has left to do.
    package func begin(
        _ view: ColumnView, counting stretch: Range<Sequence> = .zero ..< .zero
    ) -> Bool {
        (loader.work, linkedLayout) = (0, nil)
        return withCatalogue(for: view) { catalogue in
            catalogue.follow(view.archive, loader)
            catalogue.segments.follow(view, loader)
            encodesArchive = catalogue.segments.isWorthEncoding(for: stretch, view)
            return true
        } ?? false
    }

    /// Whether the slice has work left.
    package var hasRoom: Bool { loader.work < settings.sliceWork }

    package func add(work: Int) { loader.work += work }

    /// The files to rebuild that no reader has reported yet.
    package func takeUnusable() -> UnusableColumnFiles? {
        guard hasSeenUnusable else { return nil }
        hasSeenUnusable = false
        return shared.catalogue.withLock { $0.segments.takeUnusable() }
    }

    /// A section of a block was damaged. Its file is not used any more.
    package func noteDamage(in block: Range<Sequence>, _ view: ColumnView) {
        withCatalogue(for: view) { $0.segments.noteDamage(at: block.lowerBound, view, loader) }
    }

    /// The part with which `rest` begins, or if `isFalling` ends. nil if it has no columns.
    /// `mayEncode`: missing ones may be made in memory.
    package func part(
        of rest: Range<Sequence>, isFalling: Bool, _ view: ColumnView, mayEncode: Bool
    ) -> Part? {
        let sequence: Sequence = isFalling ? rest.upperBound.advanced(by: -1) : rest.lowerBound
        let segment = withCatalogue(for: view) { catalogue -> SegmentBlocks? in
            let found = catalogue.segments.blocks(
                holding: sequence, to: rest.upperBound, read(view, mayEncode: mayEncode))
            return linkedLayout == nil || linkedLayout == catalogue.segments.layoutVersion
                ? found : nil
        }
        guard let segment else { return nil }
        let blocks = segment.blocks
        let index: Int = blocks.partitionPoint { $0.sequences.upperBound <= sequence }
        if index < blocks.count, blocks[index].sequences.contains(sequence) {
            return Part(
                sequences: rest.clamped(to: blocks[index].sequences),
                block: ColumnBlock(blocks[index], loader))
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
        let found = withCatalogue(for: view) {
            $0.supersession(from: first, before: end, read(view, mayEncode: true))
        }
        linkedLayout = found?.layout
        return found?.links
    }

    /// An entry of the tail whose columns were read.
    package func entry(holding sequence: Sequence, _ view: ColumnView) -> Entry? {
        guard let source = view.tail.first(where: { $0.sequences.contains(sequence) }) else {
            return nil
        }
        let range = shared.catalogue.withLock {
            $0.isOutdated(view) ? nil : $0.segments.entryRange(holding: sequence, in: source)
        }
        guard let range else { return nil }
        return try? Entry(
            verifying: source.read(at: range.lowerBound, count: range.count, disk: loader.disk))
    }

    private func read(_ view: ColumnView, mayEncode: Bool) -> BlockRead {
        BlockRead(
            view: view, loader: loader, workLimit: mayEncode ? settings.sliceWork : 0,
            encodesArchive: encodesArchive)
    }

    /// Runs `body` unless the view is outdated. Sections then get the memory that the catalogue leaves.
    private func withCatalogue<Result: Sendable>(
        for view: ColumnView, _ body: (inout BlockCatalogue) -> Result?
    ) -> Result? {
        shared.catalogue.withLock { catalogue in
            guard !catalogue.isOutdated(view) else { return nil }
            let result = body(&catalogue)
            hasSeenUnusable = catalogue.segments.hasUnreported
            let byteLimit = max(settings.memoryBytes - catalogue.heldBytes, 0)
            shared.sections.withLock { $0.byteLimit = byteLimit }
            return result
        }
    }
}
