import Bytes
import CommandLine
import Diagnosis
import Linux
import Records
import SegmentLog

/// The repairs of a node that has peers to copy from.
struct PeerAdvice {
    let directory: StoreDirectory
    /// Empty if the log no longer names them.
    let members: [Member]

    private var path: String { ShellWord.quoted(directory.disk.path) }

    /// `isAtStart`: a start meets the damage by itself. Elsewhere the scrubber has to find it.
    func fetch(isAtStart: Bool) -> (meaning: String, command: String) {
        let meaning = "If it is intact elsewhere, the node fetches the damaged part from its peers"
        let command =
            directory.memberRoot.map { "daybook serve --data \(ShellWord.quoted($0))" }
            ?? "daybook node --data \(path)"
        return isAtStart
            ? (
                "\(meaning) when you start it with its usual user and settings.",
                directory.memberRoot == nil ? command : Installation.serve.restart(.node).command
            )
            : (
                "\(meaning) when it next reads it. \(DamageAdvice.scrubbing)",
                "\(command) --scrub-period-s 1"
            )
    }

    var rejoin: (meaning: String, command: String) {
        let node = directory.identity?.nodeID
        let address = members.first { $0.id == node }?.address
        if let root = directory.memberRoot {
            return (
                "Never copy this node's own files from another node. \(Installation.local.replacementSteps(root)) "
                    + "If the other hosts are no majority, `daybook restore` makes a new cluster "
                    + "from this directory instead.", Installation.local.replacementCommand(address)
            )
        }
        let genesis = KeyChecks(directory).nearbyGenesis
        let id = node.map { "\($0)" } ?? "ID"
        let steps = [
            "daybook member remove \(id)", "old=\(path)/set-aside-$(date -u +%Y-%m-%dT%H%M%SZ)",
            "mkdir \"$old\"",
            "find \(path)/ -maxdepth 1 -type f ! -name \(FileName.logKey) ! -name 'genesis*' "
                + "! -name \(StoredFile.tokenName) -exec mv -t \"$old\" {} +",
            "daybook init node --join --node \(id) --genesis \(ShellWord.quoted(genesis ?? "GENESIS")) "
                + "--data \(path)", "chown -RH --reference=\(path) \(path)",
            "daybook member add \(id) --address \(ShellWord.quoted(address ?? "HOST:PORT"))",
        ]
        return (
            "Never copy this node's own files from another node. Stop it, and let it join its cluster "
                + "again with its present files moved aside. Then start it, and run `daybook member "
                + "promote \(id)`."
                + (address == nil ? " `daybook member list` shows its ID and HOST:PORT." : "")
                + (genesis == nil ? " GENESIS stands for the cluster's genesis file." : "")
                + " If the other nodes are no majority, `daybook restore` makes a new cluster from "
                + "this directory instead.", steps.joined(separator: " && ")
        )
    }
}
