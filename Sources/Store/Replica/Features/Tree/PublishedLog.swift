import Bytes
import Crypto
import Ledger
import PeerWire
import Reading
import Records
import SegmentLog
import Transparency
import TreeFiles

/// The data that a node serves to verifiers: checkpoints, tiles, leaf entries and proofs.
package struct PublishedLog: Sendable {
    /// The root and size of the tree on disk; nil before that is known.
    let tree: TreeRoot?
    let checkpoint: TreeRoot?
    /// nil where this node has no key.
    let signer: LogSigner?
    /// Where the entries are whose events are asked for, as far as that is held.
    let held: [Place]
    let manifest: Manifest
    /// The first event of the tail that was recorded at the time that is asked for or later.
    let recent: Sequence

    func reply(_ id: UInt64, _ item: TreeItem, _ source: any EntrySource) -> Fetched {
        do throws(ReadFailure) {
            let bytes: [UInt8]? = try read(item, source)
            return Fetched(id: id, outcome: bytes == nil ? .absent : .found, bytes: bytes ?? [])
        } catch {
            // The tree has taken pruned segments since its root was reported.
            if let bound = try? stored(source).prunedBound(), bound > tree?.size ?? 0 {
                return Fetched(id: id, outcome: .absent)
            }
            guard error == .prunedHash, let minimum = try? minimumIndex(item, source) else {
                return Fetched(id: id, outcome: .damaged)
            }
            return Fetched(id: id, expired: item, minimumIndex: minimum)
        }
    }

    /// The first leaf of the first tile that is served. During an expiry the events go before their
    /// hashes, so it is also after an entry tile that has expired.
    private func minimumIndex(_ item: TreeItem, _ source: any EntrySource) throws(ReadFailure)
        -> UInt64
    {
        var end: UInt64 = try stored(source).prunedBound()
        if case .leafEntries = item { end = max(end, item.leaves.upperBound) }
        let width = UInt64(TreeHash.tileWidth)
        return (end + width - 1) / width * width
    }

    /// nil when this node does not have it. Throws `prunedHash` if it has expired.
    private func read(_ item: TreeItem, _ source: any EntrySource) throws(ReadFailure) -> [UInt8]? {
        switch item {
        // `SigningWatch` and `TreeWatch` respond to clients, and peers do not ask.
        case .checkpointSize, .earlyCheckpoint, .anchor: return nil
        case .key: return signer.map { Array("\($0.key)\n".utf8) }
        case .checkpoint: return checkpoint.flatMap { signer?.note(of: $0) }.map { Array($0.utf8) }
        case .tile(let level, let number, let width):
            return try tile(Int(level), number, Int(width), source)
        case .leafEntries(let number, let width):
            let first = number * UInt64(TreeHash.tileWidth)
            guard let tree, first + UInt64(width) <= tree.size else { return nil }
            guard first >= (try stored(source).prunedBound()) else { throw .prunedHash }
            return try provenEntries(first..<(first + UInt64(width)), source).reduce(into: []) {
                $0 += [UInt8($1.count >> 8), UInt8($1.count & 0xFF)] + $1
            }
        case .inclusion(let sequence): return try inclusion(of: sequence.value, source)
        case .moment(let time):
            var bytes: [UInt8] = []
            bytes.append(littleEndian: try firstSequence(since: time, source).value)
            return bytes
        case .run(let first, let count):
            return try run(first.value, UInt64(count), source)
        case .consistency(let old): return try consistency(from: old, source)
        case .inclusionPath(let sequence, let size):
            guard sequence.value < size, size <= tree?.size ?? 0 else { return nil }
            var hash = TreeHash()
            let path = try hashes(source).inclusion(of: sequence.value, size: size, &hash)
            return path.reduce(into: []) { $1.append(to: &$0) }
        }
    }

    /// The tree's hashes, which lead to its root and to the checkpoint's, or throw.
    private func hashes(_ source: any EntrySource) throws(ReadFailure) -> VerifiedHashes {
        var hash = TreeHash()
        let root: TreeRoot = tree ?? TreeRoot(size: 0, hash: hash.empty)
        let hashes = VerifiedHashes(stored(source), root: root)
        guard let checkpoint, checkpoint.size <= root.size else { return hashes }
        do throws(ReadFailure) {
            guard try hashes.root(size: checkpoint.size, &hash) == checkpoint.hash else {
                throw .corrupt(file: FileName.treeHead, offset: 0, defect: .digest)
            }
        } catch {
            // Tiles need no checkpoint.
            guard error == .prunedHash else { throw error }
        }
        return hashes
    }

    private func stored(_ source: any EntrySource) -> StoredHashes {
        StoredHashes { file, range throws(ReadFailure) in
            try source.contents(of: file, range: range)
        }
    }

    /// nil unless the files reach it. A checkpoint that was committed while an expiry pruned its root
    /// proves nothing, and the next one follows soon.
    private func provableCheckpoint(_ source: any EntrySource) throws(ReadFailure) -> TreeRoot? {
        guard let checkpoint, checkpoint.size <= tree?.size ?? 0 else { return nil }
        guard checkpoint.size < (try stored(source).prunedBound()) else { return checkpoint }
        let last: [TreeNode] = try stored(source).nodes(in: checkpoint.size..<(checkpoint.size + 1))
        return last.first?.first == checkpoint.size ? checkpoint : nil
    }

    private func tile(
        _ level: Int, _ number: UInt64, _ width: Int, _ source: any EntrySource
    ) throws(ReadFailure) -> [UInt8]? {
        guard let tree, level < 8 else { return nil }
        let known = tree.size >> (8 * UInt64(level))
        guard number * UInt64(TreeHash.tileWidth) + UInt64(width) <= known else { return nil }
        let first: UInt64 = number * UInt64(TreeHash.tileWidth)
        if level == 0, first < (try stored(source).prunedBound()) { throw .prunedHash }
        let tile = try hashes(source).hashes(level: level, first..<(first + UInt64(width)))
        return tile.reduce(into: []) { $1.append(to: &$0) }
    }

    private func inclusion(
        of leaf: UInt64, _ source: any EntrySource
    ) throws(ReadFailure) -> [UInt8]? {
        guard let signer, let checkpoint = try provableCheckpoint(source), leaf < checkpoint.size
        else {
            return nil
        }
        var hash = TreeHash()
        let entry = try leafEntries(leaf..<(leaf + 1), source)[0]
        let path: [Digest]
        do throws(ReadFailure) {
            path = try hashes(source).inclusion(of: leaf, size: checkpoint.size, &hash)
        } catch {
            // The event is there, so it has not expired, whatever the tree's files say.
            throw error == .prunedHash ? .foreignTree : error
        }
        var leafHash = Leaf(hash: SHA256())
        guard
            TreeProof.isIncluded(
                leafHash.hash(entry: entry), at: leaf, size: checkpoint.size,
                root: checkpoint.hash, path: path, &hash)
        else {
            throw .corrupt(file: FileName.tree(level: 0), offset: 0, defect: .digest)
        }
        let proof = InclusionProof(
            leafEntry: entry, leaf: leaf, path: path, note: signer.note(of: checkpoint))
        return Array(proof.text.utf8)
    }

    // MARK: Runs

    private func firstSequence(
        since time: Timestamp, _ source: any EntrySource
    ) throws(ReadFailure) -> Sequence {
        guard let number = manifest.place(since: time) else { return recent }
        return try source.places(of: number, in: manifest).firstSequence(since: time)
    }

    private func run(
        _ first: UInt64, _ count: UInt64, _ source: any EntrySource
    ) throws(ReadFailure) -> [UInt8]? {
        guard let signer, let checkpoint = try provableCheckpoint(source), checkpoint.size > 0
        else {
            return nil
        }
        let first = min(first, checkpoint.size)
        let end = min(first + count, checkpoint.size)
        var hash = TreeHash()
        let outside = try hashes(source).outside(of: first..<end, size: checkpoint.size, &hash)
        let proof = RunProof(
            first: first, count: end - first, outside: outside, note: signer.note(of: checkpoint))
        return Array(proof.text.utf8)
    }

    private func consistency(
        from old: UInt64, _ source: any EntrySource
    ) throws(ReadFailure) -> [UInt8]? {
        guard let signer, let checkpoint = try provableCheckpoint(source), old <= checkpoint.size
        else {
            return nil
        }
        var hash = TreeHash()
        let path = try hashes(source).consistency(from: old, to: checkpoint.size, &hash)
        return Array(Cosignature.proof(path, under: signer.note(of: checkpoint)).utf8)
    }

    // MARK: Leaf entries

    private func provenEntries(
        _ range: Range<UInt64>, _ source: any EntrySource
    ) throws(ReadFailure) -> [[UInt8]] {
        let entries: [[UInt8]] = try leafEntries(range, source)
        var leaf = Leaf(hash: SHA256())
        guard try hashes(source).hashes(level: 0, range) == entries.map({ leaf.hash(entry: $0) })
        else { throw .corrupt(file: FileName.tree(level: 0), offset: 0, defect: .digest) }
        return entries
    }

    private func leafEntries(
        _ range: Range<UInt64>, _ source: any EntrySource
    ) throws(ReadFailure) -> [[UInt8]] {
        var found: [[UInt8]] = []
        var leaf = Leaf(hash: SHA256())
        while found.count < range.count {
            let next = range.lowerBound + UInt64(found.count)
            let place = try place(holding: Sequence(next), source)
            let entry = try source.entry(at: place)
            var walk = StoredRecords(entry.header, at: 0)
            var isPruned: Bool = false
            do throws(EntryDefect) {
                while !isPruned, let stored = try walk.next(entry.bytes.span),
                    walk.sequence.value < range.upperBound
                {
                    switch stored {
                    case .pruned(let run): isPruned = run.sequences.upperBound.value > next
                    case _ where walk.sequence.value < next: break
                    case .record(let record):
                        found.append(
                            leaf.entry(
                                of: record, in: entry.bytes.span, sequence: walk.sequence,
                                recordedAt: walk.recordedAt))
                    case .stub(let stub): found.append(stub.leafEntry)
                    }
                }
            } catch {
                throw .corrupt(file: place.file, offset: place.offset, defect: .entry(error))
            }
            if isPruned { throw .prunedHash }
        }
        return found
    }

    private func place(
        holding sequence: Sequence, _ source: any EntrySource
    ) throws(ReadFailure) -> Place {
        let isHeld = { (place: Place) in
            place.header.firstSequence <= sequence && sequence < place.header.nextSequence
        }
        if let place = held.first(where: isHeld) { return place }
        guard let number = manifest.place(holding: sequence) else {
            preconditionFailure("event \(sequence) is not in the log")
        }
        let places = try source.places(of: number, in: manifest)
        let index = places.index(holding: sequence)
        return places.place(of: index, term: manifest.term(at: index))
    }
}

