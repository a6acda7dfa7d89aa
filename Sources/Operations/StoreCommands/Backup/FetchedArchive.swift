import Bytes
import Crypto
import Linux
import Records
import Restoration
import SegmentLog
import Transparency

/// A node's archive while it is copied beside a backup and validated. The backup is not changed.
struct FetchedArchive {
    private(set) var manifest: Manifest
    /// The state table at the manifest's end.
    private(set) var state: StateTableFile
    /// The segments that were copied. They still have their temporary names.
    private(set) var segments: [SegmentDescriptor]
    /// The cluster's newest checkpoint that `manifest` covers.
    private(set) var checkpoint: SignedNote?
    /// Expired events of the backup that could not be compared with the node's hashes.
    private(set) var uncompared: Range<UInt64>?
    private let source: BackupSource
    private let node: BackupSource.Node
    private let disk: DirectoryDisk
    private let hash: SHA256 = .init()

    /// `segments` are those of `manifest` that were just copied to `disk`.
    init(
        _ manifest: Manifest, state: StateTableFile, copied segments: [SegmentDescriptor],
        checkpoint: SignedNote?, from source: BackupSource, _ node: BackupSource.Node,
        on disk: DirectoryDisk
    ) {
        self.state = state
        self.manifest = manifest
        self.segments = segments
        self.checkpoint = checkpoint
        self.source = source
        self.node = node
        self.disk = disk
    }

    /// Throws `BadNode` unless the archive may replace the backup's. Its files are then removed.
    ///
    /// The record of an expiry can be in the node's open segment, or newer than the checkpoint. Then
    /// the archive grows until it has the proof: once for the record, and once for its checkpoint.
    mutating func validate(replacing known: Manifest?, in name: String) throws {
        var round: Int = 0
        let unrecorded: Set<String> = filesExpiredAfterEnd()
        do {
            while true {
                let validation = try FetchValidation(
                    name, on: disk, known: known, checkpoint: checkpoint)
                uncompared = try validation.validateEvents(manifest, fetched: segments)
                guard
                    let expiry = try validation.validateRemovals(
                        manifest, state: state, fetched: segments, unrecorded: unrecorded)
                else { return }
                round += 1
                guard round <= (expiry.record == nil ? 1 : 2) else {
                    throw FetchValidation.BadNode(
                        reason: "in its \(expiry.file) events were removed without a signed record "
                            + "of their expiry")
                }
                if let record = expiry.record {
                    checkpoint = try source.checkpoint(covering: record)
                    source.anchor(checkpoint, as: .checkpoint)
                }
                try appendLaterSegments()
            }
        } catch let error as FetchValidation.BadNode {
            try disk.remove(segments.map(FetchedFiles.name(of:)))
            throw error
        }
    }

    /// The copied segments with expired events whose compaction ended after the archive's last entry.
    private func filesExpiredAfterEnd() -> Set<String> {
        let expired: [SegmentDescriptor] = segments.filter(\.hasExpiry)
        guard !expired.isEmpty else { return [] }
        let stored = StoredRetention(state, clusterID: manifest.clusterID)
        // While a baseline is under way, later segments need not have their record either.
        guard stored.hasBaseline else { return [] }
        let later: [SegmentDescriptor] = expired.filter { segment in
            let step: LogIndex = segment.compaction?.compaction ?? .zero
            return stored.compactedThrough < step && step <= manifest.compactedThrough
        }
        return Set(later.map(\.file))
    }

    /// Seals again and copies the new segments. The earlier ones stay as they were copied: a run of
    /// many steps would otherwise always be one record ahead.
    private mutating func appendLaterSegments() throws {
        try source.waitForArchive(of: node, through: try source.seal().index)
        let later: Manifest = try source.manifest(of: node, hash)
        let added: [SegmentDescriptor] = later.segments.filter { $0.lastIndex > manifest.lastIndex }
        for segment in added {
            guard segment.firstIndex == manifest.lastIndex.next,
                segment.firstSequence == manifest.nextSequence
            else { throw BackupSource.Failure.absent }
            let indexes: ClosedRange<LogIndex> = segment.firstIndex...segment.lastIndex
            manifest.append(
                segment, runs: later.termRuns.filter { indexes.contains($0.firstIndex) })
        }
        guard let last = added.last else { return }
        state = try source.state(of: last, on: node, hash)
        var copy = try SegmentCopy(from: source, node, to: disk, compresses: false)
        try copy.copy(added)
        segments += added
    }
}
