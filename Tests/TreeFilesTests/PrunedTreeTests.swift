import Bytes
import Crypto
import Records
import SegmentLog
import Simulation
import Testing
import Transparency

@testable import TreeFiles

struct PrunedTreeTests {
    /// Opens the tree of `disk`, with pieces of two tiles.
    private func open(_ disk: SimulatedDisk) throws -> EventTree {
        var tree = try EventTree(on: disk)
        tree.pieceHeight = 9
        return tree
    }

    @discardableResult
    private func grow(_ archive: Manifest, on disk: SimulatedDisk) throws -> EventTree {
        var tree: EventTree = try open(disk)
        while try tree.appendNext(of: archive, on: disk) { try tree.store(on: disk) }
        return tree
    }

    private func leafFiles(_ disk: SimulatedDisk) throws -> [String: [UInt8]] {
        var files: [String: [UInt8]] = [:]
        for name in disk.names where name.hasPrefix("tree.0") || name.hasPrefix("tree.nodes") {
            files[name] = disk.contents(of: name)
        }
        return files
    }

    /// The files prove the survivors and the anchors, and say no false thing of other sizes.
    private func check(_ log: ExpiringLog, bound: Int, on disk: SimulatedDisk) throws {
        var hash = TreeHash()
        var tree: EventTree = try open(disk)
        let root: TreeRoot = log.root(size: log.leaves.count)
        try #require(tree.newestRoot == root)
        #expect(try TreeFileCheck(on: disk).damaged == [])
        let hashes = VerifiedHashes(StoredHashes(disk), root: root)
        for leaf in log.held.sorted() + [bound, log.leaves.count - 1]
        where leaf < log.leaves.count && log.isKept(leaf, bound: bound) {
            let path: [Digest] = try hashes.inclusion(of: UInt64(leaf), size: root.size, &hash)
            #expect(
                TreeProof.isIncluded(
                    log.leaves[leaf], at: UInt64(leaf), size: root.size, root: root.hash,
                    path: path, &hash))
        }
        for size in log.anchors + [bound] {
            #expect(try tree.root(size: UInt64(size), on: disk) == log.root(size: size))
        }
        let inside: TreeRoot? = try tree.rootUnlessPruned(size: UInt64(bound / 3), on: disk)
        #expect(inside == nil || inside == log.root(size: bound / 3))
    }

    @Test(arguments: 0..<UInt64(12))
    func `a tree that is pruned twice has the nodes of one that is rebuilt`(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let log = ExpiringLog(&random)
        let disk = SimulatedDisk()
        var tree: EventTree = try grow(try log.archive(bound: 0, on: disk), on: disk)
        let count: Int = log.leaves.count
        for bound in [random.below(count), seed % 4 == 0 ? count : random.below(count)].sorted() {
            let archive: Manifest = try log.archive(bound: bound, on: disk)
            let reader = StoredHashes(disk)
            _ = try reader.nodes(in: 0..<1)
            try tree.prune(to: archive, on: disk)
            try check(log, bound: bound, on: disk)

            let other = SimulatedDisk()
            try grow(try log.archive(bound: bound, on: other), on: other)
            try check(log, bound: bound, on: other)
            let nodes: [TreeNode] = try StoredHashes(other).nodes(in: 0..<log.size)
            #expect(try reader.nodes(in: 0..<log.size) == nodes, "a reader with the old layout")
            let byteCount: Int = try leafFiles(disk).values.reduce(0) { $0 + $1.count }
            #expect(byteCount <= nodes.count * LeafLayout.nodeByteCount)

            let fingerprint: UInt64 = disk.durableFingerprint
            try tree.prune(to: archive, on: disk)
            #expect(disk.durableFingerprint == fingerprint, "nothing is written a second time")
        }
    }

    @Test(arguments: 0..<UInt64(16))
    func `a tree that ends among expired events goes on`(seed: UInt64) throws {
        var random = RandomSource(seed: 100 + seed)
        let log = ExpiringLog(&random)
        let disk = SimulatedDisk()
        let known: Int = 1 + random.below(3)
        let earlier: Int = seed % 2 == 0 ? 0 : log.segmentEnds[known - 1]
        var tree: EventTree = try grow(
            try log.archive(bound: earlier, segmentCount: known, on: disk), on: disk)
        let bound: Int = log.segmentEnds[known + random.below(2)]
        let archive: Manifest = try log.archive(bound: bound, on: disk)
        if seed % 4 < 2 { try tree.prune(to: archive, on: disk) }
        try grow(archive, on: disk)
        try check(log, bound: bound, on: disk)
    }

    @Test func `pruning copies one piece, and the tree may grow between its steps`() throws {
        var random = RandomSource(seed: 7)
        var log = ExpiringLog(&random, segmentCount: 14)
        log.held = []
        try #require(log.segmentEnds[11] > 1_600)
        let disk = SimulatedDisk()
        var tree: EventTree = try grow(
            try log.archive(bound: 0, segmentCount: 12, on: disk), on: disk)
        let first: Manifest = try log.archive(bound: 300, on: disk)
        var pruning = TreePruning(tree, first)
        while !pruning.isDone {
            try pruning.step(&tree, first, on: disk)
            if try tree.appendNext(of: first, on: disk) { try tree.write(to: disk) }
        }
        try tree.store(on: disk)
        try check(log, bound: 300, on: disk)
        #expect(throws: ReadFailure.prunedHash) { try StoredHashes(disk).hashes(level: 0, 0..<256) }
        let later: Int = try #require(disk.number(of: "tree.0.1024"))
        try tree.prune(to: try log.archive(bound: 600, on: disk), on: disk)
        #expect(disk.number(of: "tree.0.1024") == later)
        #expect(try leafFiles(disk).keys.sorted().filter { $0.count < 11 } == ["tree.0.600"])
    }

    @Test(arguments: [false, true])
    func `a crash or a full disk at any operation leaves a whole tree`(wasPruned: Bool) throws {
        var random = RandomSource(seed: 9)
        let log = ExpiringLog(&random)
        let bound: Int = log.leaves.count * 2 / 3
        let begun = SimulatedDisk()
        try grow(try log.archive(bound: wasPruned ? bound / 2 : 0, on: begun), on: begun)
        let archive: Manifest = try log.archive(bound: bound, on: begun)
        let whole = SimulatedDisk(copying: begun)
        var pruned: EventTree = try open(whole)
        let start: Int = whole.operationCount
        try pruned.prune(to: archive, on: whole)
        let count: Int = whole.operationCount - start
        try #require(try leafFiles(whole) != leafFiles(begun))
        for operation in 0..<(2 * count) {
            let disk = SimulatedDisk(copying: begun)
            var tree: EventTree = try open(disk)
            disk.plan(
                operation < count ? .crash : .noSpace, at: disk.operationCount + operation % count)
            try? tree.prune(to: archive, on: disk)
            disk.restartAfterPowerLoss(&random)
            let again = SimulatedDisk(copying: disk)
            tree = try open(again)
            try #require(tree.newestRoot == pruned.newestRoot, "operation \(operation)")
            #expect(try TreeFileCheck(on: again).damaged == [])
            try tree.prune(to: archive, on: again)
            #expect(try leafFiles(again) == leafFiles(whole), "operation \(operation)")
        }
    }

    @Test(arguments: 0..<UInt64(12))
    func `an edit is found whichever side is pruned, and never enters the tree`(seed: UInt64) throws
    {
        var random = RandomSource(seed: 200 + seed)
        var log = ExpiringLog(&random)
        let count: Int = log.leaves.count
        let disk = SimulatedDisk()
        let treeBound: Int = seed % 2 == 0 ? 0 : random.below(count)
        var tree: EventTree = try grow(try log.archive(bound: treeBound, on: disk), on: disk)
        func changed(bound: Int) throws -> [Range<UInt64>] {
            var comparison = TreeComparison(
                size: log.size, hashes: StoredHashes(disk))
            for segment in try log.archive(bound: bound, on: disk).segments {
                let bytes: [UInt8] = try #require(disk.contents(of: segment.file))
                try comparison.compare(bytes.span, from: SegmentHeader.compactedSize)
            }
            comparison.finish()
            return comparison.changed
        }
        let bound: Int = random.below(count)
        #expect(try changed(bound: bound) == [])
        let edited: Int = random.below(count)
        log.edited = edited
        let found: [Range<UInt64>] = try changed(bound: bound)
        #expect(found.count == 1 && found[0].contains(UInt64(edited)) && found[0].count <= 256)
        try? tree.prune(to: try log.archive(bound: count, on: disk), on: disk)
        #expect(try TreeFileCheck(on: disk).damaged == [])
    }

    @Test func `a damaged node is not served, and a rebuild records it`() throws {
        var random = RandomSource(seed: 7)
        var log = ExpiringLog(&random, segmentCount: 14)
        (log.held, log.anchors) = ([0], [])
        let disk = SimulatedDisk()
        let archive: Manifest = try log.archive(bound: 700, on: disk)
        var tree: EventTree = try grow(archive, on: disk)
        let files: [String: [UInt8]] = try leafFiles(disk)
        disk.flipBit(8 * 20, of: "tree.nodes.0")
        let failure: ReadFailure? = #expect(throws: ReadFailure.self) {
            try VerifiedHashes(StoredHashes(disk), root: tree.newestRoot).nodes(in: 0..<1)
        }
        #expect(failure != .prunedHash)
        #expect(try TreeFileCheck(on: disk).damaged == ["tree.nodes.0", "tree.1"])
        tree.beginRebuild()
        while try tree.appendNext(of: archive, on: disk) { try tree.store(on: disk) }
        #expect(try tree.takeRepairs(on: disk).listed.map(\.sequence) == [.zero])
        #expect(try leafFiles(disk) == files)
    }

    @Test func `the head of a pruned tree has these bytes`() throws {
        var layout = LeafLayout(pieceHeight: 20)
        (layout.bound, layout.nodeCount, layout.generation) = (0x0304, 5, 6)
        let head = TreeHead(
            lastIndex: LogIndex(7), root: TreeRoot(size: 0x0809, hash: .zero), layout: layout)
        let bytes: [UInt8] = head.encoded
        let expected: String =
            "444159424b545245" + "0200000000000000" + "0700000000000000" + "0908000000000000"
            + String(repeating: "00", count: 32) + "0403000000000000" + "0500000000000000"
            + "0600000014000000"
        #expect(Hex.encode(Array(bytes.dropLast(4))) == expected)
        #expect(TreeHead(bytes.span) == head)
    }
}
