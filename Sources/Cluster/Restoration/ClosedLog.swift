import Bytes
import Crypto
import Ledger
import Records
import Replica
import RevisionTables
import SegmentInspection
import SegmentLog

// Invariants:
// - `manifest` names all segments, and the state behind the last one is that of `ledger`
// - segments of the tail are closed in memory; nothing is written

/// The log to be restored: sealed segments and the state behind them. A backup is one as it stands. Of a
/// node's directory the tail is closed first: all of its entries count, for nobody is left who could
/// say otherwise.
struct ClosedLog {
    private(set) var manifest: Manifest
    private(set) var ledger: Ledger
    /// Of the state behind the last segment.
    private(set) var stateDigest: Digest
    /// The segments of the tail: their bytes, by name.
    private var tail: [String: [UInt8]] = [:]
    /// Where damage ended the tail.
    private(set) var cut: String?
    /// The last entry that was read from a node's segments.
    private var lastTaken: LogIndex = .zero
    private let revisions = RecordedRevisions()
    private let hash: SHA256

    var segments: [SegmentFile] { SegmentFiles.archive(manifest, among: []) }

    /// The bytes of a segment that is no file yet.
    func closedBytes(of file: String) -> [UInt8]? { tail[file] }

    // MARK: - A backup

    init(backup disk: some Disk, _ hash: SHA256) throws(RestorationFailure) {
        let manifest = try Self.manifest(on: disk, hash)
        guard let manifest, let last = manifest.segments.last else { throw .noBackup }
        guard let ledger = try Self.ledger(at: last, of: manifest, disk, nil, hash) else {
            throw .noState(file: FileName.state(last.lastIndex))
        }
        (self.manifest, self.ledger, self.hash) = (manifest, ledger, hash)
        stateDigest = last.stateTable
    }

    private static func manifest(
        on disk: some Disk, _ hash: SHA256
    ) throws(RestorationFailure) -> Manifest? {
        do { return try Manifest.load(from: disk, hash) } catch { throw .source(error) }
    }

    /// The state at the segment's SEAL; nil when its table is missing or damaged.
    private static func ledger(
        at segment: SegmentDescriptor, of manifest: Manifest, _ disk: some Disk,
        _ index: (any ArchiveIndex)?, _ hash: SHA256
    ) throws(RestorationFailure) -> Ledger? {
        let stored: StateTableFile?
        do { stored = try StateTableFile.load(segment, from: disk, hash) } catch {
            throw .source(error)
        }
        do throws(ReplicaFailure) {
            return try stored.map { state throws(ReplicaFailure) in
                try StateTable.decode(state, clusterID: manifest.clusterID, index: index)
            }
        } catch .newer {
            throw .newer(file: FileName.state(segment.lastIndex))
        } catch { return nil }
    }

    // MARK: - A node's directory

    init(node disk: some Disk, _ hash: SHA256) throws(RestorationFailure) {
        let files: SegmentFiles
        do { files = try SegmentFiles(disk: disk) } catch { throw .source(error) }
        manifest = try Self.manifest(of: files, on: disk)
        self.hash = hash
        var known: Ledger?
        var applied = manifest.segments.count
        while applied > 0, known == nil {
            known = try Self.ledger(
                at: manifest.segments[applied - 1], of: manifest, disk, revisions, hash)
            if known == nil { applied -= 1 }
        }
        if known == nil, let last = manifest.segments.last {
            throw .noState(file: FileName.state(last.lastIndex))
        }
        ledger = known ?? Ledger(seed: revisions.seed, archive: nil)
        ledger.startedAfterExpiry = manifest.segments.contains(where: \.hasExpiry)
        stateDigest = manifest.segments.last?.stateTable ?? .zero
        try revisions.findErased(
            by: files.segments.dropFirst(applied), in: files.segments.prefix(applied), on: disk)
        for file in files.segments.dropFirst(applied) where cut == nil {
            try take(file, from: disk)
        }
        guard !manifest.segments.isEmpty else { throw .noBackup }
        let last = max(lastTaken, files.manifest?.lastIndex ?? .zero)
        if cut == nil, files.manifest?.voidsTail != true,
            let persist = try? disk.smallFile(FileName.persist),
            let durable = NodeFiles.persist(persist).1?.position.index, durable > last
        {
            cut =
                "The node had stored entries up to \(durable), but its files end with entry \(last)"
        }
    }

    /// A log without an archive has none yet. Its first segment names the cluster, also if
    /// `identity` is lost.
    private static func manifest(
        of files: SegmentFiles, on disk: some Disk
    ) throws(RestorationFailure) -> Manifest {
        if let manifest = files.manifest { return manifest }
        guard let first = files.segments.first else { throw .noBackup }
        let bytes: [UInt8]
        do { bytes = try disk.read(first.name, at: 0, count: first.headerByteCount) } catch {
            throw .source(error)
        }
        guard let header = try? SegmentHeader(verifying: bytes.span) else { throw .noBackup }
        return Manifest(clusterID: header.clusterID)
    }

    /// Applies the entries of the segment, and closes it when it is of the tail.
    private mutating func take(
        _ file: SegmentFile, from disk: some Disk
    ) throws(RestorationFailure) {
        let bytes: [UInt8]
        do { bytes = try SegmentBytes.read(file, from: disk) } catch { throw .source(error) }
        let before = file.isArchived ? file.previous : manifest.segments.last
        let header =
            file.descriptor?.header(after: before)
            ?? SegmentHeader(clusterID: manifest.clusterID, after: before?.seal)
        var open = OpenSegment(header: header, before: before?.seal)
        var entries = SegmentEntries(bytes.span, file: file, expected: header)
        while let step = entries.next(bytes.span) {
            guard case .entry(let entry, let offset) = step,
                let whole = try? Entry(
                    verifying: Array(bytes[offset..<(offset + entry.byteCount)])),
                apply(whole)
            else {
                if file.isArchived { throw .damaged(file, entries.end, .otherEntries) }
                cut = "\(file.name) is damaged at offset \(entries.end)"
                break
            }
            open.append(whole)
            lastTaken = entry.index
        }
        if let unfinished = entries.unfinished {
            cut =
                "\(file.name) ends with an incomplete write at offset \(unfinished.lowerBound)"
        }
        guard !file.isArchived, let last = open.last else { return }
        if last.kind != .seal {
            guard apply(open.seal(term: last.term)) else {
                preconditionFailure("a SEAL behind \(last.position) does not apply")
            }
        }
        close(open, file)
    }

    private mutating func apply(_ entry: Entry) -> Bool {
        revisions.note(entry, ledger.index)
        do { try ledger.apply(entry) } catch { return false }
        return true
    }

    /// What the maintainer does with a sealed segment, in memory.
    private mutating func close(_ open: OpenSegment, _ file: SegmentFile) {
        guard let seal = open.last else { return }
        let state = StateTableFile(
            seal: seal.index, bytes: StateTable.encode(ledger, clusterID: manifest.clusterID))
        let descriptor = open.descriptor(state: state, hash)
        ledger.wroteStateTable(descriptor.stateTable)
        stateDigest = descriptor.stateTable
        manifest.append(descriptor, runs: open.runs)
        tail[descriptor.file] = open.encoded
    }
}
