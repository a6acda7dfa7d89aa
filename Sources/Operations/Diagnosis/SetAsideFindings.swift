import Bytes

/// A set-aside store in `GET /v1/cluster`.
package struct ReportedStore {
    package let node: NodeView
    package let path: String
    let isFromRepair: Bool
    let mayHoldErased: Bool

    /// The command that lists what this store and the others beside it have.
    var recoveryCommand: String {
        let parent = path.lastIndex(of: "/").map { String(path[..<$0]) } ?? ""
        return ClusterExamination.recoveryCommand(parent.isEmpty ? path : parent)
    }

    package static func all(in status: ClusterView) -> [ReportedStore] {
        status.nodes.flatMap { node in
            node.setAside.map { store in
                ReportedStore(
                    node: node, path: store.path, isFromRepair: store.cause == "repair",
                    mayHoldErased: store.mayHoldErased)
            }
        }
    }
}

extension ClusterExamination {
    /// Stores that the operator replaced on purpose, and that no erasure concerns yet.
    var setAsideWarnings: [String] {
        ReportedStore.all(in: view).filter { !$0.isFromRepair && !$0.mayHoldErased }.map {
            "A restore moved the previous store to \($0.path) on \(host($0.node)). Erasures and "
                + "retention do not reach it. Before you delete it, `\($0.recoveryCommand)` "
                + "lists what only old stores have." + installation.deletionHint
        }
    }

    mutating func lookAtSetAsideStores() {
        for store in ReportedStore.all(in: view) {
            if store.isFromRepair { findings.append(logSetAside(store)) }
            if store.mayHoldErased { findings.append(unfinishedErasure(store)) }
        }
    }

    private func logSetAside(_ store: ReportedStore) -> Finding {
        Finding(
            .logSetAside, node: id(store.node), subject: store.path,
            problem: "\(title(store.node)) had a log that differed from the majority's, or was "
                + "damaged. It is set aside in \(store.path).",
            meaning: "If the other nodes' disks were rolled back, that is the only copy of some "
                + "acknowledged events until they are recovered. \(Self.recoverySteps) "
                + "Once the command lists nothing that you need, delete the old store."
                + installation.deletionHint,
            host: host(store.node), command: store.recoveryCommand)
    }

    private func unfinishedErasure(_ store: ReportedStore) -> Finding {
        Finding(
            .erasureUnfinished, node: id(store.node), subject: store.path,
            problem: "Erasures are not finished: \(store.path) may still have erased events.",
            meaning:
                "Daybook never changes a store that was set aside. Until it is recovered, it may "
                + "have events that exist nowhere else. \(Self.recoverySteps) "
                + "Once the command lists nothing that you need, delete the store: "
                + "`rm -r \(ShellWord.quoted(store.path))`." + installation.deletionHint,
            host: host(store.node), command: store.recoveryCommand)
    }

    static let recoverySteps: String =
        "The command lists the events, erasures, holds and revocations that the cluster lacks. To bring "
        + "them back, give it an administrator's --token-file in place of --dry-run."

    static func recoveryCommand(_ directory: String) -> String {
        "daybook recover \(ShellWord.quoted(directory)) --dry-run"
    }
}
