import BugZoo
import Bytes
package import Crypto
package import Records

/// The archive: which segments are sealed, committed and immutable, and by which digests.
///
/// Two copies on disk; of two good ones the one with the higher version is true.
package struct Manifest: Equatable, Sendable {
    // Invariants: segments follow each other without gaps from entry 1 on; terms rise.

    /// The first entry of a term, where terms change.
    package struct TermRun: Equatable, Sendable {
        package let firstIndex: LogIndex
        package let term: Term

        package init(firstIndex: LogIndex, term: Term) {
            self.firstIndex = firstIndex
            self.term = term
        }
    }

    package static let copies = 2
    /// "DAYBKMAN"
    private static let magic: UInt64 = 0x4e41_4d4b_4259_4144
    private static let format: UInt32 = 1
    /// Once an expiry has changed a segment: descriptors end with their number of SEALs.
    private static let expiredFormat: UInt32 = 2

    package let clusterID: Identifier
    /// How often the manifest was written.
    package private(set) var version: UInt64 = 0
    package private(set) var segments: [SegmentDescriptor] = []
    /// Of all entries of the segments.
    package private(set) var termRuns: [TermRun] = []
    /// The entry through which compaction commands have taken effect in `segments`.
    package private(set) var compactedThrough = LogIndex.zero

    /// It was taken over from a peer, and that is not finished: segments behind it, and persist
    /// records, are of the log that it replaced.
    package private(set) var voidsTail = false

    package init(clusterID: Identifier) { self.clusterID = clusterID }

    package var lastIndex: LogIndex { segments.last?.lastIndex ?? .zero }
    package var nextSequence: Sequence { segments.last?.nextSequence ?? .zero }
    /// Bytes of all segments.
    package var byteCount: Int { segments.reduce(0) { $0 + $1.byteCount } }

    /// Adds the segment that follows; `runs` are the changes of term within it, of which a first
    /// one that only goes on with the term before is left out.
    package mutating func append(_ segment: SegmentDescriptor, runs: [TermRun]) {
        precondition(
            segment.firstIndex == lastIndex.next && segment.firstSequence == nextSequence,
            "segment \(segment.firstIndex) does not follow \(lastIndex)")
        segments.append(segment)
        for run in runs where run.term != termRuns.last?.term { termRuns.append(run) }
        version += 1
    }

    /// Puts compacted segments in the place of those with the same entries. `outputs` are in log
    /// order; one that was merged from several inputs may stand there once for each.
    package mutating func replace(with outputs: [SegmentDescriptor], through index: LogIndex) {
        precondition(canReplace(with: outputs), "no segments for \(outputs.map(\.file)) to replace")
        for stretch in Self.stretches(of: outputs) {
            segments.replaceSubrange(places(overlapping: stretch.indexes), with: stretch.segments)
        }
        compactedThrough = max(compactedThrough, index)
        version += 1
    }

    /// Whether `outputs` have exactly the entries of some whole segments.
    package func canReplace(with outputs: [SegmentDescriptor]) -> Bool {
        Self.stretches(of: outputs).allSatisfy { stretch in
            let own: ArraySlice<SegmentDescriptor> = segments[places(overlapping: stretch.indexes)]
            return own.first?.firstIndex == stretch.indexes.lowerBound
                && own.last?.lastIndex == stretch.indexes.upperBound
        }
    }

    private typealias Stretch = (indexes: ClosedRange<LogIndex>, segments: [SegmentDescriptor])

    /// Neighbouring segments together, each once.
    private static func stretches(of outputs: [SegmentDescriptor]) -> [Stretch] {
        var stretches: [Stretch] = []
        for output in outputs where output != stretches.last?.segments.last {
            if let known = stretches.last?.indexes, known.upperBound.next == output.firstIndex {
                stretches[stretches.count - 1].indexes = known.lowerBound...output.lastIndex
                stretches[stretches.count - 1].segments.append(output)
            } else {
                stretches.append((output.firstIndex...output.lastIndex, [output]))
            }
        }
        return stretches
    }

    /// Makes this, which a peer sent, the manifest after `own`.
    package mutating func beginTakeover(from own: Manifest) {
        version = max(version, own.version) + 1
        voidsTail = !PlantedBug.takeoverKeepsTail.isPlanted
    }

    mutating func endTakeover() {
        version += 1
        voidsTail = false
    }

    /// The first segment that was compacted or that another cluster wrote. A replay of such a log
    /// does not give this cluster's state, so a start needs a state table.
    package var firstSegmentNeedingState: SegmentDescriptor? {
        segments.first { $0.generation > 0 || $0.clusterID != clusterID }
    }

    /// Of the last SEAL.
    package var lastPosition: LogPosition { segments.last?.seal.position ?? .zero }

    /// The end of the archive in the words of a persist record.
    func end(isTruncation: Bool) -> DurableEnd {
        guard let last = segments.last else { return .none }
        return DurableEnd(
            position: last.seal.position, checksum: last.seal.checksum, segment: last.firstIndex,
            offset: last.byteCount, isTruncation: isTruncation)
    }

    /// The place in `segments` of the one that holds the entry.
    package func place(holding index: LogIndex) -> Int? {
        guard index > .zero, index <= lastIndex else { return nil }
        return segments.firstPosition { $0.firstIndex > index } - 1
    }

    /// The places in `segments` of those that hold one of these entries.
    package func places(overlapping indexes: ClosedRange<LogIndex>) -> Range<Int> {
        let start: Int = segments.firstPosition { $0.lastIndex >= indexes.lowerBound }
        return start..<segments.firstPosition { $0.firstIndex > indexes.upperBound }
    }

    /// How many segments were sealed. The log's state counts these, also after they were merged.
    package var sealCount: UInt64 { segments.reduce(0) { $0 + $1.sealCount } }

    /// How many of `segments` consist only of the first `sealCount` that were sealed.
    package func segmentCount(sealCount: UInt64) -> Int {
        var sealed: UInt64 = 0
        for (place, segment) in segments.enumerated() {
            sealed += segment.sealCount
            if sealed > sealCount { return place }
        }
        return segments.count
    }

    /// Whether the segment is in this archive too, with the same bytes.
    package func names(_ segment: SegmentDescriptor) -> Bool {
        guard let place = place(holding: segment.firstIndex) else { return false }
        return segments[place].firstIndex == segment.firstIndex
            && segments[place].digest == segment.digest
    }

    /// The place in `segments` of the one that holds the event.
    package func place(holding sequence: Sequence) -> Int? {
        guard sequence < nextSequence else { return nil }
        return segments.firstPosition { $0.nextSequence > sequence }
    }

    /// The place of the first segment that has anything recorded at `time` or later; nil when none has.
    package func place(since time: Timestamp) -> Int? {
        let place = segments.firstPosition { $0.seal.timestamp >= time }
        return place < segments.count ? place : nil
    }

    // MARK: - Bytes

    /// Reads and verifies a copy with the changes appended to it; nil when it is not whole.
    package init?(_ bytes: Span<UInt8>, _ hash: SHA256) {
        guard bytes.count >= 56 + Digest.byteCount,
            bytes.littleEndian(UInt64.self, at: 0) == Self.magic,
            case let format = bytes.littleEndian(UInt32.self, at: 8),
            format == Self.format || format == Self.expiredFormat
        else { return nil }
        self.init(clusterID: Identifier(bytes, at: 16))
        voidsTail = bytes.littleEndian(UInt32.self, at: 12) & 1 == 1
        var cursor = ByteCursor(32..<bytes.count)
        var hashed: Int = 0
        do {
            repeat {
                let change = try ManifestChange(
                    &cursor, bytes, isFirst: hashed == 0,
                    countsSeals: hashed > 0 || format == Self.expiredFormat)
                hash.begin()
                hash.update(bytes, in: hashed..<cursor.offset)
                hashed = cursor.offset
                guard try Digest(&cursor, bytes) == hash.finishDigest(),
                    change.replaced.upperBound <= segments.count
                else { return nil }
                (version, compactedThrough) = (change.version, change.compactedThrough)
                segments.replaceSubrange(change.replaced, with: change.segments)
                termRuns += change.termRuns
            } while cursor.remaining > 0
        } catch { return nil }
        guard isWellFormed else { return nil }
    }

    /// Whether the invariants hold.
    private var isWellFormed: Bool {
        var next: (index: LogIndex, sequence: Sequence) = (LogIndex(1), .zero)
        for segment in segments {
            guard (segment.firstIndex, segment.firstSequence) == next else { return false }
            next = (segment.lastIndex.next, segment.nextSequence)
        }
        let lastTerm: Term = segments.last?.seal.term ?? .zero
        return termRuns.first?.firstIndex == segments.first?.firstIndex
            && zip(termRuns, termRuns.dropFirst()).allSatisfy { before, run in
                run.firstIndex > before.firstIndex && run.firstIndex <= lastIndex
                    && run.term > before.term && run.term <= lastTerm
            }
    }

    package func encoded(_ hash: SHA256) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(128 + 192 * segments.count + 16 * termRuns.count)
        bytes.append(littleEndian: Self.magic)
        let hasExpiry: Bool = segments.contains(where: \.hasExpiry)
        bytes.append(littleEndian: hasExpiry ? Self.expiredFormat : Self.format)
        bytes.append(littleEndian: UInt32(voidsTail ? 1 : 0))
        clusterID.append(to: &bytes)
        ManifestChange(from: Manifest(clusterID: clusterID), to: self)
            .append(isFirst: true, countsSeals: hasExpiry, to: &bytes)
        hash.begin()
        hash.update(bytes)
        hash.finishDigest().append(to: &bytes)
        return bytes
    }
}

