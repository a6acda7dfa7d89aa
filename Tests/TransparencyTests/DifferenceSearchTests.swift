import Bytes
import Crypto
import Testing
import Transparency

struct DifferenceSearchTests {
    private struct Levels: TreeHashes {
        var levels: [[Digest]]

        init(size: Int, changed: [Int] = []) {
            var hash = TreeHash()
            levels = [Array(repeating: hash.empty, count: size)]
            for leaf in changed { levels[0][leaf] = .zero }
            while let top = levels.last, top.count >= 256 {
                levels.append(
                    (0..<top.count / 256).map {
                        hash.root(over: Array(top[($0 * 256)...].prefix(256)))
                    })
            }
        }

        func hashes(level: Int, _ range: Range<UInt64>) -> [Digest] {
            range.map { levels[level][Int($0)] }
        }

        func bytes(_ tile: DifferenceSearch.Tile) -> [UInt8] {
            levels[tile.level][(Int(tile.number) * 256)...].prefix(tile.width)
                .reduce(into: []) { $1.append(to: &$0) }
        }

        var search: DifferenceSearch {
            var hash = TreeHash()
            let size = UInt64(levels[0].count)
            return DifferenceSearch(from: TreeRoot(size: size, hash: root(size: size, &hash)))
        }
    }

    @Test(arguments: [
        (1, [0]), (255, [254]), (256, [7, 255]), (257, [256]), (700, [300, 699]), (700, []),
        (65_539, [40_000, 65_537]),
    ])
    func `the first leaf that differs is found`(size: Int, changed: [Int]) {
        let (right, own) = (Levels(size: size), Levels(size: size + 5, changed: changed))
        var search = right.search
        while let tile = search.wanted, search.take(right.bytes(tile), own: own) {}
        #expect(search.wanted == nil && search.difference.map { Int($0.leaf) } == changed.first)
    }

    @Test func `a pruned tile ends the search at its first leaf`() {
        let (right, own) = (Levels(size: 700), Levels(size: 700, changed: [300]))
        var search = right.search
        while let tile = search.wanted, tile.number != 1, search.take(right.bytes(tile), own: own) {
        }
        search.endAtPrunedTile(own: own)
        #expect(search.wanted == nil && search.difference?.leaf == 256)
        #expect(search.difference?.other == right.levels[1][1])
    }

    @Test(arguments: 0..<3)
    func `a wrong tile is refused, and names no leaf`(wrong: Int) {
        let (right, own) = (Levels(size: 700), Levels(size: 700, changed: [300]))
        var (search, refusals) = (right.search, 0)
        for step in 0..<10 {
            guard var bytes = search.wanted.map(right.bytes) else { break }
            if step == wrong { bytes[0] ^= 1 }
            if !search.take(bytes, own: own) { refusals += 1 }
        }
        #expect(refusals == 1 && search.difference?.leaf == 300)
    }
}
