import Bytes
import CommandLine
import Diagnosis
import JSON

/// Puts into words which members have replaced their files, by `old_files` of `GET /v1/cluster`.
struct CheckedNodes {
    /// Nodes that reported that they have the new files, and no old one.
    let checked: [UInt64]
    /// Nodes that the gateway does not reach.
    let unchecked: [UInt64]
    /// Nodes that respond and are not done, each with the reason.
    private let pending: [OldFilesView.Pending]
    /// Nodes that left the cluster while the command waited. They count as unchecked.
    private let removed: [UInt64]
    /// Stores that no compaction changes. Their nodes count as unchecked, and are not waited for.
    let setAside: [ReportedStore]

    init(_ cluster: ClusterState) {
        removed = cluster.removedNodes
        setAside = ReportedStore.all(in: cluster.view)
        pending = cluster.oldFiles.pending
        let late = pending.map(\.node)
        checked = cluster.view.nodes.filter { $0.isReachable && !late.contains($0.id) }.map(\.id)
        unchecked = cluster.view.nodes.filter { !$0.isReachable }.map(\.id)
    }

    /// An erasure is done only when no node may still have the bytes.
    var exitCode: ExitCode {
        unchecked.isEmpty && removed.isEmpty && setAside.isEmpty ? .done : .notReady
    }

    var responding: [UInt64] { checked + pending.map(\.node) }

    /// The nodes that are not known to be done, as clauses that continue a sentence.
    var obstacles: String {
        pending.map { row in
            "; node \(row.node) still has its old files\(row.reason.map { " (\($0))" } ?? "")"
        }.joined()
            + unchecked.map { "; node \($0) does not answer" }.joined()
    }

    /// The subject of a sentence that says where something is gone.
    var noFile: String {
        setAside.isEmpty
            ? "no file of a node that answers" : "no file in use by a node that answers"
    }

    /// A line for each node that may still have `what`.
    func warnings(mayHave what: String) -> String {
        unchecked.map { id in
            "node \(id) does not answer and may still have \(what), until it has caught up\n"
        }.joined()
            + removed.map { id in
                "node \(id) was removed meanwhile and may still have \(what): delete its "
                    + "directory\n"
            }.joined() + setAsideWarnings(mayHave: what)
    }

    func setAsideWarnings(mayHave what: String) -> String {
        setAside.map { store in
            "not finished: the old data directory \(Printable.text(store.path)) of node \(store.node.id) "
                + "may still have \(what). Recover what you need from it, and delete it\n"
        }.joined()
    }

    var json: JSONObject {
        let unfinished = Set(unchecked + removed + setAside.map(\.node.id))
        return [
            "checked_nodes": checked.filter { !unfinished.contains($0) },
            "unchecked_nodes": unfinished.sorted(),
            "set_aside": setAside.isEmpty ? nil : setAside.map(\.path),
        ]
    }
}
