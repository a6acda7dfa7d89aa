import Bytes
import Crypto
import Maintenance
import Records
import SegmentInspection
import SegmentLog

// Invariants:
// - `manifest` covers every entry that is known to have been durable, in sealed segments
// - intact entries keep their index, sequence and time; lost ones become pruned entries
// - nothing is written: the open segment and repaired segments are kept in memory

/// The segments of a backup and its pieces, or of a node, with the tail closed and damage cut out.
struct SourceSegments {
    private enum Contents {
        case stored(SegmentFile)
        /// Compared with its digest only when it is read, and never repaired.
        case deferred(SegmentFile)
        case made([UInt8])
        case pieces(PieceChain.Segment)
        /// Fails only a restore that needs this segment.
        case unusable(RestorationFailure)
    }

    /// The last entry that may have been acknowledged, according to the files.
    private enum DurableIndex {
        /// Damage after this entry is a torn write.
        case exactly(LogIndex)
        /// A torn write after this entry cannot be told from damage.
        case atLeast(LogIndex)
        /// Whole segments may be missing at the end, as in a backup that was copied in part.
        case unknown

        var exact: LogIndex? { if case .exactly(let index) = self { index } else { nil } }
    }

    /// Segments that the source's manifest did not list have zeros as the digest of their state table.
    private(set) var manifest: Manifest
    private(set) var gaps: [LogLoss.Gap] = []
    /// Where the log ends with a write that was never acknowledged.
    private(set) var tornWrite: String?
    /// The unknown end of the log, if one of a backup's pieces is missing or damaged.
    private(set) var lostPieces: LogLoss.Gap?
    /// Each segment's contents, by its first index.
    private var contents: [LogIndex: Contents] = [:]

    var files: [SegmentFile] { SegmentFiles.archive(manifest, among: []) }

    var firstFailure: RestorationFailure? {
        for segment in manifest.segments {
            if case .unusable(let failure) = contents[segment.firstIndex] { return failure }
        }
        return nil
    }

    /// `deferred` names archived segments that are not read in advance.
    init(on disk: some Disk, isNode: Bool, deferring deferred: Set<String>)
        throws(RestorationFailure)
    {
        let found: SegmentFiles
        do { found = try SegmentFiles(disk: disk) } catch { throw .source(error) }
        guard let cluster = found.manifest?.clusterID ?? Self.clusterID(of: found, on: disk) else {
            throw .noBackup
        }
        manifest = found.manifest ?? Manifest(clusterID: cluster)
        for file in found.segments {
            if file.isArchived, deferred.contains(file.name) {
                contents[file.firstIndex] = .deferred(file)
                continue
            }
            do { try addListed(file, from: disk) } catch {
                contents[file.firstIndex] = .unusable(error)
            }
        }
        if isNode && !manifest.voidsTail || found.manifest == nil {
            let durable = Self.durableIndex(on: disk, isNode: isNode)
            while try addUnlisted(of: found, durable: durable, from: disk) {}
        }
        guard !manifest.segments.isEmpty else { throw .noBackup }
        if !isNode { try addPieces(from: disk) }
    }

    /// The contents of one of `files`.
    func bytes(of file: SegmentFile, on disk: some Disk) throws(RestorationFailure) -> [UInt8] {
        switch contents[file.firstIndex] ?? .stored(file) {
        case .made(let bytes): return bytes
        case .pieces(let segment):
            do { return try segment.bytes(on: disk) } catch { throw .source(error) }
        case .unusable(let failure): throw failure
        case .deferred(let stored):
            let bytes = Array(try Self.read(stored, disk).prefix(stored.descriptor?.byteCount ?? 0))
            guard Self.digest(of: bytes) == stored.descriptor?.digest else {
                throw .damaged(stored, 0, .digest)
            }
            return bytes
        case .stored(let stored):
            return Array(try Self.read(stored, disk).prefix(file.descriptor?.byteCount ?? .max))
        }
    }

    mutating func setStateTable(_ digest: Digest, of file: SegmentFile) {
        guard let old = file.descriptor else { return }
        let new = SegmentDescriptor(
            header: old.header(after: file.previous), seal: old.seal, byteCount: old.byteCount,
            digest: old.digest, stateTable: digest)
        manifest.replace(with: [new], through: .zero)
    }

    // MARK: - The archive

