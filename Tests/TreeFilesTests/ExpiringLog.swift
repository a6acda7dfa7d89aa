import Bytes
import Crypto
import Records
import SegmentLog
import Simulation
import Testing
import Transparency

/// A drawn log whose archive can be written at any stage of expiry, with a naive tree beside it.
struct ExpiringLog {
    /// The sequences of each entry, segment by segment. A SEAL follows each segment's last.
    private var segments: [[Range<Int>]] = []
    private(set) var leaves: [Digest] = []
    /// Events that never expire.
    var held: Set<Int> = []
    var anchors: [Int] = []
    /// An event that is stored with another leaf entry than it had.
    var edited: Int?

    init(_ random: inout RandomSource, segmentCount: Int = 5) {
        var next: Int = 0
        for _ in 0..<segmentCount {
            segments.append(
                (0...random.below(4)).map { _ in
                    let count: Int = random.pick([1, 1, 5, 40, 330])
                    next += count
                    return (next - count)..<next
                })
        }
        var leaf = Leaf(hash: SHA256())
        leaves = (0..<next).map { leaf.hash(entry: Self.leafEntry($0)) }
        held = Set((0..<random.below(4)).map { _ in random.below(next) })
        anchors = [random.below(next)]
    }

    var size: UInt64 { UInt64(leaves.count) }
    var segmentEnds: [Int] { segments.map { $0[$0.count - 1].upperBound } }

    func isKept(_ sequence: Int, bound: Int) -> Bool {
        sequence >= bound || held.contains(sequence)
    }

    /// RFC 6962, section 2.1, word for word.
    func naiveRoot(_ range: Range<Int>, _ hash: inout TreeHash) -> Digest {
        guard range.count > 1 else { return range.isEmpty ? hash.empty : leaves[range.lowerBound] }
        var half: Int = 1
        while half * 2 < range.count { half *= 2 }
        let left: Digest = naiveRoot(range.lowerBound..<(range.lowerBound + half), &hash)
        return hash.parent(left, naiveRoot((range.lowerBound + half)..<range.upperBound, &hash))
    }

    func root(size: Int) -> TreeRoot {
        var hash = TreeHash()
        return TreeRoot(size: UInt64(size), hash: naiveRoot(0..<size, &hash))
    }

    /// Writes the first `segmentCount` segments as an expiry up to `bound` leaves them. Those that lie
    /// wholly before it are merged.
    func archive(bound: Int, segmentCount: Int = .max, on disk: SimulatedDisk) throws -> Manifest {
        var groups: [[Range<Int>]] = []
        for (entries, end) in zip(segments, segmentEnds).prefix(segmentCount) {
            if end <= bound, let merged = groups.popLast() {
                // An inner SEAL is an entry without events.
                let seal: Range<Int> = entries[0].lowerBound..<entries[0].lowerBound
                groups.append(merged + [seal] + entries)
            } else {
                groups.append(entries)
            }
        }
        var manifest = Manifest(clusterID: .unknown)
        for entries in groups {
            manifest.append(
                try write(entries, after: manifest.segments.last?.seal, bound, disk), runs: [])
        }
        manifest.replace(with: [], through: LogIndex(UInt64(bound)))
        return manifest
    }

    private func write(
        _ entries: [Range<Int>], after seal: EntryHeader?, _ bound: Int, _ disk: SimulatedDisk
    ) throws -> SegmentDescriptor {
        let compaction = CompactedHeader(
            generation: UInt32(bound + 1), cut: .zero, compaction: .zero, sealChecksum: 0,
            sealCount: entries[0].lowerBound < bound ? 1 : nil)
        let header = SegmentHeader(
            clusterID: .unknown, after: seal, compaction: compaction)
        var bytes: [UInt8] = header.encoded
        var previous: EntryHeader? = seal
        func append(_ kind: EntryKind, _ sequences: Range<Int>, entryCount: Int = 1) -> EntryHeader
        {
            var before: EntryHeader? = previous
            before?.index = LogIndex((previous?.index.value ?? 0) + UInt64(entryCount - 1))
            let entry = Entry(
                kind: kind, term: Term(1), after: before, recordCount: sequences.count,
                timestamp: Timestamp(
                    microseconds: 10 * Int64(sequences.lowerBound) + Int64(kind == .seal ? 1 : 2)),
                body: body(sequences, bound))
            bytes += entry.bytes
            previous = entry.header
            return entry.header
        }
        if seal == nil { _ = append(.noOperation, 0..<0) }
        var rest: ArraySlice<Range<Int>> = entries[...]
        while let first = rest.first {
            let gone: ArraySlice<Range<Int>> = rest.prefix {
                !$0.contains { isKept($0, bound: bound) }
            }
            let end: Int = (gone.last ?? first).upperBound
            _ = append(
                gone.isEmpty ? .events : .pruned, first.lowerBound..<end,
                entryCount: max(gone.count, 1))
            rest = rest.dropFirst(max(gone.count, 1))
        }
        let end: Int = entries[entries.count - 1].upperBound
        let last: EntryHeader = append(.seal, end..<end)
        let file: String = FileName.segment(header.firstIndex, generation: compaction.generation)
        disk.replace(file, with: bytes)
        var walk = try SegmentWalk(
            disk, file: file, byteCount: bytes.count, expected: header, hashing: true)
        while try walk.next() != nil {}
        return SegmentDescriptor(
            header: header, seal: last, byteCount: bytes.count,
            digest: walk.digests().root(SHA256()),
            stateTable: .zero)
    }

    private func body(_ sequences: Range<Int>, _ bound: Int) -> [UInt8] {
        var bytes: [UInt8] = []
        var next: Int = sequences.lowerBound
        while next < sequences.upperBound {
            guard !isKept(next, bound: bound) else {
                let entry: [UInt8] = Self.leafEntry(next, salt: next == edited ? 1 : 0)
                RecordStub.erased(leafEntry: entry, closedMark: .zero).append(to: &bytes)
                next += 1
                continue
            }
            let end: Int =
                (next..<sequences.upperBound).first { isKept($0, bound: bound) }
                ?? sequences.upperBound
            PrunedRun(subtrees: subtrees(next..<end), lastRecordedAt: Timestamp(microseconds: 0))
                .append(to: &bytes)
            next = end
        }
        return bytes
    }

    private func subtrees(_ run: Range<Int>) -> [Subtree] {
        var hash = TreeHash()
        var subtrees: [Subtree] = []
        var next: Int = run.lowerBound
        while next < run.upperBound {
            let end: Int = (anchors.filter { $0 > next } + [run.upperBound]).reduce(.max, min)
            var height: Int = min(next.trailingZeroBitCount, Subtree.heightLimit)
            while next + 1 << height > end { height -= 1 }
            let covered: Range<Int> = next..<(next + 1 << height)
            let isEdited: Bool = edited.map(covered.contains) ?? false
            subtrees.append(
                Subtree(
                    first: Sequence(UInt64(next)), height: height,
                    hash: isEdited ? .zero : naiveRoot(covered, &hash)))
            next = covered.upperBound
        }
        return subtrees
    }

    private static func leafEntry(_ sequence: Int, salt: UInt8 = 0) -> [UInt8] {
        var bytes: [UInt8] = [1]
        bytes.append(littleEndian: UInt64(sequence))
        bytes.append(littleEndian: UInt64(sequence))
        return bytes + [UInt8](repeating: salt, count: Digest.byteCount)
    }
}
