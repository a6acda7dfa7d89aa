import Bytes
import CommandLine
import Diagnosis
import Linux
import Records
import SegmentLog

/// The steps that take a cluster back to a backup, and recover the newer events from one node's store.
struct ClusterRestoreSteps {
    let directory: StoreDirectory
    let members: [Member]
    let backup: String

    var text: String {
        "Let this node catch up, and stop Daybook on all hosts, on this one last. "
            + (directory.memberRoot.map(forHosts) ?? forSeparateNodes)
    }

    /// One host of `serve` becomes the new cluster, and the others join it.
    private func forHosts(root: String) -> String {
        let address = members.first { $0.id == directory.identity?.nodeID }?.address ?? "HOST:PORT"
        let restore =
            DamageAdvice.replacement(of: root, from: backup)
            + " --members \(ShellWord.quoted("1=\(address)"))"
        let join =
            Installation.local.joinsByList
            ? "Then empty the data directory of each other host, and start it: it joins by itself."
            : "Then move everything in the data directory of each other host elsewhere, run "
                + "`daybook host invite HOST` here, and `daybook host join` there."
        return "Here run `\(restore)`, start Daybook, and run the `daybook recover` that the "
            + "restore prints. \(join)"
    }

    /// Separate nodes keep their ids and addresses, and so their certificates.
    private var forSeparateNodes: String {
        let list = members.map { "\($0.id)=\($0.address)" }.joined(separator: ",")
        let found =
            "daybook init cluster --genesis new-genesis --admin-token-file new-admin-token "
            + "--members \(list.isEmpty ? "ID=HOST:PORT,…" : ShellWord.quoted(list))"
        let path = directory.disk.path
        let (data, old) = (ShellWord.quoted(path), ShellWord.quoted(path + ".old"))
        let restore =
            "mv -T \(data) \(old) && daybook restore \(ShellWord.quoted(backup)) --data \(data) "
            + "--genesis new-genesis --node \(directory.identity.map { "\($0.nodeID)" } ?? "ID") --keep-tokens "
            + "--old-store \(old)"
        return "Here run `\(found)`, and `\(restore)`. Copy the backups, \(old), new-genesis and "
            + "new-genesis.\(FileName.logKey) to the other nodes, and run the second command there, "
            + "with their own directory and --node, and that copy as --old-store. On every host, copy "
            + "the two files over the present genesis and \(StoredFile.keyCopyName), and start Daybook. "
            + "Then run `daybook recover \(old) --data \(data) --token-file new-admin-token` here. "
            + "Afterwards remove the old directories, which erasures do not reach."
    }
}
