import Bytes
import Crypto
import Testing

@testable import Transparency

struct CheckpointTests {
    /// Test 1 of RFC 8032, section 7.1.
    private static let secret =
        Hex.decode("9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60") ?? []
    private static let verifierKey =
        "audit.example/log1+5b593d9c+AddamAGCsQq31Uv+08lkBzoO4XLz2qYjJa8CGmj3B1Ea"
    private static let root = TreeRoot(
        size: 3,
        hash: Digest(Base64.decode("re0DbUVDjrMDZUzWFdJILTSXpJqP3POl6yuDMgGWW0k=") ?? []))
    private static let note = """
        audit.example/log1
        3
        re0DbUVDjrMDZUzWFdJILTSXpJqP3POl6yuDMgGWW0k=

        — audit.example/log1 \
        W1k9nNXjNv0tpMOz1WgF/+O+bHzwo7Dtcy8r2ELfd2CP6XujMPgIwnHsH3sKSKDFTcEvrvkQw1UBEomx1+Zq2wBKlQw=

        """

    private let signer = LogSigner(name: "audit.example/log1", secret: secret)

    @Test func `keys and signatures are those of others`() throws {
        #expect("\(signer.key)" == Self.verifierKey)
        #expect(LogKey(Self.verifierKey) == signer.key)
        #expect(LogSigner(signer.text) == signer)
        let checkpoint = Checkpoint(origin: signer.key.name, root: Self.root)
        #expect(checkpoint.signed(by: signer) == Self.note)
        #expect(try Checkpoint(note: Self.note, signedBy: signer.key) == checkpoint)
    }

    @Test func `a note is believed for its signature alone`() throws {
        let other = LogSigner(name: "other.example", secret: Self.secret)
        #expect(throws: Checkpoint.Defect.unsigned) {
            try Checkpoint(note: Self.note, signedBy: other.key)
        }
        let changed = Self.note.replacing("\n3\n", with: "\n4\n")
        #expect(throws: Checkpoint.Defect.forged) {
            try Checkpoint(note: changed, signedBy: signer.key)
        }
        // Additional signatures by others are ignored.
        let cosigned = Self.note + "— witness.example AAAAAAAAAAA=\n"
        #expect(throws: Never.self) { try Checkpoint(note: cosigned, signedBy: signer.key) }
    }

    @Test(arguments: [
        "", "\n", "a\n1\n\n\n", note.replacing("\n3\n", with: "\n03\n"), String(note.dropLast()),
        note.replacing("— ", with: "- "), note.replacing("re0D", with: "re0"), note + "x",
    ])
    func `what is no checkpoint is refused`(note: String) {
        #expect(throws: Checkpoint.Defect.malformed) {
            try Checkpoint(note: note, signedBy: signer.key)
        }
    }

    @Test func `a proof leads from a leaf entry to the checkpoint`() throws {
        let leaves = Leaves(["a", "b", "c"].map { Digest(SHA256().hash([0] + $0.utf8)) })
        var hash = TreeHash()
        let note = Checkpoint(
            origin: signer.key.name, root: TreeRoot(size: 3, hash: leaves.root(size: 3, &hash))
        ).signed(by: signer)
        let proof = InclusionProof(
            leafEntry: Array("b".utf8), leaf: 1, path: leaves.inclusion(of: 1, size: 3, &hash),
            note: note)
        let read = try #require(InclusionProof(proof.text))
        #expect(read == proof)
        let root = try Checkpoint(note: note, signedBy: signer.key).root
        #expect(root.size == 3 && read.leads(to: root))
        let other = InclusionProof(
            leafEntry: Array("c".utf8), leaf: 1, path: proof.path, note: note)
        #expect(!other.leads(to: root))
        #expect(InclusionProof(proof.text.replacing("index 1", with: "index 01")) == nil)
        #expect(InclusionProof("c2sp.org/tlog-proof@v1\n") == nil)
    }
}
