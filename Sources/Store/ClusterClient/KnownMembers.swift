package import PeerWire
package import Records

// Invariants:
// - a status lists the members that its node has applied, so the list was committed, but may be old
// - any node can add a member or change an address, if its list is newer than all lists before
// - only a serving leader removes a member, or makes the gateway forget an address
// - repeating a status changes nothing, so nodes that disagree do not make the links flap

/// The nodes that a gateway keeps links to, and their addresses.
package struct KnownMembers: Sendable {
    /// In the order of their ids.
    package private(set) var members: [Member]

    /// Addresses that the operator gave. They win over those in the log.
    private let overrides: [Member]
    /// The address not in use, for each member that a node other than the leader reported as moved.
    private var alternatives: [Member] = []
    /// The entry that set the newest list.
    private var listIndex: LogIndex = .zero
    /// Whether a serving leader has reported that list.
    private var isConfirmed: Bool = false
    /// The newest serving leader's term, and how much of the log it had applied.
    private var leader: (term: Term, applied: LogIndex) = (.zero, .zero)

    /// `members`: those that the gateway starts with.
    package init(_ members: [Member], overrides: [Member] = []) {
        self.members = members.sorted { $0.id < $1.id }
        self.overrides = overrides
    }

    /// Learns from any node's status. True when `members` has changed.
    package mutating func heard(_ status: NodeStatus) -> Bool {
        let before: [Member] = members
        if status.serves {
            confirm(status)
        } else if status.membersIndex > max(listIndex, leader.applied) {
            merge(status)
        }
        return members != before
    }

    /// An attempt to connect has failed. True when the member has another address to try now.
    package mutating func failedToReach(_ id: NodeID) -> Bool {
        guard let other = alternatives.firstIndex(where: { $0.id == id }),
            let current = members.firstIndex(where: { $0.id == id })
        else { return false }
        (members[current], alternatives[other]) = (alternatives[other], members[current])
        return true
    }

    private mutating func confirm(_ status: NodeStatus) {
        // A deposed leader may not know it yet.
        guard (status.term, status.applied) >= leader, status.applied >= listIndex else { return }
        leader = (status.term, status.applied)
        guard !isConfirmed || status.membersIndex != listIndex else { return }
        (listIndex, isConfirmed) = (status.membersIndex, true)
        members = listed(in: status).sorted { $0.id < $1.id }
        alternatives = []
    }

    private mutating func merge(_ status: NodeStatus) {
        (listIndex, isConfirmed) = (status.membersIndex, false)
        for member in listed(in: status) {
            guard let index = members.firstIndex(where: { $0.id == member.id }) else {
                members.append(member)
                continue
            }
            guard members[index] != member else { continue }
            // The member may have moved back since.
            alternatives.removeAll { $0.id == member.id }
            alternatives.append(members[index])
            members[index] = member
        }
        members.sort { $0.id < $1.id }
    }

    private func listed(in status: NodeStatus) -> [Member] {
        status.members.map { member in
            overrides.first { $0.id == member.id } ?? Member(id: member.id, address: member.address)
        }
    }
}
