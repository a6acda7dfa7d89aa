import Records
import Times

/// Finds problems with signing keys, checkpoints and witnesses in `GET /v1/cluster`.
struct SigningFindings {
    /// Failed requests in a row from which a witness is reported.
    private static let witnessFailures: UInt64 = 3

    private let examination: ClusterExamination
    /// The nodes that report on signing. Older ones do not.
    private let nodes: [NodeView]

    init(_ examination: ClusterExamination) {
        self.examination = examination
        nodes = examination.nodes.filter { $0.hasLogKey != nil }
    }

    private var signers: [NodeView] { nodes.filter { $0.hasLogKey == true } }

    /// The cluster has never signed, which may be intended.
    private var isUnsigned: Bool {
        signers.isEmpty && nodes.allSatisfy { $0.signedEvents ?? 0 == 0 }
    }

    var findings: [Finding] {
        witnesses(of: nil) + (isUnsigned ? [] : missingKeys + differentKeys + stall)
    }

    var warnings: [String] {
        guard isUnsigned, nodes.count == examination.nodes.count(where: \.isReachable),
            !nodes.isEmpty
        else { return [] }
        return [
            "No node has the log's key (tlog-key), so there are no checkpoints and no proofs. "
                + "`daybook tlog create-key --help` says how to make one."
        ]
    }

    private var missingKeys: [Finding] {
        let meaning: String =
            signers.isEmpty
            ? "Events are safe, but there are no checkpoints and no proofs."
            : "Other nodes sign for it, and proofs stop if they are down."
        return nodes.filter { $0.hasLogKey == false }.map { node in
            Finding(
                .logKeyMissing, node: examination.id(node),
                problem: "\(examination.title(node)) has no usable tlog-key.",
                meaning: meaning + " Copy the log's key to tlog-key in its directory, then restart "
                    + "it. If the file is there, the node's log says what is wrong. If no copy is "
                    + "left, `daybook tlog create-key` makes a new one, which verifiers must be given.",
                host: examination.host(node), step: examination.installation.restart(.node))
        }
    }

    private var differentKeys: [Finding] {
        guard Set(signers.map(\.logKeyID)).count > 1 else { return [] }
        let keys: [String] = signers.map {
            "node \(examination.id($0)) has \($0.logKeyID ?? "-")"
        }
        return [
            Finding(
                .logKeysDiffer,
                problem: "The nodes have different signing keys: \(keys.joined(separator: ", ")).",
                meaning: "Checkpoints are signed with a different key whenever the leader "
                    + "changes, and verifiers reject them. Copy one tlog-key to every node, "
                    + "and restart those that had another.",
                step: examination.installation.restart(.node))
        ]
    }

    /// A finding if signing has stalled. Only the leader's report counts: a follower that lags or
    /// is cut off has findings of its own.
    private var stall: [Finding] {
        guard let node = nodes.first(where: { $0.id == examination.view.leader }),
            node.isSigningStalled == true
        else { return [] }
        let trees: [String] = examination.nodes.filter(\.isReachable).map {
            "\($0.treeEvents ?? 0) on node \(examination.id($0))"
        }
        return [
            Finding(
                .signingStalled,
                problem: "No checkpoint was signed for "
                    + "\(DurationText.text(seconds: node.unsignedSeconds ?? 0, unitCount: 2)): "
                    + "\(node.signedEvents ?? 0) of "
                    + "\(node.nextSequence) events are signed.",
                meaning: "The unsigned events are safe, but have no proofs. Signing needs the "
                    + "key, and a majority of the nodes with the same Merkle tree. Events in "
                    + "the trees: \(trees.joined(separator: ", ")).",
                host: examination.host(node), step: examination.installation.journal(.node))
        ]
    }

    /// Each gateway has its own witnesses. `gateway`: nil for the one that is examined first.
    func witnesses(of gateway: (url: String, host: String)?) -> [Finding] {
        examination.view.witnesses.compactMap { witness in
            let title: String =
                "The witness \(witness.name)"
                + (gateway.map { " of \($0.url)" } ?? "")
            let step = examination.installation.journal(.gateway, "-g witness")
            if let events = witness.conflictEvents {
                return Finding(
                    .witnessConflict, subject: witness.name,
                    problem: "\(title) has a checkpoint of "
                        + "\(events) events, which this log does "
                        + "not continue.",
                    meaning: "The log was rolled back or changed, or its key signed another log. "
                        + "Signed events may be missing. Keep all backups, and ask the "
                        + "witness's operator for the signed checkpoint.",
                    host: gateway?.host, step: step)
            }
            let failures = witness.failures
            guard failures >= Self.witnessFailures else { return nil }
            let error = witness.error.map { ": \($0)" }
            return Finding(
                .witnessFailing, subject: witness.name,
                problem: "\(title) has failed \(failures) requests in a row\(error ?? "").",
                meaning: "Nothing is lost, but new checkpoints and proofs lack its cosignature.",
                host: gateway?.host, step: step)
        }
    }
}
