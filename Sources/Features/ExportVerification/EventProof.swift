import Bytes
import Records
package import Transparency

/// Verifies a `.tlog-proof` file: that one event is in a log.
package enum EventProof {
    /// Bytes of the file: the longest note and the longest path. A longer one is refused.
    package static let byteLimit: Int = Checkpoint.longestNote + 4_096

    /// Whether a file that begins with these bytes is meant as such a proof.
    package static func begins(_ bytes: [UInt8]) -> Bool {
        bytes.starts(with: InclusionProof.firstLine.utf8)
    }

    /// The lines of the verdict.
    package static func verify(_ bytes: [UInt8], keys: TrustedKeys) throws(ProofError) -> [String] {
        guard !hasEditedWhiteSpace(bytes) else {
            throw ProofError(
                "it is cut off, or its line ends or spaces were changed. "
                    + "Verify the file as the gateway sent it")
        }
        // Only one spelling of each hash and number is accepted.
        guard bytes.count <= byteLimit,
            let proof = InclusionProof(String(decoding: bytes, as: UTF8.self)),
            proof.text.utf8.elementsEqual(bytes)
        else { throw ProofError("it is damaged") }
        let signed: TrustedKeys.Verified = try keys.verify(note: Array(proof.note.utf8))
        guard proof.leads(to: signed.checkpoint.root) else {
            throw ProofError("its hashes do not lead from the event to the checkpoint")
        }
        let entry: [UInt8] = proof.leafEntry
        guard entry.count == Leaf.entryByteCount, entry[0] == Leaf.format,
            entry.span.littleEndian(UInt64.self, at: 1) == proof.leaf
        else { throw ProofError("its leaf is not that of event \(proof.leaf)") }
        let time = Timestamp(microseconds: entry.span.littleEndian(at: 9))
        let lines: [String] = [
            "event \(proof.leaf) is in the log \(signed.checkpoint.origin)",
            "recorded: \(RFC3339.text(time))",
            "checkpoint: \(Counted.text(signed.checkpoint.root.size, "event"))",
            "SHA-256 of salt and record: \(Digest(entry.span, at: 17))",
        ]
        return lines + signed.witnessLines + signed.uncheckedLines
    }

    /// Whether it has what editors, mail programs and shells leave: the format allows none of it.
    private static func hasEditedWhiteSpace(_ bytes: [UInt8]) -> Bool {
        bytes.last != 0x0A || bytes.dropLast().last == 0x0A || bytes.contains(0x0D)
            || zip(bytes, bytes.dropFirst()).contains { $0 == 0x20 && $1 == 0x0A }
    }
}
