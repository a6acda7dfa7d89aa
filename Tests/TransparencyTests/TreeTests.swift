import Bytes
import Crypto
import Testing

@testable import Transparency

/// Leaves in memory, and what a tile level would have of them.
struct Leaves: TreeHashes {
    let hashes: [Digest]

    init(_ hashes: [Digest]) { self.hashes = hashes }

    init(count: Int) {
        let hash = SHA256()
        hashes = (0..<count).map { Digest(hash.hash([UInt8($0 & 0xFF), UInt8($0 >> 8)])) }
    }

    func hashes(level: Int, _ range: Range<UInt64>) -> [Digest] {
        var hash = TreeHash()
        let width = UInt64(1) << (8 * UInt64(level))
        return range.map { number in
            naiveRoot(hashes[Int(number * width)..<Int((number + 1) * width)], &hash)
        }
    }

    /// Computes the root directly from the definition in RFC 6962.
    func naiveRoot(_ leaves: ArraySlice<Digest>, _ hash: inout TreeHash) -> Digest {
        guard leaves.count > 1 else { return leaves.first ?? hash.empty }
        var half = 1
        while half * 2 < leaves.count { half *= 2 }
        let middle = leaves.startIndex + half
        return hash.parent(
            naiveRoot(leaves[..<middle], &hash), naiveRoot(leaves[middle...], &hash))
    }
}

struct TreeTests {
    private static func leaf(_ text: String) -> Digest { Digest(SHA256().hash([0] + text.utf8)) }
    private static func decoded(_ text: String) -> Digest { Digest(Base64.decode(text) ?? []) }

    private static let three = Leaves(
        ["{\"id\":\"a\"}", "{\"id\":\"b\"}", "{\"id\":\"c\"}"].map(leaf))

    @Test func `roots and proofs are those of others`() {
        var hash = TreeHash()
        let last = Self.decoded("qOf8KKbIQM2fBw+AN9OLzQW88KCd9BBH/7u9Pf+RdFo=")
        #expect(
            Self.three.root(size: 3, &hash)
                == Self.decoded("re0DbUVDjrMDZUzWFdJILTSXpJqP3POl6yuDMgGWW0k="))
        #expect(
            Self.three.root(size: 2, &hash)
                == Self.decoded("2SXd+fBSXp46/Mp23k76I1bWg9QjZqr2xgHQjfpW204="))
        #expect(
            Self.three.inclusion(of: 1, size: 3, &hash)
                == [Self.decoded("7Gg5LtWSzbL/k9P0++UebxP0cyjaGF7YQtZMC8s/N3g="), last])
        #expect(Self.three.consistency(from: 2, to: 3, &hash) == [last])
    }

    @Test func `every leaf of trees of many sizes has a proof, and no other leaf has it`() {
        let leaves = Leaves(count: 700)
        var hash = TreeHash()
        for size in [1, 2, 3, 7, 8, 100, 255, 256, 257, 511, 513, 700] as [UInt64] {
            let root = leaves.root(size: size, &hash)
            #expect(root == leaves.naiveRoot(leaves.hashes[..<Int(size)], &hash))
            for leaf in stride(from: 0, to: size, by: size < 9 ? 1 : 37) {
                var path = leaves.inclusion(of: leaf, size: size, &hash)
                let own = leaves.hashes[Int(leaf)]
                func isIncluded(_ digest: Digest, at place: UInt64) -> Bool {
                    TreeProof.isIncluded(
                        digest, at: place, size: size, root: root, path: path, &hash)
                }
                #expect(isIncluded(own, at: leaf))
                #expect(!isIncluded(leaves.hashes[Int(leaf) + (leaf == 0 ? 1 : -1)], at: leaf))
                #expect(!isIncluded(own, at: leaf == 0 ? size : leaf - 1))
                path.append(root)
                #expect(!isIncluded(own, at: leaf))
            }
        }
    }

    @Test func `a tree goes on from each of its earlier ones, and from no other`() {
        let leaves = Leaves(count: 600)
        var hash = TreeHash()
        for new in [1, 2, 6, 256, 257, 300, 600] as [UInt64] {
            for old in stride(from: 0, through: new, by: new < 9 ? 1 : 29) {
                let path = leaves.consistency(from: old, to: new, &hash)
                let roots = (leaves.root(size: old, &hash), leaves.root(size: new, &hash))
                func isConsistent(_ oldRoot: Digest, _ path: [Digest]) -> Bool {
                    TreeProof.isConsistent(
                        (old, oldRoot), with: (new, roots.1), path: path, &hash)
                }
                #expect(isConsistent(roots.0, path))
                #expect(!isConsistent(leaves.hashes[3], path))
                #expect(!isConsistent(roots.0, path + [roots.0]))
            }
        }
    }
}
