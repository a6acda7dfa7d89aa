import Bytes

/// A set-aside store in `GET /v1/cluster`.
package struct ReportedStore {
    package let node: NodeView
    package let path: String
    let isFromRepair: Bool
    let mayHoldErased: Bool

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
                + "retention do not reach it. Delete it when you no longer need it."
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
                + "acknowledged events. \(Self.recoverySteps) Then delete both directories.",
            host: host(store.node), command: Self.recoveryCommand(store.path))
    }

    private func unfinishedErasure(_ store: ReportedStore) -> Finding {
        Finding(
            .erasureUnfinished, node: id(store.node), subject: store.path,
            problem: "Erasures are not finished: \(store.path) may still have erased events.",
            meaning: "Daybook never changes a store that was set aside. Recover what you need "
                + "from it first, because it may have events that exist nowhere else. Then delete it.",
            host: host(store.node), command: "rm -r \(ShellWord.quoted(store.path))")
    }

    static let recoverySteps: String =
        "The command makes a separate store of it. Start that with `daybook serve --data recovered "
        + "--listen 127.0.0.1:7500`, read it with `daybook replay --to http://127.0.0.1:7500 "
        + "--token-file recovered/admin-token`, and append the events that the cluster lacks. "
        + "A rollback also undoes erasures, holds and revocations, so erased events may be readable "
        + "again. Replay with --resource administration to see them, and repeat each."

    static func recoveryCommand(_ directory: String) -> String {
        "daybook restore \(ShellWord.quoted(directory)) --data recovered"
    }
}
