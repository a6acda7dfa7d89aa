import BugZoo
import Enrolment
import Records

/// A running `daybook serve`: the real deciders and messages, driven as `VacantVolume` and
/// `HostAdmission` do. Each action is one step, and the process can be killed between any two.
final class ModelProcess {
    unowned let world: EnrolmentWorld
    let volume: ModelVolume
    var host: EnrolmentHost
    private(set) var admission: AdmissionDecider
    private(set) var waitingReason = ""
    /// The last step at which no listed host had a store mounted.
    var allEmptyAt = -1
    private var founding: FoundingDecider
    private var actions: [() -> Void] = []
    private var replies: [String: EnrolmentReply] = [:]
    private var roundStarts = (previous: 0, current: 0)

    init(_ host: EnrolmentHost, on volume: ModelVolume, in world: EnrolmentWorld) {
        (self.host, self.volume, self.world) = (host, volume, world)
        founding = FoundingDecider(bugs: world.bugs)
        admission = AdmissionDecider(bugs: world.bugs)
        announceVolume()
    }

    func step() {
        if actions.isEmpty { beginRound() }
        actions.removeFirst()()
    }

    private func announceVolume() {
        host.isFounding = volume.hasFoundingMark
        let vacant: VolumeState =
            world.backups.contains(host.name) ? .emptyWithBackups(newest: "") : .empty
        host.volume =
            volume.store.map { .store($0.cluster.id) } ?? (volume.isJoining ? .joining : vacant)
    }

    private func beginRound() {
        announceVolume()
        roundStarts = (roundStarts.current, world.stepCount)
        replies = [:]
        let snapshot = volume.store.map { world.snapshot(of: $0.cluster, at: $0.node) }
        for other in host.others {
            actions.append { [unowned self] in replies[other] = world.ask(other, as: host) }
        }
        actions.append { [unowned self] in
            if let snapshot { admit(snapshot) } else { decideOnVacantVolume() }
        }
    }

    // MARK: A vacant volume

    private func decideOnVacantVolume() {
        switch founding.decide(host, replies: replies) {
        case .confirm: break
        case .start: world.require(false, "a host starts on a vacant volume")
        case .wait(let reason): waitingReason = reason
        case .found:
            world.require(
                allEmptyAt >= roundStarts.previous, "a second log is founded beside a mounted store"
            )
            host.volume = .store(.unknown)
            actions.append { [unowned self] in volume.hasFoundingMark = true }
            actions.append { [unowned self] in world.found(on: volume, at: host.name) }
        case .join(let invitation, let isFounding):
            guard let (cluster, node) = world.fetch(invitation, as: host.name) else {
                return host.process = world.identifier()
            }
            actions.append { [unowned self] in
                (host.volume, volume.hasFoundingMark) = (.joining, isFounding)
            }
            actions.append { [unowned self] in volume.isJoining = true }
            actions.append { [unowned self] in
                (volume.store, volume.isJoining) = ((cluster, node), false)
            }
        }
    }

    // MARK: A store

    private func admit(_ snapshot: ClusterSnapshot) {
        guard let cluster = volume.store?.cluster else { return }
        if cluster.leader != nil, cluster.voters.count >= 3 { volume.hasFoundingMark = false }
        let known = cluster.lastRemoval
        let guests = admission.decide(
            host, snapshot, replies: replies, lastRemoval: admission.needsLastRemoval ? known : nil,
            now: world.now)
        host.offers = admission.offers
        for guest in guests {
            if let lost = guest.lostNode {
                let since = roundStarts.previous
                actions.append { [unowned self] in
                    world.replace(lost, in: cluster, suspectedAt: since, knownRemoval: known)
                }
            }
            actions.append { [unowned self] in world.addLearner(guest.name, to: cluster) }
            actions.append { [unowned self] in
                guard let line = world.invite(guest.name, to: cluster) else { return }
                admission.note(guest, invitation: line)
                host.offers = admission.offers
            }
        }
    }
}
