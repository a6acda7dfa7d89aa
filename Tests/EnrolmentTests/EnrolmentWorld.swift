import BugZoo
import Bytes
import Crypto
import Enrolment
import Records
import Simulation

/// Listed hosts with their volumes, the network between them, and the clusters that they make.
final class EnrolmentWorld {
    final class Machine {
        let name: String
        var volume = ModelVolume()
        var list: [String]
        var secret: UInt8 = 1
        var process: ModelProcess?
        var isSilent = false
        var isSlow = false

        init(name: String, list: [String]) { (self.name, self.list) = (name, list) }
    }

    let bugs: PlantedBugs
    let names: [String]
    let machines: [Machine]
    var random: RandomSource
    var now = Timestamp(microseconds: 1_800_000_000_000_000)
    /// The hosts whose backup directory has backups.
    var backups: Set<String> = []
    /// Whether somebody repeats and redirects recorded messages.
    var hasAttacker = false
    private(set) var stepCount = 0
    private(set) var clusters: [ModelCluster] = []
    private(set) var replacements = 0
    private(set) var violation: String?
    private var recorded: [[UInt8]] = []
    /// The last step at which each member's volume was away from its host.
    private var unmountedAt: [ObjectIdentifier: Int] = [:]

    init(seed: UInt64, hosts: Int, bugs: PlantedBugs) {
        let names = (1...hosts).map { "db\($0)" }
        (self.bugs, self.names, random) = (bugs, names, RandomSource(seed: seed))
        machines = names.map { Machine(name: $0, list: names) }
    }

    func require(_ holds: Bool, _ text: String) { if !holds { violation = violation ?? text } }
    func identifier() -> Identifier { Identifier(high: random.next(), low: random.next() | 1) }
    func machine(_ name: String) -> Machine? { machines.first { $0.name == name } }

    /// Kills the host's process, and starts another one.
    func restart(_ machine: Machine, on volume: ModelVolume? = nil) {
        machine.volume = volume ?? machine.volume
        let host = EnrolmentHost(
            name: machine.name, hosts: machine.list,
            secret: [UInt8](repeating: machine.secret, count: 32), release: "0.7.0",
            process: identifier())
        machine.process = ModelProcess(host, on: machine.volume, in: self)
    }

    /// One action of one process, and then some work of each cluster.
    func step() {
        stepCount += 1
        now = now.advanced(byMicroseconds: 100_000)
        for machine in machines
        where machine.list.allSatisfy({ self.machine($0)?.volume.isEmpty ?? true }) {
            machine.process?.allEmptyAt = stepCount
        }
        let chosen = random.pick(machines)
        if !chosen.isSlow || random.chance(10) { chosen.process?.step() }
        for cluster in clusters { advance(cluster) }
    }

    // MARK: The network

    func ask(_ other: String, as host: EnrolmentHost) -> EnrolmentReply {
        let isAttacked = hasAttacker && random.chance(15)
        let target = isAttacked && random.chance(50) ? random.pick(machines) : machine(other)
        guard let target, !target.isSilent, machine(host.name)?.isSilent == false,
            let process = target.process
        else { return .silent("does not answer") }
        let nonce = identifier()
        let request = host.request(to: other, nonce: nonce, salt: salt())
        guard var response = process.host.response(to: request, salt: salt()) else {
            return .mismatched("has another cluster secret")
        }
        recorded = recorded.suffix(60) + [request, response]
        if isAttacked, target.name == other { response = random.pick(recorded.dropLast()) }
        let reply = host.reply(in: response, from: other, nonce: nonce)
        require(!isAttacked || reply.message == nil, "a repeated or redirected message counts")
        return reply
    }

    private func salt() -> [UInt8] {
        (0..<SecretKey.nonceByteCount).map { _ in UInt8(truncatingIfNeeded: random.next()) }
    }

    // MARK: Clusters

