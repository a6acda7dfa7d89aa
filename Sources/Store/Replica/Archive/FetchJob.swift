import Bytes
import Compression
import Crypto
package import PeerWire
package import Reading
package import Records
package import SegmentLog

/// Answering what a peer or a gateway asks of this node's files: a value that a reader thread runs.
package struct FetchJob: Sendable {
    /// A problem found while serving the fetch, for `Replica.noteFetch`.
    package enum Finding: Equatable, Sendable {
        /// A piece of the segment is not what the manifest says.
        case damaged(SegmentName)
        /// The state table of this SEAL is.
        case damagedState(LogIndex)
        /// The files of the tree are not what the log says.
        case damagedTree
        /// These events, or their hashes, do not lead to the tree's root.
        case unproven(Range<UInt64>)
    }

    /// The manifest is another one with every segment: its parts are as many times as long, so that most
    /// manifests are one.
    static let manifestFactor = 16

    /// Longer state tables are not looked at before they are given: whoever asks does not wait so long.
    static let verifiedBytes = 64 * 1_024 * 1_024

    package let destination: Destination
    private let fetch: Fetch
    private let manifest: Manifest
    /// Where the entry is that was asked for, while that is held.
    private let place: Place?
    private let standing: LogStanding
    private let partBytes: Int
    private let log: PublishedLog?
    /// The plan for `FetchItem.entries`.
    var entries: EntryRead?

    /// `partBytes`: of a state table. `log`: what is told of the tree over all events.
    /// `manifest`: to be given instead of the catalogue's.
    package init(
        destination: Destination, fetch: Fetch, catalogue: Catalogue, standing: LogStanding,
        partBytes: Int = ReplicaSettings().filePartBytes, log: PublishedLog? = nil,
        manifest: Manifest? = nil
    ) {
        self.destination = destination
        self.fetch = fetch
        self.manifest = manifest ?? catalogue.archive
        place =
            switch fetch.item {
            case .entry(let index, _), .entryAt(let index): catalogue.place(of: index)
            case .manifest, .stateTable, .chunkDigests, .chunk, .frame, .manifestPart,
                .stateTablePart,
                .tree, .entries:
                nil
            }
        self.standing = standing
        self.partBytes = partBytes
        self.log = log
    }

    /// Reads what was asked for and appends the answer's frame to `output`.
    @discardableResult
    package func run(_ source: any EntrySource, into output: inout [UInt8]) -> Finding? {
        var answer = answer(source)
        if answer.bytes.count > Fetched.longestBytes {
            answer = Fetched(id: fetch.id, outcome: .absent)
        }
        Frame.append(.fetched, to: &output) { answer.append(to: &$0) }
        guard answer.outcome == .damaged, !answer.isExpired else { return nil }
        return switch fetch.item {
        case .chunkDigests(let name), .chunk(let name, _), .frame(let name, _): .damaged(name)
        case .stateTable(let seal), .stateTablePart(let seal, _): .damagedState(seal)
        case .tree(let item): item.leaves.isEmpty ? .damagedTree : .unproven(item.leaves)
        case .manifest, .entry, .entryAt, .manifestPart, .entries: nil
        }
    }

    private func answer(_ source: any EntrySource) -> Fetched {
        if case .tree(let item) = fetch.item, let log { return log.reply(fetch.id, item, source) }
        do {
            let bytes = try read(source)
            if fetch.item.isEntry {
                return Fetched(id: fetch.id, standing: standing, entry: bytes)
            }
            return Fetched(
                id: fetch.id, outcome: bytes == nil ? .absent : .found, bytes: bytes ?? [])
        } catch {
            return Fetched(id: fetch.id, outcome: .damaged)
        }
    }

    /// nil when this node does not have it.
    private func read(_ source: any EntrySource) throws -> [UInt8]? {
        switch fetch.item {
        case .manifest: return manifest.encoded(SHA256())
        case .stateTable(let seal):
            let bytes = try source.contents(of: FileName.state(seal), range: nil)
            if let bytes { try verify(bytes, isStateAt: seal) }
            return bytes
        case .chunkDigests(let name):
            guard let place = place(of: name) else { return nil }
            var bytes: [UInt8] = []
            try source.digests(of: place, in: manifest).append(to: &bytes)
            return bytes
        case .chunk(let name, let number), .frame(let name, let number):
            guard let place = place(of: name) else { return nil }
            let segment = manifest.segments[place]
            guard Int(number) < ChunkDigests.chunkCount(of: segment.byteCount) else { return nil }
            // If the chunk is damaged, the requester tries another peer and this node repairs its
            // copy.
            let range = ChunkDigests.range(of: Int(number), byteCount: segment.byteCount)
            let digest = try source.digests(of: place, in: manifest).chunks[Int(number)]
            guard let bytes = try source.contents(of: segment.file, range: range),
                bytes.count == range.count,
                ChunkDigests.digest(bytes.span, in: 0..<bytes.count, SHA256()) == digest
            else { throw ReplicaFailure.storage("chunk \(number) of \(segment.file) is damaged") }
            guard case .frame = fetch.item else { return bytes }
            let frame: [UInt8] =
                try source.storedFrame(Int(number), of: segment.file) ?? Zstandard().compress(bytes)
            return frame.count == bytes.count ? bytes : frame
        case .entry(let index, let checksum):
            guard let place = try place(of: index, source), place.header.checksum == checksum
            else { return nil }
            return try source.entry(at: place).bytes
        case .entryAt(let index):
            guard let place = try place(of: index, source) else { return nil }
            return try source.entry(at: place).bytes
        case .manifestPart(let offset):
            let bytes = manifest.encoded(SHA256())
            let range = part(from: offset, of: bytes.count, upTo: Self.manifestFactor * partBytes)
            return encoded(
                FilePart(
                    digest: Digest(bytes.span, at: bytes.count - Digest.byteCount),
                    byteCount: UInt64(bytes.count), bytes: Array(bytes[range])))
        case .stateTablePart(let seal, let offset):
            let file = FileName.state(seal)
            guard let segment = manifest.place(holding: seal).map({ manifest.segments[$0] }),
                segment.lastIndex == seal, let byteCount = try source.byteCount(of: file),
                case let range = part(from: offset, of: byteCount, upTo: partBytes),
                let bytes = try source.contents(of: file, range: range)
            else { return nil }
            // Once for each asker: behind the last part it would throw all of them away.
            if offset == 0, byteCount <= Self.verifiedBytes,
                let whole = try source.contents(of: file, range: nil)
            {
                try verify(whole, isStateAt: seal)
            }
            return encoded(
                FilePart(
                    digest: segment.stateTable, byteCount: UInt64(byteCount), bytes: bytes))
        case .entries: return try entries?.run(source, manifest)
        case .tree: return nil
        }
    }

    private func verify(
        _ bytes: [UInt8], isStateAt seal: LogIndex
    ) throws(ReplicaFailure) {
        guard let place = manifest.place(holding: seal), manifest.segments[place].lastIndex == seal
        else { return }
        guard StateTableFile.digest(of: bytes, SHA256()) == manifest.segments[place].stateTable
        else { throw .storage("the snapshot at \(seal) is damaged") }
    }

    private func part(from offset: UInt64, of byteCount: Int, upTo limit: Int) -> Range<Int> {
        var limit = limit
        // Heartbeats wait for a whole part. Nodes request several small ones at once.
        if case .peer = destination { limit = min(limit, Fetcher.pieceBytes) }
        let start = min(Int(clamping: offset), byteCount)
        return start..<min(start + limit, byteCount)
    }

    private func encoded(_ part: FilePart) -> [UInt8] {
        var bytes: [UInt8] = []
        part.append(to: &bytes)
        return bytes
    }

    /// nil when the log does not reach so far.
    private func place(
        of index: LogIndex, _ source: any EntrySource
    ) throws -> Place? {
        guard index > .zero, index <= standing.last.index else { return nil }
        if let place { return place }
        guard let number = manifest.place(holding: index) else {
            throw ReplicaFailure.storage("the place of entry \(index) is not held")
        }
        // A compaction leaves the entries, with other checksums.
        guard manifest.segments[number].generation == 0 else {
            throw ReplicaFailure.storage("entry \(index) was compacted")
        }
        return try source.places(of: number, in: manifest)
            .place(of: index, term: manifest.term(at: index))
    }

    private func place(of name: SegmentName) -> Int? {
        guard let place = manifest.place(holding: name.firstIndex),
            manifest.segments[place].firstIndex == name.firstIndex,
            manifest.segments[place].generation == name.generation
        else { return nil }
        return place
    }
}

extension FetchItem {
    /// Whether it is an entry of the log, and no piece of a file.
    var isEntry: Bool {
        switch self {
        case .entry, .entryAt: true
        case .manifest, .stateTable, .chunkDigests, .chunk, .frame, .manifestPart, .stateTablePart,
            .tree,
            .entries:
            false
        }
    }
}
