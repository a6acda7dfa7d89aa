package import Bytes
import Crypto
import JSON
import Ledger
package import Records
import Replica
import SegmentInspection
package import SegmentLog

// Invariants:
// - what is written depends on the backup, the genesis and the options alone: every member of the new
//   cluster makes the same log of them
// - entries of the parent are taken over bit by bit, but for the one that `until` cuts in two, and
//   for the checksums in a damaged segment
// - the identity is not written here: until it is there, nothing that was written counts

/// Makes the log of a new cluster out of a backup of another one, or of the directory of its last node.
///
/// Segments keep the parent's cluster id and entries, so leaves stay what they were; only the state
/// table behind the last SEAL knows the new cluster. Added are an administrative event that names the
/// parent, the `LaterRemovals`, and that SEAL.
package struct Restoration<Source: Disk, Target: Disk> {
    private let source: Source
    private let target: Target
    private let genesisEntry: Entry
    private let genesis: Genesis
    private let isNode: Bool
    private let until: Sequence?
    private let keepsTokens: Bool
    private let dropsDamaged: Bool
    private let later: LaterRemovals
    private let hash = SHA256()

    /// `genesisEntry` founds the new cluster; `until`: events from this sequence on are left out; `isNode`:
    /// the source is the directory of a node, not a backup.
    package init(
        from source: Source, isNode: Bool = false, to target: Target,
        founding genesisEntry: Entry, until: Sequence?, keepsTokens: Bool,
        dropsDamaged: Bool = false, repeating later: LaterRemovals = .init()
    ) throws(ByteDefect) {
        self.later = later
        self.dropsDamaged = dropsDamaged
        self.isNode = isNode
        self.source = source
        self.target = target
        self.genesisEntry = genesisEntry
        genesis = try Genesis(genesisEntry)
        self.until = until
        self.keepsTokens = keepsTokens
    }

    /// Writes segments, state table and manifest. `progress` is told of bytes that were read.
    package func run(progress: (Int) -> Void) throws(RestorationFailure) -> Restored {
        let log = try ClosedLog(on: source, isNode: isNode)
        let loss = log.loss.before(until)
        guard loss.isEmpty || dropsDamaged else { throw .lost(loss) }
        let parent = log.manifest
        guard parent.clusterID != genesis.clusterID else { throw .sameCluster }
        if let until, until > parent.nextSequence { throw .beyondEnd(parent.nextSequence) }
        var ledger = log.ledger
        var manifest = Manifest(clusterID: genesis.clusterID)
        var open: OpenSegment?
        var kept = KeptEvents(
            until: until ?? parent.nextSequence, retention: ledger.retention,
            lost: LostRevisions(in: log, on: source, until: until))
        for file in log.segments {
            guard let descriptor = file.descriptor, open == nil else { break }
            let bytes = try segment(file, descriptor, of: log)
            progress(bytes.count)
            try kept.add(bytes, of: file)
            if let until, descriptor.nextSequence > until {
                open = try cut(bytes, file, descriptor, at: until)
            } else {
                let isCopied: Bool = log.compressesSegments ? try copyFrames(of: descriptor) : false
                if !isCopied {
                    try write(bytes, to: descriptor.file)
                    if log.compressesSegments { try compress(descriptor) }
                }
                manifest.append(descriptor, runs: runs(of: descriptor, in: parent))
            }
        }
        var end =
            open
            ?? OpenSegment(
                header: SegmentHeader(
                    clusterID: genesis.clusterID, after: manifest.segments.last?.seal),
                before: manifest.segments.last?.seal)
        let origin = Restored.Parent(log, size: end.nextSequence, root: kept.root(), loss: loss)
        let losses = Restored.Losses(
            of: ledger, end: origin.size, keepsTokens: keepsTokens,
            compacted: kept.lost.sequences,
            expiredEvents: kept.expiredCount - min(loss.eventCount, kept.expiredCount))
        ledger.reopenErasures(of: kept.unremoved, compactedThrough: parent.compactedThrough)
        let lastKeptAt: Timestamp? = end.lastTimestamp.map { max($0, kept.lastPrunedAt ?? $0) }
        let author = OpenSegment.Author(id: genesis.administrator.id, secret: genesisEntry.bytes)
        recordFounding(on: origin, in: &end, by: author)
        later.record(in: &end, &ledger, before: origin.size, by: author)
        end.seal(term: end.term)
        guard let seal = end.last else { preconditionFailure("a segment without its SEAL") }
        ledger.found(
            genesis, on: seal, segmentCount: Int(manifest.sealCount + end.sealCount),
            keepsTokens: keepsTokens, hasStubs: kept.hasStubs, restoreEvent: origin.size)
        later.erase(in: &ledger, before: origin.size, at: seal, by: author.id)
        let state = StateTableFile(
            seal: seal.index, bytes: StateTable.encode(ledger, clusterID: genesis.clusterID))
        let descriptor = end.descriptor(state: state, hash)
        try write(end.encoded, to: descriptor.file)
        manifest.append(descriptor, runs: end.runs)
        try writing { () throws(DiskError) in
            try state.store(on: target)
            try manifest.store(on: target, hash)
        }
        return Restored(
            manifest: manifest, parent: origin, losses: losses,
            lastRecordedAt: log.endedAt, lastKeptAt: lastKeptAt.map { min($0, log.endedAt ?? $0) },
            tornWrite: log.source.tornWrite, isStateSalvaged: log.isStateSalvaged)
    }

    // MARK: - The parent

    /// The bytes of an archived segment: those that the manifest names, and they hold what it says. Whoever
    /// made a backup can make digests that fit any bytes.
    private func segment(
        _ file: SegmentFile, _ descriptor: SegmentDescriptor, of log: ClosedLog
    ) throws(RestorationFailure) -> [UInt8] {
        let parent = log.manifest
        let bytes = try log.bytes(of: file, on: source)
        var entries = SegmentEntries(
            bytes.span, file: file, expected: descriptor.header(after: file.previous))
        var last: (entry: EntryHeader, offset: Int)?
        while let step = entries.next(bytes.span) {
            switch step {
            case .damage(let range, let defect): throw .damaged(file, range.lowerBound, defect)
            case .entry(let entry, let offset):
                if let defect = entry.eventDefect(at: offset, in: bytes.span) {
                    throw .damaged(file, offset, .entry(defect))
                }
                let next: LogIndex = last?.entry.index.next ?? descriptor.firstIndex
                guard entry.asFirst(from: next).index == next, entry.index <= descriptor.lastIndex,
                    entry.term == parent.term(at: next), entry.term == parent.term(at: entry.index)
                else { throw .damaged(file, offset, .otherEntries) }
                last = (entry, offset)
            }
        }
        var hasher = ChunkHasher()
        hasher.update(bytes.span, in: 0..<bytes.count)
        guard hasher.finish().root(hash) == descriptor.digest else {
            throw .damaged(file, 0, .digest)
        }
        if let last, !descriptor.ends(with: last.entry) {
            throw .damaged(file, last.offset, .otherEntries)
        }
        return bytes
    }

    /// The entries of the segment up to the one that holds `until`, and of that one the events
    /// below it.
    private func cut(
        _ bytes: [UInt8], _ file: SegmentFile, _ descriptor: SegmentDescriptor,
        at until: Sequence
    ) throws(RestorationFailure) -> OpenSegment {
        let header = descriptor.header(after: file.previous)
        var open = OpenSegment(header: header, before: file.previous?.seal)
        var entries = SegmentEntries(bytes.span, file: file, expected: header)
        while case .entry(let entry, let offset) = entries.next(bytes.span) {
            guard entry.kind != .seal, entry.firstSequence < until || entry.recordCount == 0
            else { break }
            if entry.nextSequence <= until {
                open.append(
                    entry, Array(bytes[offset..<(offset + entry.byteCount)]))
                continue
            }
            open.append(
                try firstEvents(
                    of: entry, at: offset, in: bytes, file,
                    count: Int(until.value - entry.firstSequence.value), after: open))
            break
        }
        return open
    }

    private func firstEvents(
        of entry: EntryHeader, at offset: Int, in bytes: [UInt8], _ file: SegmentFile, count: Int,
        after open: OpenSegment
    ) throws(RestorationFailure) -> Entry {
        let start = offset + entry.bodyRange.lowerBound
        var end = start
        var taken: Int = 0
        while taken < count {
            let head: StoredHead
            do throws(EntryDefect) {
                head = try StoredHead(
                    decoding: bytes.span, at: end, end: offset + entry.bodyRange.upperBound)
            } catch { throw .damaged(file, end, .entry(error)) }
            let first: Sequence = entry.firstSequence.advanced(by: taken)
            taken += head.sequenceCount
            guard taken <= count else {
                throw .expired(first..<first.advanced(by: head.sequenceCount))
            }
            end = head.range.upperBound
        }
        return Entry(
            kind: entry.kind, term: entry.term, after: open.last ?? open.before,
            recordCount: count, timestamp: entry.timestamp, body: Array(bytes[start..<end]))
    }

    private func runs(of segment: SegmentDescriptor, in parent: Manifest) -> [Manifest.TermRun] {
        let first = Manifest.TermRun(
            firstIndex: segment.firstIndex, term: parent.term(at: segment.firstIndex))
        return [first]
            + parent.termRuns.filter {
                $0.firstIndex > segment.firstIndex && $0.firstIndex <= segment.lastIndex
            }
    }

    // MARK: - The new cluster

    /// The first event of the new cluster: which log it continues, and that its administrator's token
    /// is made.
    private func recordFounding(
        on parent: Restored.Parent, in end: inout OpenSegment, by author: OpenSegment.Author
    ) {
        let command = DirectoryCommand(
            request: genesis.clusterID, author: author.id,
            change: .createToken(genesis.administrator))
        end.append(
            .directory, action: Restored.action, subject: "\(genesis.clusterID.publicName)",
            details: parent.details(keepsTokens: keepsTokens).jsonBytes, by: author,
            notBefore: genesisEntry.header.timestamp, payload: command.append)
    }

    // MARK: - Disks

    private func write(_ bytes: [UInt8], to file: String) throws(RestorationFailure) {
        try writing { () throws(DiskError) in
            try target.create(file, byteCount: 0)
            try target.write([bytes], to: file, at: 0)
        }
    }

    /// False unless the source has this very segment compressed.
    private func copyFrames(of segment: SegmentDescriptor) throws(RestorationFailure) -> Bool {
        try writing { () throws(DiskError) in
            try SegmentCompression(of: segment, on: target).copyFrames(isNode: true) {
                try? source.storedFrame($0, of: segment.file)
            }
        }
    }

    /// At once, because the uncompressed archive may not fit the disk. Without room it is left to the node.
    private func compress(_ segment: SegmentDescriptor) throws(RestorationFailure) {
        _ = try writing { () throws(DiskError) in
            try SegmentCompression(of: segment, on: target).run(isNode: true)
        }
    }

    private func writing<Value>(
        _ work: () throws(DiskError) -> Value
    ) throws(RestorationFailure) -> Value {
        do { return try work() } catch { throw .target(error) }
    }
}
