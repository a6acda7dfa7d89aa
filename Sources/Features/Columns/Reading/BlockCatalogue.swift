import Bytes
import Records
import SegmentLog

// Invariants:
// - it holds content only of segments that the newest manifest it has seen names, and of the tail
// - links are handed out only with the version of the layout that they were loaded from

/// The blocks of a node's segments, and the links between them. All readers share it.
package struct BlockCatalogue: Sendable {
    let settings: ColumnSettings
    var segments: SegmentColumns
    private var links: FarLinks = .init()
    /// The layout that `links` was loaded from. Whether a link leaves its block depends on it.
    private var linkedLayout: UInt64 = 0
    private var manifestVersion: UInt64 = 0
    private var compactedThrough: LogIndex = .zero

    package init(_ settings: ColumnSettings) {
        self.settings = settings
        segments = SegmentColumns(settings)
    }

    var heldBytes: Int { segments.heldBytes + links.heldBytes }

    /// Whether a reader has seen a newer manifest or newer files.
    func isOutdated(_ view: ColumnView) -> Bool {
        view.archive.version < manifestVersion || view.files.version < segments.filesVersion
    }

    /// Forgets what the manifest has replaced.
    mutating func follow(_ archive: Manifest, _ loader: SectionLoader) {
        guard archive.version >= manifestVersion else { return }
        manifestVersion = archive.version
        guard archive.compactedThrough != compactedThrough else { return }
        compactedThrough = archive.compactedThrough
        segments.follow(archive, loader)
        links = FarLinks()
    }

    /// Loads links for `ColumnStore.supersession`. `layout` is the version of the blocks that they fit.
    mutating func supersession(
        from first: Sequence, before end: Sequence, _ read: BlockRead
    ) -> (links: Supersession, layout: UInt64)? {
        if linkedLayout != segments.layoutVersion {
            (links, linkedLayout) = (FarLinks(), segments.layoutVersion)
        }
        var isLacking = false
        do throws(FarLinks.Damage) {
            let found = try links.supersession(from: first, before: end, read.loader) {
                (sequence: Sequence, needed: Sequence) -> SegmentBlocks? in
                // Links after `end` are being undone, which cannot be continued later.
                guard read.loader.work < read.workLimit || sequence >= end else { return nil }
                let blocks = segments.blocks(holding: sequence, to: needed, read)
                isLacking = blocks == nil && sequence >= end
                return blocks
            }
            if found == nil, isLacking { links = FarLinks() }
            return found.map { ($0, linkedLayout) }
        } catch {
            links = FarLinks()
            segments.noteDamage(at: error.block.lowerBound, read.view, read.loader)
            return nil
        }
    }
}
