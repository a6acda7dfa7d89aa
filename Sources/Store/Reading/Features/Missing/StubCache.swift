import Bytes
import Records
import RevisionTables
import SegmentLog

/// Remembers where `StubSearch` found nothing. It holds no content or unique_id. For one thread.
package final class StubCache {
    /// The stubs of one segment that a search looks for.
    struct Scope {
        let range: Range<Sequence>
        let reach: EventReach
        /// Stubs that were superseded before this sequence do not count. Zero counts them all.
        let moment: Sequence

        func includes(_ other: Scope) -> Bool {
            other.range.clamped(to: range) == other.range && moment <= other.moment
                && (reach.auditEvents == .all || reach == other.reach)
        }
    }

    /// Empty scopes of one segment. One more displaces the oldest.
    private static let scopeLimit: Int = 8

    private var counts: [Digest: UInt64] = [:]
    private var emptyScopes: [Digest: [Scope]] = [:]
    private var compactedThrough: LogIndex = .zero

    /// Forgets the segments that compactions have replaced.
    func follow(_ archive: Manifest) {
        guard archive.compactedThrough != compactedThrough else { return }
        compactedThrough = archive.compactedThrough
        let digests = Set(archive.segments.map(\.digest))
        counts = counts.filter { digests.contains($0.key) }
        emptyScopes = emptyScopes.filter { digests.contains($0.key) }
    }

    /// The number of a segment's compacted revisions; nil if it has no readable summary.
    func stubCount(of offset: Int, in archive: Manifest, _ source: any EntrySource) -> UInt64? {
        let digest = archive.segments[offset].digest
        if let known = counts[digest] { return known }
        counts[digest] = try? source.summary(of: offset, in: archive)?.compactedCount
        return counts[digest]
    }

    func isEmpty(_ scope: Scope, in segment: Digest) -> Bool {
        emptyScopes[segment]?.contains { $0.includes(scope) } ?? false
    }

    func noteEmpty(_ scope: Scope, in segment: Digest) {
        let others = emptyScopes[segment, default: []].filter { !scope.includes($0) }
        emptyScopes[segment] = others.suffix(Self.scopeLimit - 1) + [scope]
    }
}
