import Bytes
import Records
import Times

/// A `ClusterView` in words, for `status` and `doctor`. Phrases begin in lower case and have no
/// full stop.
package enum LinkText {
    /// `node 1`, `nodes 1 and 2`, `nodes 1, 2 and 3`; with `or`: `node 1 or 2`.
    package static func nodes(_ ids: [UInt64], joinedBy word: String = "and") -> String {
        guard let last = ids.last else { return "no node" }
        guard ids.count > 1 else { return "node \(last)" }
        let rest = ids.dropLast().map { "\($0)" }.joined(separator: ", ")
        return "\(word == "and" ? "nodes" : "node") \(rest) \(word) \(last)"
    }

    package static func sentence(_ phrase: String) -> String {
        phrase.prefix(1).uppercased() + phrase.dropFirst() + "."
    }

    /// Says that these servers are too old to speak with this release, and what to do.
    package static func restartAdvice(for nodes: [UInt64], andGateway: Bool = false) -> String? {
        let names = (nodes.isEmpty ? [] : [Self.nodes(nodes)]) + (andGateway ? ["the gateway"] : [])
        guard !names.isEmpty else { return nil }
        let verb = nodes.count + (andGateway ? 1 : 0) == 1 ? "runs" : "run"
        return "\(names.joined(separator: " and ")) \(verb) a release that is too old for a "
            + "rolling upgrade: \(PeerVersion.restartRemedy)"
    }

    /// The same for all servers of a view; nil if each can speak with this release.
    package static func restartAdvice(_ view: ClusterView) -> String? {
        restartAdvice(
            for: view.nodes.filter(\.hasRetiredProtocol).map(\.id),
            andGateway: view.hasRetiredGateway)
    }

    /// The same for the gateway alone, as a sentence. Nodes that are too old have findings.
    package static func olderGatewayWarning(_ view: ClusterView) -> String? {
        restartAdvice(for: [], andGateway: view.hasRetiredGateway).map(sentence)
    }

    /// Why the gateway takes no events, where it has no serving leader.
    package static func noService(_ view: ClusterView) -> String {
        if let exclusion = view.exclusion { return exclusion.phrase }
        if let leader = view.unreachedLeader {
            return "\(view.names([leader])) leads, and this gateway does not reach it"
        }
        if view.serves, view.isFounding { return ClusterView.foundingPhrase }
        if let leader = view.leader {
            return "\(view.names([leader])) leads, and does not serve yet"
        }
        let reached = view.voters.count(where: \.isReachable)
        guard reached == view.voters.count else {
            return "this gateway reaches \(reached) of \(Counted.text(view.voters.count, "node")), "
                + "and knows of no leader"
        }
        return "no node leads with a majority behind it"
    }

    /// Whether the cluster survives the loss of one more node; nil without a leader.
    package static func tolerance(_ view: ClusterView) -> String? {
        guard view.leader != nil, view.exclusion == nil else { return nil }
        return switch view.survivesNodeLoss {
        case true? where view.clients?.state == .failing:
            "clients may be unable to post after the loss of a host"
        case true?: "the cluster survives the loss of any one node"
        case false?:
            "the cluster does not survive the loss of "
                + view.names(view.criticalNodes ?? [], joinedBy: "or")
        case nil: "it is unknown whether the cluster survives the loss of a node"
        }
    }

    /// Describes the broken links between nodes. Nodes that miss the same peers share a phrase.
    package static func cuts(among chosen: [NodeView], in view: ClusterView) -> [String] {
        let ids = chosen.map(\.id)
        var groups: [(receivers: [UInt64], senders: [UInt64])] = []
        for node in chosen {
            let senders = node.doesNotHear.filter(ids.contains)
            if let index = groups.firstIndex(where: { $0.senders == senders }) {
                groups[index].receivers.append(node.id)
            } else if !senders.isEmpty {
                groups.append(([node.id], senders))
            }
        }
        return groups.map {
            "\(view.names($0.receivers)) \($0.receivers.count == 1 ? "does" : "do") not hear "
                + view.names($0.senders)
        }
    }

    /// The links of which nothing is known, and why; nil if there are none.
    package static func unknownLinks(_ view: ClusterView) -> String? {
        let pairs = view.pairs(linked: nil)
        guard !pairs.isEmpty else { return nil }
        let list = pairs.map { "\($0.0.id) and \($0.1.id)" }.joined(separator: ", ")
        return "whether nodes \(list) hear each other (a node may have just started or joined)"
    }

    /// The link's own error as a sentence after a space; empty if there is none.
    static func lastAttempt(_ node: NodeView) -> String {
        node.linkError.map { " The gateway's last attempt to reach it: \($0)." } ?? ""
    }

    static let unconfirmedPosition: String = "has not told the leader how much of the log it has"

    static func stall(_ node: NodeView, in view: ClusterView) -> String {
        let lag = view.confirmedLag(of: node) ?? 0
        return (lag > 0 ? "lacks \(Counted.text(lag, "entry", "entries")), and " : "")
            + "has made no progress for "
            + DurationText.text(milliseconds: node.noProgressMilliseconds ?? 0)
    }

    /// The lines of `daybook status` that are no findings.
    package static func lines(_ view: ClusterView) -> [String] {
        let isWhole = view.nodes.allSatisfy {
            $0.hears.count == view.nodes.count - 1 && $0.answersLeader != false
        }
        return [
            tolerance(view), view.uncheckedClients, unknownLinks(view).map { "unknown: \($0)" },
            view.nodes.count > 1 && isWhole ? "all nodes hear each other" : nil,
        ].compactMap(\.self)
    }
}