extension ReplicatedLog {
    /// The view needed to serve `item`. `tree` is the root of the tree on disk.
    func publishedLog(_ item: TreeItem, _ tree: TreeRoot?) -> PublishedLog {
        PublishedLog(
            tree: tree, checkpoint: ledger.checkpoint, signer: settings.signer,
            held: places(of: item.leaves), manifest: catalogue.archive, recent: recent(item))
    }

    private func recent(_ item: TreeItem) -> Sequence {
        guard case .moment(let time) = item else { return .zero }
        let places = catalogue.tail.lazy.map { ($0.firstSequence(since: time), $0.nextSequence) }
        return places.first { $0 < $1 }?.0 ?? catalogue.nextSequence
    }

    /// The entries with these events whose places are held.
    private func places(of leaves: Range<UInt64>) -> [Place] {
        var places: [Place] = []
        var next = max(leaves.lowerBound, catalogue.firstHeldSequence.value)
        while next < leaves.upperBound, let index = catalogue.index(holding: Sequence(next)),
            let place = catalogue.place(of: index)
        {
            places.append(place)
            next = place.header.nextSequence.value
        }
        return places
    }
}

extension TreeItem {
    /// Events whose leaf entries are wanted.
    var leaves: Range<UInt64> {
        switch self {
        case .leafEntries(let number, let width):
            let first = number * UInt64(TreeHash.tileWidth)
            return first..<(first + UInt64(width))
        case .inclusion(let sequence): return sequence.value..<(sequence.value + 1)
        case .checkpointSize, .earlyCheckpoint, .anchor: return 0..<0
        case .checkpoint, .key, .tile, .moment, .run, .inclusionPath, .consistency: return 0..<0
        }
    }
}

extension LogSigner {
    fileprivate func note(of root: TreeRoot) -> String {
        Checkpoint(origin: key.name, root: root).signed(by: self)
    }
}

extension Identifier {
    /// The name of this cluster's log for others, from which the id does not follow.
    package var logName: String {
        var bytes: [UInt8] = []
        append(to: &bytes)
        return "daybook/" + Hex.encode(Array(SHA256().hash(bytes).prefix(16)))
    }
}
