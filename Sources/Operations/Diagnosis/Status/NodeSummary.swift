import Bytes
import Times

/// A node's state and position in the words of the Cluster tab and of `daybook status`.
package struct NodeSummary: StatusObject {
    /// The name of a listed host.
    package var name: String?
    package var state: String = ""
    package var position: String = ""
    /// A sentence that explains an unusual state or an unknown position.
    package var note: String?
    /// The free space, and how long it lasts.
    package var space: String?

    package init() {}

    package init(_ node: NodeView, in view: ClusterView) {
        name = view.hostName(of: node.id)
        state = Self.state(node, view)
        position = Self.position(node, view)
        note = Self.note(node, view)
        space = Self.space(node.storage)
    }

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.optional("name", &name)
        coder.member("state", &state)
        coder.member("position", &position)
        coder.optional("note", &note)
        coder.optional("space", &space)
    }

    private static func space(_ disk: StorageView) -> String? {
        guard disk.totalBytes > 0 else { return nil }
        let period = disk.daysLeft.map {
            $0 < 730 ? "about \(Counted.text($0, "day"))" : $0 < 7_300 ? "years" : "decades"
        }
        return ByteText.text(Int(clamping: disk.freeBytes))
            + (period.map { ", enough for \($0)" } ?? "")
    }

    private static func state(_ node: NodeView, _ view: ClusterView) -> String {
        if node.awaitsJoin { return "Invited" }
        if let volume = node.volume {
            return volume == NodeView.emptyVolume ? "Empty" : "Other store"
        }
        if !node.isReachable { return view.isDown(node) ? "Down" : "Not reached" }
        if node.id == view.leader { return "Leader" }
        if node.isCutOff { return "Cut off" }
        if node.isVoter == false { return "Learner" }
        return view.leader ?? view.unreachedLeader == nil ? "Running" : "Follower"
    }

    private static func position(_ node: NodeView, _ view: ClusterView) -> String {
        if node.volume != nil { return "Has no events of this cluster" }
        guard let lag = view.confirmedLag(of: node) else { return "Position unknown" }
        guard view.hasAllEvents(node) else {
            return "\(Counted.text(lag, "log entry", "log entries")) behind"
        }
        // The disk of an unreachable node may be lost by now.
        return node.isReachable ? "Has all events" : "Has missed no event"
    }

    private static func note(_ node: NodeView, _ view: ClusterView) -> String? {
        if node.awaitsJoin { return "It has not joined yet." }
        if node.volume != nil { return "It runs, but takes no part." }
        guard node.isReachable else {
            if view.isRunning(node) { return "Other nodes still reach it." }
            guard let silence = node.silentMilliseconds else {
                return "It is not known when it was last heard."
            }
            let age = DurationText.text(seconds: max(silence / 1_000, 1), unitCount: 1)
            return "Last heard \(age) ago."
        }
        if node.isTransferring { return "It is copying another node's archive." }
        guard !view.serves, view.nodes.count > 1, node.nextSequence > 0 else { return nil }
        return "It has the log at least through sequence \(node.nextSequence - 1), "
            + "and may lack later events."
    }
}
