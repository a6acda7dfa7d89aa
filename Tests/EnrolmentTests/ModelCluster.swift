import Enrolment
import Records

/// A data volume, which may be mounted at a host, kept aside, or destroyed.
final class ModelVolume {
    var isJoining = false
    var store: (cluster: ModelCluster, node: NodeID)?
    var hasFoundingMark = false
    /// The committed entries that it has.
    var length = 0
    var isDestroyed = false

    var isEmpty: Bool { store == nil && !isJoining }
}

/// The committed state of a cluster. Raft has its own simulation, so a commit is one step here.
final class ModelCluster {
    struct Member {
        let id: NodeID
        let host: String
        var isVoter = false
        var disk: ModelVolume?
        var invitation: String?
    }

    let id: Identifier
    var members: [Member] = []
    var highestNode: UInt32 = 1
    var length = 0
    /// The length of the log at the last acknowledged event.
    var acknowledged = 0
    var lastRemoval: Timestamp?
    var hadThreeVoters = false
    var leader: NodeID?

    init(id: Identifier) { self.id = id }

    var voters: [Member] { members.filter(\.isVoter) }
    var remainingVoters: [ModelVolume] { voters.compactMap(\.disk).filter { !$0.isDestroyed } }

    /// A leader needs a majority, and the longest log among it.
    func elect(among running: [Member], keepsLeader: Bool) {
        let candidates = running.filter(\.isVoter)
        guard candidates.count > voters.count / 2 else { return leader = nil }
        if keepsLeader, candidates.contains(where: { $0.id == leader }) { return }
        let current = candidates.filter { $0.disk?.length == length }
        leader = (current.first { $0.id != leader } ?? current.first)?.id
    }

    /// Writes an entry to the smallest majority. False if the running voters are none.
    func commit(among running: [Member]) -> Bool {
        let ids = Set(voters.map(\.id))
        let writers = running.filter { ids.contains($0.id) }
        guard leader != nil, writers.count > ids.count / 2 else { return false }
        length += 1
        let ordered = writers.filter { $0.id == leader } + writers.filter { $0.id != leader }
        for member in ordered.prefix(ids.count / 2 + 1) { member.disk?.length = length }
        return true
    }

    /// As `promoteInvited`: only towards an odd number of voters.
    func promote(among running: [Member]) {
        let ready = running.filter { !$0.isVoter && $0.disk?.length == length }
        guard ready.count > voters.count % 2, commit(among: running),
            let index = members.firstIndex(where: { $0.id == ready[0].id })
        else { return }
        members[index].isVoter = true
        members[index].disk?.length = length
        if voters.count >= 3 { hadThreeVoters = true }
    }

    /// False if the remaining voters could not commit it.
    func remove(_ node: NodeID, among running: [Member], now: Timestamp) -> Bool {
        let before = members
        members.removeAll { $0.id == node }
        guard node != leader, commit(among: running) else {
            members = before
            return false
        }
        lastRemoval = now
        return true
    }
}
