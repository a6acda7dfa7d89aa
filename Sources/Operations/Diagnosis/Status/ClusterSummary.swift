import Bytes

/// The cluster's state in the words of the Cluster tab and of `daybook status`.
package struct ClusterSummary: StatusObject {
    package var headline: String = ""
    /// What happens next, or on the loss of another node; empty if there is nothing to add.
    package var outlook: String = ""

    package init() {}

    package init(_ examination: ClusterExamination) {
        headline =
            examination.takesEvents
            ? "Accepting events, \(Self.qualifier(examination))"
            : "Not accepting events: \(Self.obstacle(examination.view))"
        outlook = Self.outlook(examination)
    }

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("headline", &headline)
        coder.member("outlook", &outlook)
    }

    private static func qualifier(_ examination: ClusterExamination) -> String {
        if examination.view.isReplaced { return "but a new cluster was restored from this one" }
        let findings = examination.findings
        if findings.first?.severity != "critical", let down = downNodes(examination.view) {
            return "but \(down)"
        }
        let count = findings.count + examination.warnings.count
        return count == 0
            ? "with no known problem"
            : "but \(Counted.text(count, "problem needs", "problems need")) attention"
    }

    private static func obstacle(_ view: ClusterView) -> String {
        let isSingle = view.nodes.count == 1
        if let exclusion = view.exclusion { return exclusion.phrase }
        if view.serves {
            return view.isFounding
                ? ClusterView.foundingPhrase : isSingle ? "the disk is full" : "the disks are full"
        }
        if let leader = view.unreachedLeader {
            return "this server cannot reach \(view.names([leader])), which leads the cluster"
        }
        if !view.nodes.contains(where: \.isReachable) { return "this server reaches no node" }
        if isSingle { return "the server is not ready yet" }
        if let leader = view.leader { return "\(view.names([leader])) leads, but is not ready yet" }
        let silent = view.nodes.filter { !$0.isReachable && !$0.awaitsJoin }
        guard !silent.isEmpty else { return "the nodes have not chosen a leader" }
        return view.absence(of: silent, one: "does not answer", several: "do not answer")
    }

    private static func downNodes(_ view: ClusterView) -> String? {
        let down = view.nodes.filter(view.isDown)
        return down.isEmpty ? nil : view.absence(of: down, one: "is down", several: "are down")
    }

    private static func outlook(_ examination: ClusterExamination) -> String {
        let view = examination.view
        if view.isReplaced { return "Events that are sent here do not reach the new cluster." }
        if view.unreachedLeader != nil, !view.serves {
            return "The cluster's other addresses may still accept events."
        }
        if view.serves, view.disksAreFull {
            return "Stored events are safe. "
                + "New ones are accepted as soon as there is free space."
        }
        guard examination.takesEvents else {
            return "Events that were refused must be sent again later."
        }
        return view.nodes.count > 1 ? tolerance(view) : ""
    }

    private static func tolerance(_ view: ClusterView) -> String {
        if view.survivesNodeLoss == false {
            let critical = view.names(view.criticalNodes ?? [], joinedBy: "or")
            return "If \(critical) fails, Daybook stops accepting events."
        }
        if view.clients?.state == .failing {
            return "If a server fails, clients may be unable to send events to the others."
        }
        guard view.survivesNodeLoss == true else {
            return "Not every node reports its connections, so it is unknown whether Daybook "
                + "would go on if one failed."
        }
        return "If any one node fails, Daybook still accepts events."
            + (view.uncheckedClients.map { " " + LinkText.sentence($0) } ?? "")
    }
}
