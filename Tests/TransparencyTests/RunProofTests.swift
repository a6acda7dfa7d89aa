import Bytes
import Testing

@testable import Transparency

struct RunProofTests {
    private let leaves = Leaves(count: 700)

    private func proof(_ run: Range<UInt64>, of size: UInt64) -> RunProof {
        var hash = TreeHash()
        return RunProof(
            first: run.lowerBound, count: run.upperBound - run.lowerBound,
            outside: leaves.outside(of: run, size: size, &hash), note: "log\n")
    }

    private func root(_ proof: RunProof, size: UInt64, _ run: some Sequence<Digest>) -> Digest? {
        var hash = TreeHash()
        var rest = Array(run)[...]
        let root = proof.root(size: size, &hash) { rest.popFirst() }
        return rest.isEmpty ? root : nil
    }

    @Test func `a proof for a tree of more leaves than an Int counts is refused`() {
        let proof = RunProof(first: 0, count: 1, outside: [], note: "log\n")
        #expect(root(proof, size: .max, leaves.hashes.prefix(1)) == nil)
    }

    @Test func `any run leads to the root, and with a leaf less or another one it does not`()
        throws
    {
        var random = RandomSource(seed: 7)
        var hash = TreeHash()
        for _ in 0..<300 {
            let size = UInt64(1 + random.below(700))
            let first = UInt64(random.below(Int(size) + 1))
            let run = first..<(first + UInt64(random.below(Int(size - first) + 1)))
            let proof = proof(run, of: size)
            let known = Array(leaves.hashes[Int(run.lowerBound)..<Int(run.upperBound)])
            let expected = leaves.root(size: size, &hash)
            #expect(root(proof, size: size, known) == expected, "\(run) of \(size)")
            #expect(proof.outside.count <= 2 * 10, "\(run) of \(size)")
            #expect(RunProof(proof.text) == proof)
            guard known.count > 1 else { continue }
            let place = random.below(known.count)
            var fewer = known
            fewer.remove(at: place)
            #expect(root(proof, size: size, fewer) == nil)
            let shorter = RunProof(
                first: proof.first, count: proof.count - 1, outside: proof.outside, note: "")
            #expect(root(shorter, size: size, fewer) != expected)
            var exchanged = known
            exchanged.swapAt(0, known.count - 1)
            #expect(root(proof, size: size, exchanged) != expected)
        }
    }

    @Test func `what is no proof is not read, and too many hashes lead nowhere`() {
        let proof = proof(3..<9, of: 20)
        for wrong in [
            "", "\n\n", "first 3\ncount 6\n\n", proof.text.replacing("first 3", with: "first 03"),
            proof.text.replacing("count 6", with: "count \(UInt64.max)"),
            proof.text.replacing("=\n", with: "*\n"),
        ] { #expect(RunProof(wrong) == nil, "\(wrong)") }
        let more = RunProof(
            first: 3, count: 6, outside: proof.outside + [leaves.hashes[0]], note: "")
        #expect(root(more, size: 20, leaves.hashes[3..<9]) == nil)
        #expect(root(proof, size: 8, leaves.hashes[3..<9]) == nil)
        #expect(root(proof, size: 0, leaves.hashes[3..<9]) == nil)
    }
}
