import Bytes
package import Records
package import SegmentLog
import Transparency
import TreeFiles

/// The result of comparing an archived segment's events with the Merkle tree.
package struct SegmentAudit: Equatable, Sendable {
    package let segment: SegmentDescriptor
    /// Empty if the file is the manifest's, and each event has its leaf.
    package let alterations: Alterations
    /// Events of pruned runs count too.
    package let stubCount: UInt64
    /// The range that a removal record must state for this segment; nil without stubs.
    package let stubs: RemovalRange?
    /// The removal records in it, which are about earlier segments.
    package let removals: [RecordedRemoval]
    /// If not, peers have the right chunks.
    package let matchesManifest: Bool
}

package enum AuditResult: Equatable, Sendable {
    case audited(SegmentAudit)
    /// The tree's files do not lead to its root.
    case damagedTree
    /// There is no such segment any more, or the tree does not reach so far yet.
    case skipped
}

extension Maintainer {
    /// Checks the tree's files against the root in memory, and the events of `segment` against
    /// them. The files' end is checked with the last segment, or without any.
    ///
    /// Without a tree it can still tell an edit from damage, if the file is not the manifest's.
    func audit(_ segment: SegmentDescriptor?, isSuspect: Bool) throws(ReadFailure) -> AuditResult {
        guard segment.map(manifest.names) ?? true else { return .skipped }
        let root: TreeRoot? = tree?.newestRoot
        var file: SegmentEvents?
        var fallback: AuditResult = .skipped
        if let segment, isSuspect || root?.size ?? 0 >= segment.nextSequence.value {
            do { file = try events(of: segment) } catch { throw .disk(error) }
        }
        do throws(ReadFailure) {
            if let root, let result = try compare(segment, file, with: root) { return result }
        } catch {
            guard error.isCorrupt || error.isUnreadable else { throw error }
            fallback = .damagedTree
        }
        guard let segment, let file, isSuspect, file.digest != segment.digest else {
            return fallback
        }
        return .audited(SegmentAudit(segment, file, []))
    }

    /// Skips a segment that only fails its checksums.
    func findEdit(in segment: SegmentDescriptor) throws(ReadFailure) -> AuditResult {
        let result: AuditResult = try audit(segment, isSuspect: true)
        guard case .audited(let found) = result, !found.matchesManifest else { return result }
        return found.alterations.listed.contains { $0.kind != .damaged } ? result : .skipped
    }

    /// nil without a segment, and while the tree does not have all of it. Throws for a damaged tree.
    private func compare(
        _ segment: SegmentDescriptor?, _ file: SegmentEvents?, with root: TreeRoot
    ) throws(ReadFailure) -> AuditResult? {
        guard root.size >= segment?.nextSequence.value ?? 0 else { return nil }
        let hashes = VerifiedHashes(StoredHashes(disk), root: root)
        if segment.map({ $0.lastIndex == manifest.lastIndex }) ?? true,
            manifest.nextSequence.value <= root.size
        {
            _ = try hashes.nodes(in: manifest.nextSequence.value..<root.size)
        }
        guard let segment, let file else { return nil }
        guard file.digest != nil else { return .audited(SegmentAudit(segment, file, [])) }
        let (differences, isTreeCoarser) = try file.compare(
            as: segment, with: hashes, size: root.size)
        // The tree lacks hashes that proofs of this segment's events need.
        if isTreeCoarser, differences.isEmpty, file.digest == segment.digest { return .damagedTree }
        return .audited(SegmentAudit(segment, file, differences))
    }

    private func events(of segment: SegmentDescriptor) throws(DiskError) -> SegmentEvents {
        let found = try SegmentEvents(segment.file, byteCount: segment.byteCount, on: disk)
        guard found.digest != segment.digest else { return found }
        try restoreManifest()
        // An edit may have changed the file's length.
        guard let byteCount = try disk.byteCount(of: segment.file), byteCount != segment.byteCount
        else { return found }
        return try SegmentEvents(segment.file, byteCount: byteCount, on: disk)
    }

    /// Rewrites the stored manifest if its segments differ from those in memory: someone who edited
    /// a segment may have edited the manifest too.
    private func restoreManifest() throws(DiskError) {
        do throws(DiskError) {
            guard let stored = try Manifest.load(from: disk, hash),
                stored.segments != manifest.segments
            else { return }
            try manifest.store(on: disk, hash)
        } catch {
            guard error.isUnreadable || error.code == DiskError.noSpace else { throw error }
        }
    }
}

extension SegmentAudit {
    fileprivate init(
        _ segment: SegmentDescriptor, _ file: SegmentEvents,
        _ differences: [NodeComparison.Difference]
    ) {
        var alterations = Alterations()
        for difference in differences { alterations.append(Alteration(.content, difference)) }
        if alterations.isEmpty, file.digest != segment.digest {
            alterations.append(
                Alteration(
                    file.digest == nil ? .damaged : .segment, at: segment.firstSequence,
                    found: file.digest ?? .zero, expected: segment.digest))
        }
        var bitmaps = RemovalBitmaps(segment.firstSequence..<segment.nextSequence)
        var stubCount: UInt64 = 0
        for event in file.events where event.isStub {
            let first = Sequence(event.node.first)
            stubCount += event.node.end - event.node.first
            if event.resource == .pruned {
                bitmaps.insert(expired: first..<Sequence(event.node.end))
            } else {
                bitmaps.insert(event.resource, at: first)
            }
        }
        self.init(
            segment: segment, alterations: alterations, stubCount: stubCount,
            stubs: bitmaps.hasStubs ? bitmaps.range : nil, removals: file.removals,
            matchesManifest: file.digest == segment.digest)
    }
}
