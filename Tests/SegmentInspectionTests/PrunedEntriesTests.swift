import Bytes
import Records
import SegmentLog
import Testing

@testable import SegmentInspection

struct PrunedEntriesTests {
    private static let time: Timestamp = .init(microseconds: 1_000)

    /// A run of 256 events.
    private func run(from first: UInt64) -> [UInt8] {
        var bytes: [UInt8] = []
        let subtree = Subtree(first: Sequence(first), height: 8, hash: .zero)
        PrunedRun(subtrees: [subtree], lastRecordedAt: Self.time).append(to: &bytes)
        return bytes
    }

    /// Two pruned entries that stand for a million entries each, and a SEAL.
    private func segment(sealCount: UInt32?) -> [UInt8] {
        let compaction = CompactedHeader(
            generation: 1, cut: .zero, compaction: LogIndex(3_000_000), sealChecksum: 0,
            sealCount: sealCount)
        var bytes: [UInt8] =
            SegmentHeader(clusterID: testCluster, after: nil, compaction: compaction).encoded
        var last: EntryHeader = Entry(
            kind: .noOperation, term: Term(1), after: nil, timestamp: Self.time
        ).header
        last.checksum = 0
        for number: UInt64 in 0..<2 {
            last.index = LogIndex((number + 1) * 1_000_000)
            let entry = Entry(
                kind: .pruned, term: Term(1), after: last, recordCount: 256, timestamp: Self.time,
                body: run(from: number * 256))
            bytes += entry.bytes
            last = entry.header
        }
        return bytes + Entry(kind: .seal, term: Term(1), after: last, timestamp: Self.time).bytes
    }

    private func read(_ bytes: [UInt8]) throws -> (usage: SegmentUsage, damageCount: Int) {
        let file = SegmentFile(
            name: "a", firstIndex: LogIndex(1), generation: 1, descriptor: nil, previous: nil,
            isLast: false)
        var entries = SegmentEntries(bytes.span, file: file)
        var count = UsageCount(seed: RevisionKey.Seed(0))
        var damageCount: Int = 0
        count.begin(cut: nil)
        while let step = entries.next(bytes.span) {
            switch step {
            case .entry(let entry, let offset): try count.add(entry, at: offset, in: bytes.span)
            case .damage: damageCount += 1
            }
        }
        return (count.segments[0], damageCount)
    }

    @Test func `pruned entries skip indexes, and their runs count as expired events`() throws {
        let (usage, damageCount) = try read(segment(sealCount: 2))
        #expect(damageCount == 0 && usage.entries == 3 && usage.expiredEvents == 512)
    }

    @Test func `reading goes on after a damaged pruned entry, however far the next index is`()
        throws
    {
        var bytes: [UInt8] = segment(sealCount: 2)
        bytes[SegmentHeader.compactedSize + EntryHeader.encodedSize] ^= 1
        let (usage, damageCount) = try read(bytes)
        #expect(damageCount == 1 && usage.entries == 2 && usage.expiredEvents == 256)
    }

    @Test func `a pruned entry is damage in a segment that no expiry has changed`() throws {
        let (usage, damageCount) = try read(segment(sealCount: nil))
        #expect(damageCount == 2 && usage.expiredEvents == 0)
    }

    @Test(arguments: [(0, 255), (0, 257), (256, 256)] as [(UInt64, Int)])
    func `a run must have the sequences of its entry`(first: UInt64, count: Int) {
        let entry = Entry(
            kind: .pruned, term: Term(1), after: nil, recordCount: count, timestamp: Self.time,
            body: run(from: first))
        let bytes: [UInt8] = entry.bytes
        let defect: EntryDefect? = entry.header.eventDefect(at: 0, in: bytes.span)
        #expect(defect != nil)
    }
}
