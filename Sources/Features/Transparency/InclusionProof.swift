package import Bytes
import Crypto

/// That an event is in the log, for who has nothing but the log's key (C2SP tlog-proof).
package struct InclusionProof: Equatable, Sendable {
    package static let firstLine = "c2sp.org/tlog-proof@v1"

    /// The leaf entry of the event, from which its hash is made.
    package let leafEntry: [UInt8]
    /// Its sequence.
    package let leaf: UInt64
    package let path: [Digest]
    /// A signed checkpoint.
    package let note: String

    package init(leafEntry: [UInt8], leaf: UInt64, path: [Digest], note: String) {
        self.leafEntry = leafEntry
        self.leaf = leaf
        self.path = path
        self.note = note
    }

    package var text: String {
        var lines = [
            Self.firstLine, "extra \(Base64.encode(leafEntry))", "index \(leaf)",
        ]
        lines += ProofHashes.lines(of: path)
        return lines.joined(separator: "\n") + "\n\n" + note
    }

    /// Reads what `text` made; nil when it is something else.
    package init?(_ text: String) {
        guard let gap = text.firstRange(of: "\n\n") else { return nil }
        var lines = text[..<gap.lowerBound].split(
            separator: "\n", omittingEmptySubsequences: false)[...]
        guard lines.popFirst().map(String.init) == Self.firstLine,
            let extra = lines.popFirst(), extra.hasPrefix("extra "),
            let entry = Base64.decode(String(extra.dropFirst(6))),
            let index = lines.popFirst(), index.hasPrefix("index "),
            let leaf = UInt64(index.dropFirst(6)), index == "index \(leaf)", lines.count <= 64
        else { return nil }
        guard let path = ProofHashes.parse(lines) else { return nil }
        self.init(
            leafEntry: entry, leaf: leaf, path: path, note: String(text[gap.upperBound...]))
    }

    /// Whether its hashes lead from the event to this root.
    package func leads(to root: TreeRoot) -> Bool {
        let hash = SHA256()
        hash.begin()
        hash.update([0] + leafEntry)
        var treeHash = TreeHash()
        return TreeProof.isIncluded(
            hash.finishDigest(), at: leaf, size: root.size, root: root.hash, path: path, &treeHash)
    }
}
