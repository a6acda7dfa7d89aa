import Bytes
import Linux
import Records
import Transparency

/// `daybook verify FILE`: whether an event is in a log, without that log.
enum ProofCheck {
    private static let limit = 64 * 1_024

    /// nil when the file is no proof.
    static func run(_ path: String, _ arguments: Arguments) throws -> ExitCode? {
        guard let bytes = try? SmallFile.read(path, limit: limit),
            bytes.starts(with: InclusionProof.firstLine.utf8)
        else { return nil }
        guard let text = arguments.value("key") else {
            throw UsageError("--key is missing: the log's key, as its gateway's /tlog/vkey says it")
        }
        let key = try LogKey(flag: text)
        guard let proof = InclusionProof(String(decoding: bytes, as: UTF8.self)) else {
            return refuse(path, "it is damaged")
        }
        let checkpoint: Checkpoint
        do throws(InclusionProof.Defect) {
            checkpoint = try proof.verified(by: key)
        } catch {
            return refuse(path, error.reason)
        }
        guard let event = ProvenEvent(proof) else {
            return refuse(path, "its leaf is not that of event \(proof.leaf)")
        }
        StandardStream.output.write(
            """
            event \(proof.leaf) is in the log \(checkpoint.origin)
            recorded: \(event.recordedAt)
            checkpoint: \(Counted.text(Int(clamping: checkpoint.root.size), "event"))
            SHA-256 of salt and record: \(event.digest)

            """)
        return .done
    }

    private static func refuse(_ path: String, _ reason: String) -> ExitCode {
        StandardStream.output.write("\(path) proves nothing: \(reason)\n")
        return .refused
    }
}

/// What a leaf entry says of its event.
private struct ProvenEvent {
    let recordedAt: String
    let digest: Digest

    init?(_ proof: InclusionProof) {
        let entry = proof.leafEntry.span
        guard entry.count == Leaf.entryByteCount, entry[0] == Leaf.format,
            entry.littleEndian(UInt64.self, at: 1) == proof.leaf
        else { return nil }
        recordedAt = RFC3339.text(Timestamp(microseconds: entry.littleEndian(at: 9)))
        digest = Digest(entry, at: 17)
    }
}

extension InclusionProof.Defect {
    var reason: String {
        switch self {
        case .checkpoint(.malformed): "its checkpoint is damaged"
        case .checkpoint(.unsigned): "its checkpoint is not signed with this key"
        case .checkpoint(.forged): "the signature of its checkpoint is wrong"
        case .checkpoint(.unverifiable):
            "its signature cannot be checked here: OpenSSL has no Ed25519. Verify it on another host"
        case .path: "its hashes do not lead from the event to the checkpoint"
        }
    }
}
