import Bytes
import Crypto
import Records
import SegmentLog
import Simulation
import Testing
import Transparency

@testable import TreeFiles

struct EventTreeTests {
    /// Entries with a few events each, one behind the other.
    private static func entries(_ count: Int, seed: UInt64) -> [Entry] {
        var random = RandomSource(seed: seed)
        let salts = KeyStream(key: [UInt8](repeating: 7, count: KeyStream.keyByteCount))
        var last: EntryHeader?
        return (0..<count).map { number in
            var body: [UInt8] = []
            let records = random.below(30)
            for _ in 0..<records {
                let offset = body.count
                RecordEncoder.appendAdministration(
                    action: "test", subject: "\(number)", details: Array("{}".utf8),
                    application: "",
                    writtenBy: "w", to: &body)
                RecordEncoder.decide(revision: Revision(1), salts: salts, at: offset, in: &body)
            }
            let entry = Entry(
                kind: .events, term: Term(1), after: last, recordCount: records,
                timestamp: Timestamp(microseconds: Int64(number) * 1_000), body: body)
            last = entry.header
            return entry
        }
    }

    private func append(_ entries: ArraySlice<Entry>, to tree: inout EventTree) throws {
        for entry in entries { try tree.append(entry.header, in: entry.bytes.span, at: 0) }
    }

    /// The root over the leaves of these entries, made anew.
    private func root(_ entries: [Entry]) throws -> TreeRoot {
        let disk = SimulatedDisk()
        var tree = try EventTree(on: disk)
        try append(entries[...], to: &tree)
        return try tree.root(size: tree.size, on: disk)
    }

    @Test func `a start goes on where the tree was durable, whatever came behind it`() throws {
        let entries = Self.entries(90, seed: 3)
        let whole = try root(entries)
        #expect(whole.size > 1_000)
        var random = RandomSource(seed: 4)
        for stored in [0, 1, 20, 60, 90] {
            for written in [stored, min(stored + 15, 90)] {
                let disk = SimulatedDisk()
                var tree = try EventTree(on: disk)
                try append(entries[..<stored], to: &tree)
                if stored > 0 { try tree.store(on: disk) }
                try append(entries[stored..<written], to: &tree)
                try tree.write(to: disk)
                disk.restartAfterPowerLoss(&random)
                var next = try EventTree(on: disk)
                #expect(next.lastIndex == LogIndex(UInt64(stored)))
                try append(entries[Int(next.lastIndex.value)...], to: &next)
                try next.write(to: disk)
                #expect(try next.root(size: next.size, on: disk) == whole)
                // Earlier roots are those that the tree had.
                let earlier = try root(Array(entries[..<45]))
                #expect(try next.root(size: earlier.size, on: disk) == earlier)
            }
        }
    }

    @Test func `a tree that is not what its head says is made again`() throws {
        let disk = SimulatedDisk()
        var tree = try EventTree(on: disk)
        try append(Self.entries(40, seed: 5)[...], to: &tree)
        try tree.store(on: disk)
        for file in [FileName.treeHead, FileName.tree(level: 0)] {
            let copy = SimulatedDisk(copying: disk)
            let last = try #require(try copy.byteCount(of: file)) - 1
            let byte = try copy.read(file, at: last, count: 1)[0]
            try copy.write([[byte ^ 1]], to: file, at: last)
            #expect(try EventTree(on: copy).size == 0)
        }
        #expect(try EventTree(on: disk).size == tree.size)
    }

    @Test func `a damaged tile is not served`() throws {
        let disk = SimulatedDisk()
        var tree = try EventTree(on: disk)
        try append(Self.entries(60, seed: 7)[...], to: &tree)
        try tree.store(on: disk)
        let root = try tree.root(size: tree.size, on: disk)
        func tile(_ range: Range<UInt64>) throws -> [Digest] {
            try VerifiedHashes(StoredHashes(disk), root: root).hashes(level: 0, range)
        }
        let partial = (tree.size / 256 * 256)..<tree.size
        #expect(tree.size > 512 && !partial.isEmpty)
        #expect(try tile(256..<512).count == 256)
        #expect(try tile(partial).count == partial.count)
        let file = FileName.tree(level: 0)
        func damage(at offset: Int) throws {
            let byte = try disk.read(file, at: offset, count: 1)[0]
            try disk.write([[byte ^ 4]], to: file, at: offset)
        }
        try damage(at: 9_000)
        #expect(throws: ReadFailure.self) { try tile(256..<512) }
        #expect(try tile(0..<256).count == 256)
        try damage(at: Int(partial.lowerBound) * Digest.byteCount)
        #expect(throws: ReadFailure.self) { try tile(partial) }
    }
}