    private mutating func addListed(
        _ file: SegmentFile, from disk: some Disk
    ) throws(RestorationFailure) {
        guard let segment = file.descriptor else { return }
        let stored = try Self.read(file, disk, of: segment.clusterID)
        let header = segment.header(after: file.previous).encoded
        var bytes = Array(stored.prefix(segment.byteCount))
        if !bytes.starts(with: header) { bytes = header + bytes.dropFirst(header.count) }
        if Self.digest(of: bytes) == segment.digest {
            contents[file.firstIndex] = stored.starts(with: header) ? .stored(file) : .made(bytes)
            return
        }
        var entries = SegmentEntries(bytes.span, file: file)
        while let step = entries.next(bytes.span) {
            guard case .damage = step else { continue }
            return try repair(CompactionInput(segment, after: file.previous), bytes, on: disk)
        }
        // Valid checksums with another digest are an edit, and no damage.
        throw .damaged(file, 0, .digest)
    }

    private mutating func repair(
        _ input: CompactionInput, _ bytes: [UInt8], on disk: some Disk
    ) throws(RestorationFailure) {
        do throws(ReadFailure) {
            let made = try SegmentRepair(on: disk).run(input, bytes: bytes, of: manifest)
            manifest.replace(with: [made.segment], through: .zero)
            contents[made.segment.firstIndex] = .made(made.bytes)
            gaps += made.gaps
        } catch {
            switch error {
            case .disk(let cause): throw .source(cause)
            case .corrupt(let file, let offset, let defect):
                throw .damaged(file: file, offset: offset, reason: defect.text)
            }
        }
    }

    // MARK: - Segments that no manifest lists

    /// Adds the segment that follows `manifest`; false if the log ends with it or before it.
    private mutating func addUnlisted(
        of found: SegmentFiles, durable: DurableIndex, from disk: some Disk
    ) throws(RestorationFailure) -> Bool {
        let before = manifest.segments.last
        let file = found.segment(manifest.lastIndex.next)
        let cluster = found.manifest?.clusterID
        var stored: [UInt8] = []
        if let file { stored = try Self.read(file, disk, of: cluster) }
        var segment = UnlistedSegment(
            file, bytes: stored, header: header(of: file, stored), before: before?.seal,
            durable: file?.isLast == true ? durable.exact : nil)
        var known = segment.storedSeal
        for later in found.segments where known == nil && later.firstIndex > segment.nextIndex {
            known = segment.close(before: later, try Self.read(later, disk, of: cluster))
        }
        guard let seal = known ?? closeLast(&segment, durable: durable, on: disk) else {
            return false
        }
        let descriptor = SegmentDescriptor(
            header: segment.header, seal: seal, byteCount: segment.bytes.count,
            digest: Self.digest(of: segment.bytes), stateTable: .zero)
        manifest.append(descriptor, runs: segment.runs)
        if !segment.isContiguous {
            try repair(CompactionInput(descriptor, after: before), segment.bytes, on: disk)
        } else if let file, stored == segment.bytes {
            contents[descriptor.firstIndex] = .stored(file)
        } else {
            contents[descriptor.firstIndex] = .made(segment.bytes)
        }
        if known == nil, gaps.last?.lastIndex.next == seal.index {
            gaps[gaps.count - 1].isOpenEnded = true
        }
        return known != nil
    }

    /// The header that the next segment must have. After a restore, segments are of several clusters.
    private func header(of file: SegmentFile?, _ stored: [UInt8]) -> SegmentHeader {
        let found = try? SegmentHeader(verifying: stored.span)
        var compaction: CompactedHeader?
        if let file, (1..<UInt32.max).contains(file.generation) {
            compaction =
                found?.compaction
                ?? CompactedHeader(
                    generation: file.generation, cut: .zero, compaction: .zero, sealChecksum: 0,
                    sealCount: 1)
        }
        return SegmentHeader(
            clusterID: found?.clusterID ?? manifest.clusterID, after: manifest.segments.last?.seal,
            compaction: compaction)
    }

