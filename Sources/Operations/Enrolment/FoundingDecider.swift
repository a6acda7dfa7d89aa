package import BugZoo
import Records

/// Decides whether a host with a vacant volume joins a cluster, founds one, or waits.
///
/// A lost volume looks like a first start, and a second cluster would take the clients of the first.
/// So the host asks all other listed hosts in rounds, and after each round:
///
/// 1. It joins if a response has an invitation.
/// 2. It waits unless it is the first on the list, and every host has said that it is empty. A
///    majority is not enough, because two lost volumes would outvote the one with the events.
/// 3. It founds after two such rounds in a row with the same processes. A process never loses its
///    store, so between the two rounds all volumes were empty at the same moment.
package struct FoundingDecider: Sendable {
    package enum Step: Equatable, Sendable {
        case join(invitation: String, isFounding: Bool)
        case found
        /// The next round may begin at once.
        case confirm
        case wait(reason: String)
    }

    private let bugs: PlantedBugs
    /// The processes of the last round, if it found every volume empty.
    private var emptyProcesses: [Identifier]?

    package init(bugs: PlantedBugs = PlantedBugs()) { self.bugs = bugs }

    /// `replies` has one for each of `host.others`, all asked for after the last call.
    package mutating func decide(_ host: EnrolmentHost, replies: [String: EnrolmentReply]) -> Step {
        let earlier = emptyProcesses.take()
        let messages = host.others.compactMap { replies[$0]?.message }
        if let inviter = messages.first(where: { !$0.invitation.isEmpty }) {
            return .join(invitation: inviter.invitation, isFounding: inviter.isFounding)
        }
        let empty = messages.filter { $0.volume == .empty && $0.release == host.release }
        let needed = bugs.contains(.foundingByMajority) ? host.hosts.count / 2 : host.others.count
        guard host.volume == .empty, empty.count >= needed else {
            return .wait(reason: Self.obstacles(host, replies))
        }
        guard host.name == host.hosts[0] else {
            return .wait(reason: "all volumes are empty, and \(host.hosts[0]) founds the cluster")
        }
        emptyProcesses = empty.map(\.process)
        return emptyProcesses == earlier || bugs.contains(.foundingAfterOneRound)
            ? .found : .confirm
    }

    private static func obstacles(_ host: EnrolmentHost, _ replies: [String: EnrolmentReply])
        -> String
    {
        let messages = host.others.compactMap { replies[$0]?.message }
        if let stated = messages.first(where: { !$0.obstacle.isEmpty }) { return stated.obstacle }
        var parts = describe(host.volume).map { ["this host \($0)"] } ?? []
        for name in host.others {
            switch replies[name] {
            case .answered(let message) where message.release != host.release:
                parts.append("\(name) runs release \(message.release), not \(host.release)")
            case .answered(let message):
                parts += describe(message.volume).map { ["\(name) \($0)"] } ?? []
            case .silent(let reason), .mismatched(let reason): parts.append("\(name) \(reason)")
            case nil: break
            }
        }
        let volumes = messages.map(\.volume) + [host.volume]
        let facts = parts.joined(separator: "; ")
        guard messages.count == host.others.count, volumes.allSatisfy(\.isVacant),
            volumes.contains(where: { $0 != .empty })
        else {
            return facts
        }
        let newest = zip(messages.map(\.sender) + [host.name], volumes.map(\.newestBackup))
            .filter { !$1.isEmpty }.max { $0.1 < $1.1 }
        let restore = newest.map {
            ", or run `daybook restore` on \($0.0), which has the newest backup"
        }
        return facts + ". So a cluster has existed, and no host has its store. Mount the volumes"
            + "\(restore ?? ""). To start without events, delete all volumes and backups"
    }

    private static func describe(_ volume: VolumeState) -> String? {
        switch volume {
        case .empty: nil
        case .emptyWithBackups(let newest):
            "is empty, with backups" + (newest.isEmpty ? "" : " until \(newest.prefix(19))Z")
        case .joining: "has not finished joining"
        case .store: "has a store"
        }
    }
}