    func running(_ cluster: ModelCluster) -> [ModelCluster.Member] {
        cluster.members.filter { member in
            guard let machine = machine(member.host) else { return false }
            return machine.process != nil && !machine.isSilent && machine.volume === member.disk
        }
    }

    private func advance(_ cluster: ModelCluster) {
        for (index, member) in cluster.members.enumerated() {
            guard let machine = machine(member.host) else { continue }
            if let disk = member.disk {
                if machine.volume !== disk { unmountedAt[ObjectIdentifier(disk)] = stepCount }
            } else if cluster.leader != nil, machine.process != nil,
                let store = machine.volume.store,
                store.cluster === cluster, store.node == member.id, random.chance(30)
            {
                cluster.members[index].disk = machine.volume
            }
        }
        let running = running(cluster)
        cluster.elect(among: running, keepsLeader: !random.chance(1))
        guard cluster.leader != nil else { return }
        let member = random.pick(running)
        if random.chance(30) { member.disk?.length = cluster.length }
        if random.chance(20) { cluster.promote(among: running) }
        guard random.chance(10), member.disk?.hasFoundingMark == false,
            cluster.commit(among: running)
        else { return }
        require(cluster.hadThreeVoters, "an event is acknowledged before three hosts have voted")
        cluster.acknowledged = cluster.length
    }

    func snapshot(of cluster: ModelCluster, at node: NodeID) -> ClusterSnapshot {
        let running = running(cluster).map(\.id)
        let members = cluster.members.map {
            // A new leader has heard nobody yet.
            ClusterSnapshot.Member(
                id: $0.id, host: $0.host, isVoter: $0.isVoter, hasDisk: $0.disk != nil,
                isReachable: running.contains($0.id) && !random.chance(10))
        }
        let leader: ClusterSnapshot.Leader =
            cluster.leader == nil ? .absent : cluster.leader == node ? .thisHost : .otherHost
        return ClusterSnapshot(members: members, leader: leader)
    }

    func found(on volume: ModelVolume, at name: String) {
        let cluster = ModelCluster(id: identifier())
        cluster.members = [.init(id: NodeID(1), host: name, isVoter: true, disk: volume)]
        volume.store = (cluster, NodeID(1))
        clusters.append(cluster)
    }

    /// `knownRemoval`: two hosts may decide at the same moment, across a change of the leader.
    func replace(
        _ node: NodeID, in cluster: ModelCluster, suspectedAt: Int, knownRemoval: Timestamp?
    ) {
        guard let member = cluster.members.first(where: { $0.id == node }),
            cluster.remove(node, among: running(cluster), now: now)
        else { return }
        replacements += 1
        let awayAt = member.disk.flatMap { unmountedAt[ObjectIdentifier($0)] } ?? -1
        require(awayAt >= suspectedAt, "a member is removed whose volume was mounted all the time")
        require(
            knownRemoval.map { $0.advanced(byMicroseconds: 86_400_000_000) <= now } ?? true,
            "two volumes are replaced in one day")
    }

    func addLearner(_ name: String, to cluster: ModelCluster) {
        guard !cluster.members.contains(where: { $0.host == name }),
            cluster.commit(among: running(cluster))
        else { return }
        cluster.highestNode += 1
        cluster.members.append(.init(id: NodeID(cluster.highestNode), host: name))
    }

    func invite(_ name: String, to cluster: ModelCluster) -> String? {
        guard let index = cluster.members.firstIndex(where: { $0.host == name && $0.disk == nil }),
            cluster.commit(among: running(cluster))
        else { return nil }
        cluster.members[index].invitation = "\(identifier())"
        return cluster.members[index].invitation
    }

    /// nil if the invitation is void, or its cluster has no leader.
    func fetch(_ invitation: String, as name: String) -> (ModelCluster, NodeID)? {
        for cluster in clusters where cluster.leader != nil {
            guard let member = cluster.members.first(where: { $0.invitation == invitation }) else {
                continue
            }
            require(member.host == name, "a host gets the invitation of another")
            return (cluster, member.id)
        }
        return nil
    }
}