    /// Seals the end of the log; nil if no entry was durable in this segment.
    private mutating func closeLast(
        _ segment: inout UnlistedSegment, durable: DurableIndex, on disk: some Disk
    ) -> EntryHeader? {
        let sequence = SegmentRepair(on: disk).endOfLeaves(from: segment.nextSequence)
        let wentOn = segment.hasRemains || sequence > segment.nextSequence
        let end =
            switch durable {
            case .exactly(let index): index
            case .atLeast(let index): max(index, wentOn ? segment.nextIndex : .zero)
            case .unknown: segment.nextIndex
            }
        if end >= segment.nextIndex {
            return segment.close(at: end.next, before: sequence)
        }
        if segment.hasRemains {
            let name = FileName.segment(segment.header.firstIndex)
            tornWrite = "\(name) ends with an incomplete write at offset \(segment.bytes.count)"
        }
        return segment.last == nil ? nil : segment.close()
    }

    // MARK: - The pieces of a backup

    private mutating func addPieces(from disk: some Disk) throws(RestorationFailure) {
        let chain: PieceChain
        do { chain = try PieceChain(on: disk) } catch { throw .source(error) }
        for source in chain.segments {
            let bytes: [UInt8]
            do { bytes = try source.bytes(on: disk) } catch { throw .source(error) }
            var segment = UnlistedSegment(
                source.file, bytes: bytes, header: source.header,
                before: manifest.segments.last?.seal, durable: nil)
            guard segment.isContiguous, !segment.hasRemains else {
                throw .damaged(source.file, 0, .otherEntries)
            }
            let stored = segment.storedSeal
            let seal = stored ?? segment.close()
            let descriptor = SegmentDescriptor(
                header: segment.header, seal: seal, byteCount: segment.bytes.count,
                digest: Self.digest(of: segment.bytes), stateTable: .zero)
            manifest.append(descriptor, runs: segment.runs)
            contents[descriptor.firstIndex] = stored == nil ? .made(segment.bytes) : .pieces(source)
        }
        guard let defect = chain.defect else { return }
        guard defect.cause != .newer else { throw .newer(file: defect.file) }
        let end = manifest.nextSequence
        lostPieces = LogLoss.Gap(
            file: defect.file, sequences: end..<end, eventCount: 0,
            lastIndex: manifest.lastIndex.next, firstLostHash: nil, isOpenEnded: true)
    }

    // MARK: - Reading

    private static func durableIndex(on disk: some Disk, isNode: Bool) -> DurableIndex {
        let names = (try? disk.list()) ?? []
        guard isNode else {
            let seals = names.compactMap(FileName.state(named:)).filter {
                $0.value < LogIndex.limit
            }
            return seals.max().map { .exactly($0) } ?? .unknown
        }
        guard let name = NodeFiles.persistName(among: names), let bytes = try? disk.smallFile(name),
            let end = NodeFiles.persist(bytes).1, end.position.index.value < LogIndex.limit
        else { return .atLeast(.zero) }
        let index = end.position.index
        guard end.isOpen else { return .exactly(index) }
        guard let recovered = try? LogDirectory.inspect(disk: disk) else { return .atLeast(index) }
        let last = recovered.faulty?.lastPosition.index ?? index
        return last.value < LogIndex.limit ? .exactly(max(index, last)) : .atLeast(index)
    }

    private static func clusterID(of found: SegmentFiles, on disk: some Disk) -> Identifier? {
        for file in found.segments.reversed() {
            guard let bytes = try? disk.read(file.name, at: 0, count: file.headerByteCount),
                let header = try? SegmentHeader(verifying: bytes.span)
            else { continue }
            return header.clusterID
        }
        return (try? disk.smallFile(FileName.identity)).flatMap(NodeFiles.identity)?.clusterID
    }

    /// Empty if the file is missing, or if another segment has taken its name.
    private static func read(
        _ file: SegmentFile, _ disk: some Disk, of cluster: Identifier? = nil
    ) throws(RestorationFailure) -> [UInt8] {
        let bytes: [UInt8]
        do { bytes = try SegmentBytes.contents(of: file, on: disk) ?? [] } catch {
            throw .source(error)
        }
        guard let header = try? SegmentHeader(verifying: bytes.span) else { return bytes }
        let isOwn = header.clusterID == cluster ?? header.clusterID
        return isOwn && header.firstIndex == file.firstIndex ? bytes : []
    }

    static func digest(of bytes: [UInt8]) -> Digest {
        var hasher = ChunkHasher()
        hasher.update(bytes.span, in: 0..<bytes.count)
        return hasher.finish().root(SHA256())
    }
}
