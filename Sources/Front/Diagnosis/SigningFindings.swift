import JSON
import Records
import Times

/// What `GET /v1/cluster` shows about signing keys, checkpoints and witnesses.
struct SigningFindings {
    /// Failed requests in a row from which a witness is reported.
    private static let witnessFailures: UInt64 = 3

    private let examination: ClusterExamination
    /// The nodes that report on signing. Older ones do not.
    private let nodes: [Int]

    init(_ examination: ClusterExamination) {
        self.examination = examination
        nodes = examination.nodes.filter { examination.answer.member("has_log_key", $0) != nil }
    }

    private var answer: JSONAnswer { examination.answer }
    private var signers: [Int] { nodes.filter { answer.isTrue("has_log_key", $0) } }

    /// The cluster has never signed, which may be intended.
    private var isUnsigned: Bool {
        signers.isEmpty && nodes.allSatisfy { examination.number("signed_events", $0) == 0 }
    }

    var findings: [Finding] {
        witnesses(of: nil) + (isUnsigned ? [] : missingKeys + differentKeys + stall)
    }

    var warnings: [String] {
        guard isUnsigned, nodes.count == examination.nodes.count(where: examination.isReachable),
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
        return nodes.filter { !answer.isTrue("has_log_key", $0) }.map { node in
            Finding(
                .logKeyMissing, node: examination.id(node),
                problem: "\(examination.title(node)) has no usable tlog-key.",
                meaning: meaning + " Copy the log's key to tlog-key in its directory, then restart "
                    + "it. If the file is there, the node's log says what is wrong. If no copy is "
                    + "left, `daybook tlog create-key` makes a new one, which verifiers must be given.",
                host: examination.host(node), command: "systemctl restart daybook-node")
        }
    }

    private var differentKeys: [Finding] {
        guard Set(signers.map { answer.text("log_key_id", $0) }).count > 1 else { return [] }
        let keys: [String] = signers.map {
            "node \(examination.id($0)) has \(answer.text("log_key_id", $0))"
        }
        return [
            Finding(
                .logKeysDiffer,
                problem: "The nodes have different signing keys: \(keys.joined(separator: ", ")).",
                meaning: "Checkpoints are signed with a different key whenever the leader "
                    + "changes, and verifiers reject them. Copy one tlog-key to every node, "
                    + "and restart those that had another.",
                command: "systemctl restart daybook-node")
        ]
    }

    /// By the leader's report: a follower that lags or is cut off has findings of its own.
    private var stall: [Finding] {
        let leader: String = answer.text("leader", examination.root)
        guard let node = nodes.first(where: { examination.id($0) == leader }),
            answer.isTrue("signing_stalled", node)
        else { return [] }
        let trees: [String] = examination.nodes.filter(examination.isReachable).map {
            "\(examination.number("tree_events", $0)) on node \(examination.id($0))"
        }
        return [
            Finding(
                .signingStalled,
                problem: "No checkpoint was signed for "
                    + "\(DurationText.text(seconds: examination.number("unsigned_seconds", node), unitCount: 2)): "
                    + "\(examination.number("signed_events", node)) of "
                    + "\(examination.number("next_sequence", node)) events are signed.",
                meaning: "The unsigned events are safe, but have no proofs. Signing needs the "
                    + "key, and a majority of the nodes with the same Merkle tree. Events in "
                    + "the trees: \(trees.joined(separator: ", ")).",
                host: examination.host(node), command: "journalctl -u daybook-node -n 50")
        ]
    }

    /// Each gateway has its own witnesses. `gateway`: nil for the one that is examined first.
    func witnesses(of gateway: (url: String, host: String)?) -> [Finding] {
        answer.elements("witnesses", examination.root).compactMap { witness in
            let title: String =
                "The witness \(answer.text("name", witness))"
                + (gateway.map { " of \($0.url)" } ?? "")
            let command: String = "journalctl -u daybook-gateway -g witness"
            if answer.member("conflict_events", witness) != nil {
                return Finding(
                    .witnessConflict,
                    problem: "\(title) has a checkpoint of "
                        + "\(answer.text("conflict_events", witness)) events, which this log does "
                        + "not continue.",
                    meaning: "The log was rolled back or changed, or its key signed another log. "
                        + "Signed events may be missing. Keep all backups, and ask the "
                        + "witness's operator for the signed checkpoint.",
                    host: gateway?.host, command: command)
            }
            let failures: UInt64 = examination.number("failures", witness)
            guard failures >= Self.witnessFailures else { return nil }
            let error: String? = answer.member("error", witness).map { _ in
                ": \(answer.text("error", witness))"
            }
            return Finding(
                .witnessFailing,
                problem: "\(title) has failed \(failures) requests in a row\(error ?? "").",
                meaning: "Nothing is lost, but new checkpoints and proofs lack its cosignature.",
                host: gateway?.host, command: command)
        }
    }
}