// MARK: - On the disk

extension Manifest {
    /// Writes both copies, one after the other: one is whole at any moment. Durable on return.
    package func store(on disk: some Disk, _ hash: SHA256) throws(DiskError) {
        let bytes = encoded(hash)
        if PlantedBug.manifestInPlace.isPlanted { return try overwrite(with: bytes, on: disk) }
        for copy in 0..<Self.copies {
            try disk.replace(FileName.manifest(copy), with: bytes)
        }
    }

    /// The one copy of `PlantedBug.manifestInPlace`.
    private func overwrite(with bytes: [UInt8], on disk: some Disk) throws(DiskError) {
        let name = FileName.manifest(0)
        if try disk.byteCount(of: name) == nil { try disk.create(name, byteCount: 0) }
        try disk.write([bytes], to: name, at: 0)
        try disk.resize(name, byteCount: bytes.count)
    }

    /// The newest whole copy; nil when neither is there or neither is whole.
    package static func load(
        from disk: some Disk, _ hash: SHA256
    ) throws(DiskError) -> Manifest? {
        var newest: Manifest?
        for copy in 0..<copies {
            guard let bytes = try disk.manifestFile(FileName.manifest(copy)),
                let manifest = Manifest(bytes.span, hash)
            else { continue }
            if let known = newest, known.version >= manifest.version { continue }
            newest = manifest
        }
        return newest
    }
}

extension Disk {
    /// All bytes of a file; nil when there is none.
    package func contents(of name: String) throws(DiskError) -> [UInt8]? {
        guard let byteCount = try byteCount(of: name) else { return nil }
        return try read(name, at: 0, count: byteCount)
    }

    /// Gives the file these contents, or leaves it as it was: written beside it, then renamed.
    /// Durable on return. What a crash left of an earlier attempt is replaced.
    package func replace(_ name: String, with bytes: [UInt8]) throws(DiskError) {
        let new = name + FileName.newSuffix
        if try byteCount(of: new) != nil { try remove(new) }
        try create(new, byteCount: 0)
        try write([bytes], to: new, at: 0)
        try rename(new, to: name)
    }
}
