import Bytes
package import Records
package import SegmentLog
import Transparency
import TreeFiles

/// What comparing an archived segment's events with the tree has found.
package struct SegmentAudit: Equatable, Sendable {
    package let segment: SegmentDescriptor
    /// Empty if the file is the manifest's, and each event has its leaf.
    package let alterations: Alterations
    package let stubCount: UInt64
    /// What a removal record has to say of it; nil without stubs.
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
        var (leaves, fallback): ([Digest]?, AuditResult) = (nil, .skipped)
        do throws(ReadFailure) {
            leaves = try verifiedLeaves(from: segment)
        } catch {
            guard error.isCorrupt || error.isUnreadable else { throw error }
            fallback = .damagedTree
        }
        guard let segment, leaves != nil || isSuspect else { return fallback }
        let file: SegmentEvents
        do { file = try events(of: segment) } catch { throw .disk(error) }
        guard leaves != nil || file.digest != segment.digest else { return fallback }
        return .audited(SegmentAudit(segment, file, leaves))
    }

    /// Skips a segment that is intact, or fails its checksums.
    func findEdit(in segment: SegmentDescriptor) throws(ReadFailure) -> AuditResult {
        let result: AuditResult = try audit(segment, isSuspect: true)
        guard case .audited(let found) = result else { return result }
        return found.alterations.listed.contains { $0.kind != .damaged } ? result : .skipped
    }

    /// nil while the tree does not have the whole segment.
    private func verifiedLeaves(from segment: SegmentDescriptor?) throws(ReadFailure) -> [Digest]? {
        guard var tree, tree.size >= segment?.nextSequence.value ?? 0 else { return nil }
        let first: Sequence = segment?.firstSequence ?? manifest.nextSequence
        var end: UInt64 = tree.size
        if let segment, segment.lastIndex < manifest.lastIndex { end = segment.nextSequence.value }
        guard first.value <= end else { return nil }
        let root: TreeRoot = try tree.root(size: tree.size, on: disk)
        return try VerifiedHashes(StoredHashes(disk), root: root).hashes(
            level: 0, first.value..<end)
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

    /// Who edits a segment of a running node may have edited the manifest too.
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
    /// `leaves` begin at the segment's first sequence.
    fileprivate init(_ segment: SegmentDescriptor, _ file: SegmentEvents, _ leaves: [Digest]?) {
        var alterations = Alterations()
        let count = Int(segment.nextSequence.value - segment.firstSequence.value)
        for offset in 0..<count {
            guard let leaves, file.digest != nil else { break }
            let sequence: Sequence = segment.firstSequence.advanced(by: offset)
            let found: Digest = file[sequence]?.leaf ?? .zero
            guard found != leaves[offset] else { continue }
            alterations.append(
                Alteration(.content, at: sequence, found: found, expected: leaves[offset]))
        }
        if alterations.isEmpty, file.digest != segment.digest {
            alterations.append(
                Alteration(
                    file.digest == nil ? .damaged : .segment, at: segment.firstSequence,
                    found: file.digest ?? .zero, expected: segment.digest))
        }
        var bitmaps = RemovalBitmaps(segment.firstSequence..<segment.nextSequence)
        for (offset, event) in file.events.enumerated() {
            bitmaps.insert(event.resource, at: file.firstSequence.advanced(by: offset))
        }
        self.init(
            segment: segment, alterations: alterations,
            stubCount: UInt64(file.events.count(where: \.isStub)),
            stubs: bitmaps.hasStubs ? bitmaps.range : nil, removals: file.removals,
            matchesManifest: file.digest == segment.digest)
    }
}
