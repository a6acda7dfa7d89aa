package import BugZoo
package import Records

/// A host's view of its own cluster, taken before it asks the other hosts.
package struct ClusterSnapshot: Sendable {
    package struct Member: Sendable {
        package let id: NodeID
        package let host: String
        package let isVoter: Bool
        /// Whether the node has ever run. Its number cannot go to another volume then.
        package let hasDisk: Bool
        package let isReachable: Bool

        package init(id: NodeID, host: String, isVoter: Bool, hasDisk: Bool, isReachable: Bool) {
            (self.id, self.host, self.isVoter) = (id, host, isVoter)
            (self.hasDisk, self.isReachable) = (hasDisk || isVoter, isReachable)
        }
    }

    package enum Leader: Sendable { case absent, thisHost, otherHost }

    package let members: [Member]
    package let leader: Leader

    package init(members: [Member], leader: Leader) {
        (self.members, self.leader) = (members, leader)
    }
}

/// Decides which listed hosts the leader's host invites, and says why the others take no part.
///
/// 1. Only a host that has just reported a vacant volume is invited, once for each of its processes.
/// 2. If that host is a member, its volume is lost. After a second round with the same result, the
///    node is removed by its number, and the host returns under a new one.
/// 3. No node is removed within a day of another removal. Otherwise a rollout with a wrong mount
///    would replace every real volume.
/// 4. A cluster with fewer than three voters does not grow while a listed host has another cluster.
package struct AdmissionDecider: Sendable {
    package struct Guest: Equatable, Sendable {
        package let name: String
        let process: Identifier
        /// The node to remove first.
        package let lostNode: NodeID?
    }

    package static let leastVoters: Int = 3
    package static let removalPauseMicroseconds: Int = 86_400_000_000
    /// A leader may be missing for this many rounds before the other hosts are told so.
    private static let electionRounds: Int = 5

    private let bugs: PlantedBugs
    private var leaderlessRounds: Int = 0
    /// The members that looked lost in the last round.
    private var suspects: [Guest] = []
    /// The responses for `EnrolmentHost.offers`.
    package private(set) var offers: [String: EnrolmentHost.Offer] = [:]
    /// Sentences that say why a host takes no part, by its name. Followers leave them to the leader.
    package private(set) var problems: [String: String] = [:]
    /// Whether rule 4 applies.
    private var isContested: Bool = false

    package init(bugs: PlantedBugs = PlantedBugs()) { self.bugs = bugs }

    /// Whether the next `decide` reads its `lastRemoval`.
    package var needsLastRemoval: Bool { !suspects.isEmpty }

    /// Whether the leader has been missing for longer than an election takes.
    package var lacksLeader: Bool { leaderlessRounds > Self.electionRounds }

    /// Returns the hosts to invite. Report each result with `note`.
    package mutating func decide(
        _ host: EnrolmentHost, _ cluster: ClusterSnapshot, replies: [String: EnrolmentReply],
        lastRemoval: Timestamp?, now: Timestamp
    ) -> [Guest] {
        let (earlier, invited) = (exchange(&suspects, with: []), exchange(&offers, with: [:]))
        problems = [:]
        isContested =
            cluster.members.count(where: \.isVoter) < Self.leastVoters
            && replies.values.compactMap(\.message?.volume).contains {
                !$0.isVacant && $0 != host.volume && $0 != .store(.unknown)
            }
        leaderlessRounds = cluster.leader == .absent ? leaderlessRounds + 1 : 0
        guard cluster.leader == .thisHost || lacksLeader else { return [] }
        var mayRemove =
            lastRemoval.map { $0.advanced(byMicroseconds: Self.removalPauseMicroseconds) <= now }
            ?? true
        var guests: [Guest] = []
        for name in host.others {
            let member = cluster.members.first { $0.host == name }
            guard let message = replies[name]?.message, message.volume.isVacant else {
                // Without a leader, this host's list of members may be outdated.
                if cluster.leader == .thisHost || member != nil {
                    problems[name] = Self.problem(
                        name, replies[name], member, own: host.volume,
                        leads: cluster.leader == .thisHost)
                }
                continue
            }
            let lost = member?.hasDisk == true ? member?.id : nil
            let guest = Guest(name: name, process: message.process, lostNode: lost)
            if let obstacle = obstacle(message, member, host, cluster) {
                note(guest, obstacle: obstacle)
            } else if let offer = invited[name], offer.process == guest.process,
                !offer.invitation.isEmpty
            {
                offers[name] = offer
            } else if let lost {
                suspects.append(guest)
                guard earlier.contains(guest) else { continue }
                if exchange(&mayRemove, with: false) || bugs.contains(.replacementsUnlimited) {
                    guests.append(guest)
                } else {
                    note(guest, obstacle: Self.secondLoss(lost))
                }
            } else {
                guests.append(guest)
            }
        }
        return guests
    }

    package mutating func note(_ guest: Guest, invitation: String) {
        offers[guest.name] = EnrolmentHost.Offer(process: guest.process, invitation: invitation)
    }

    /// `obstacle` continues the sentence "db2 has an empty volume, but".
    package mutating func note(_ guest: Guest, obstacle: String) {
        let text = "\(guest.name) has an empty volume, but \(obstacle)."
        problems[guest.name] = text
        offers[guest.name] = EnrolmentHost.Offer(process: guest.process, obstacle: text)
    }

    private func obstacle(
        _ message: EnrolmentMessage, _ member: ClusterSnapshot.Member?, _ host: EnrolmentHost,
        _ cluster: ClusterSnapshot
    ) -> String? {
        if cluster.leader == .absent {
            return
                "\(host.name) finds no leader to invite it. If its volume still exists, mount that"
        }
        guard host.hosts.contains(host.name) else {
            return
                "it does not ask the leader, \(host.name), which is not on the list. Let a listed "
                + "host lead with `daybook transfer`"
        }
        if message.release != host.release {
            return "it runs release \(message.release), and the leader \(host.release). Give both "
                + "the same"
        }
        if isContested { return "the listed hosts have the stores of several clusters" }
        guard let member, member.isReachable else { return nil }
        return "its node \(member.id) still answers. Check that only one host has that name"
    }

    private static func secondLoss(_ node: NodeID) -> String {
        "another member was removed in the last 24 hours. If a mount is wrong, correct it. If the "
            + "volume is lost, run `daybook member delete \(node)`, and the host joins again"
    }

    /// nil for a member that is only down, which other findings cover.
    private static func problem(
        _ name: String, _ reply: EnrolmentReply?, _ member: ClusterSnapshot.Member?,
        own: VolumeState, leads: Bool
    ) -> String? {
        switch reply {
        case .answered(let message) where message.volume == own:
            member != nil
                ? nil : "\(name) has the volume of a removed member. Give it an empty one."
        case .answered(let message) where message.volume != .store(.unknown) && message.isFounding:
            "\(name) has the store of another cluster, as after a restore, and accepts no events. To keep "
                + "this cluster, give \(name) an empty volume. To change to that one, stop all other "
                + "hosts, keep copies of their volumes for `daybook recover`, and give them empty ones."
        case .answered(let message) where message.volume != .store(.unknown) && !leads:
            "\(name) has the store of another cluster, as after a restore. If `daybook status` there "
                + "accepts events, this host's volume is the outdated one. Keep a copy of it for "
                + "`daybook recover`, and give this host an empty one."
        case .answered(let message) where message.volume != .store(.unknown):
            "\(name) has the store of another cluster. Keep a copy of that volume if you need its "
                + "events, and give the host that should join an empty one."
        case .silent(let reason) where member == nil:
            "\(name) \(reason). Start it on an empty volume, or take it off the list."
        case .mismatched(let reason) where member?.isReachable != true:
            "\(name) \(reason). Give all hosts the same list and secret, and each its own name."
        default: nil
        }
    }
}
