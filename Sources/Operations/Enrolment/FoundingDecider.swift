package import BugZoo
import Records

/// Decides whether a host with a vacant volume joins a cluster, founds one, or waits, and when the
/// store of a new cluster may start.
///
/// A lost volume looks like a first start, and a second cluster would take the clients of the first.
/// So the host asks all other listed hosts in rounds, and after each round:
///
/// 1. It joins if a response has an invitation.
/// 2. It waits unless it is the first on the list, and every host has said that it is empty. A
///    majority is not enough, because two lost volumes would outvote the one with the events.
/// 3. It founds after two such rounds in a row with the same processes. A process never loses its
///    store, so between the two rounds all volumes were empty at the same moment.
/// 4. A restore is a founding too. The store of a new cluster starts once another host has joined it,
///    or else once its host and the vacant ones are three and a majority, and no host has another
///    store. The old cluster then has no majority.
package struct FoundingDecider: Sendable {
    package enum Step: Equatable, Sendable {
        case join(invitation: String, isFounding: Bool)
        case found
        case start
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
        guard host.volume.isVacant else { return Self.start(host, replies) }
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

    private static func start(_ host: EnrolmentHost, _ replies: [String: EnrolmentReply]) -> Step {
        guard host.volume != .store(.unknown) else {
            return .wait(reason: "a restore did not finish. Run it again")
        }
        let messages = host.others.compactMap { replies[$0]?.message }
        if messages.contains(where: { $0.volume == host.volume }) { return .start }
        let stores = messages.filter { !$0.volume.isVacant }.map(\.sender)
        guard stores.isEmpty else {
            return .wait(
                reason:
                    "this host has a new cluster, as after a restore, but another one still has "
                    + "the old store: \(stores.joined(separator: ", ")). To go on, stop all such hosts, "
                    + "keep copies of their volumes for `daybook recover`, and give them empty ones. "
                    + "To keep the old cluster instead, give this host an empty volume")
        }
        guard messages.count < max(AdmissionDecider.leastVoters - 1, host.hosts.count / 2) else {
            return .start
        }
        return .wait(
            reason: "a new cluster accepts no events until three hosts vote: "
                + facts(host, replies).joined(separator: "; "))
    }

    private static func obstacles(_ host: EnrolmentHost, _ replies: [String: EnrolmentReply])
        -> String
    {
        let messages = host.others.compactMap { replies[$0]?.message }
        let copies = KnownCopies(host, replies: replies)
        if let stated = messages.first(where: { !$0.obstacle.isEmpty }) {
            return stated.obstacle + (copies.map { " " + $0.advice } ?? "")
        }
        let facts = facts(host, replies)
        guard let copies, messages.count == host.others.count,
            messages.allSatisfy({ $0.volume.isVacant && $0.release == host.release })
        else { return facts.joined(separator: "; ") }
        return (facts + ["no host has a store"]).joined(separator: "; ")
            + ", and none is founded while an earlier cluster may exist. \(copies.advice)"
            + (copies.areAllUnread
                ? "" : " To start without events, delete all volumes and backups")
    }

    private static func facts(_ host: EnrolmentHost, _ replies: [String: EnrolmentReply])
        -> [String]
    {
        let others: [String] = host.others.compactMap { name in
            switch replies[name] {
            case .answered(let message) where message.release != host.release:
                "\(name) runs release \(message.release), not \(host.release)"
            case .answered(let message) where message.volume == .joining:
                "\(name) has not finished joining"
            case .answered(let message): message.volume.isVacant ? nil : "\(name) has a store"
            case .silent(let reason), .mismatched(let reason): "\(name) \(reason)"
            case nil: nil
            }
        }
        return (host.volume == .joining ? ["this host has not finished joining"] : []) + others
    }
}
