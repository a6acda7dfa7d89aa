import BugZoo
import Bytes
import Enrolment
import Records
import Sampling
import Simulation
import Testing

/// Seeded faults around the deciders. `EnrolmentWorld` checks each founding, removal and event.
private final class FaultRun {
    let world: EnrolmentWorld
    /// Volumes that were unmounted, and may return.
    private var aside: [String: [ModelVolume]] = [:]
    /// With backups on every host, and a majority of the volumes left, the first cluster must last.
    private let keepsMajority: Bool

    init(seed: UInt64, bugs: PlantedBugs = PlantedBugs()) {
        world = EnrolmentWorld(seed: seed, hosts: seed % 4 == 0 ? 5 : 3, bugs: bugs)
        keepsMajority = seed % 3 != 0
    }

    private var serving: ModelCluster? { world.clusters.first(where: \.hadThreeVoters) }

    var isComplete: Bool {
        serving.map { world.running($0).count(where: \.isVoter) == world.names.count } ?? false
    }

    func run() {
        world.hasAttacker = world.random.chance(50)
        for machine in world.machines { world.restart(machine) }
        for _ in 0..<8 {
            let percent = world.random.pick([0, 1, 3, 10, 30])
            if world.random.chance(40) { heal() }
            for _ in 0..<150 {
                if world.random.chance(percent) { injectFault() }
                step()
            }
        }
        guard keepsMajority else { return }
        heal()
        world.hasAttacker = false
        settle()
    }

    func step() {
        world.step()
        guard keepsMajority, let serving else { return }
        world.backups = Set(world.names)
        world.require(
            serving.remainingVoters.contains { $0.length >= serving.acknowledged },
            "an acknowledged event is lost")
    }

    private func injectFault() {
        let machine = world.random.pick(world.machines)
        switch world.random.below(12) {
        case 0: machine.process = nil
        case 1: machine.isSilent.toggle()
        case 2: machine.isSlow.toggle()
        case 3, 4:
            aside[machine.name, default: []].append(machine.volume)
            world.restart(machine, on: ModelVolume())
        case 5, 6:
            guard let volume = aside[machine.name]?.first(where: { !$0.isEmpty }) else { return }
            aside[machine.name] = aside[machine.name]?.filter { $0 !== volume }
            aside[machine.name]?.append(machine.volume)
            world.restart(machine, on: volume)
        case 7: if mayDestroy(machine.volume) { empty(machine) }
        case 8:
            let lists = [world.names, world.names, world.names.reversed(), world.names + ["db9"]]
            machine.list = world.random.pick(lists)
            machine.secret = world.random.chance(30) ? 2 : 1
            world.restart(machine)
        case 9: world.now = world.now.advanced(byMicroseconds: 13 * 3_600_000_000)
        default: world.restart(machine)
        }
    }

    private func mayDestroy(_ volume: ModelVolume) -> Bool {
        guard keepsMajority, let serving else { return true }
        return serving.remainingVoters.count { $0 !== volume } > world.names.count / 2
    }

    func empty(_ machine: EnrolmentWorld.Machine) {
        machine.volume.isDestroyed = true
        world.restart(machine, on: ModelVolume())
    }

    /// Corrects the settings and the network, and mounts each member's volume that still exists.
    private func heal() {
        for machine in world.machines {
            (machine.list, machine.secret) = (world.names, 1)
            (machine.isSilent, machine.isSlow) = (false, false)
            let own = serving?.members.first { $0.host == machine.name }?.disk
            aside[machine.name] = aside[machine.name]?.filter { $0 !== own }
            world.restart(machine, on: own?.isDestroyed == false ? own : nil)
        }
    }

    /// Runs until every host votes. An operator follows the advice that has stood for a while.
    func settle() {
        for round in 1...12 where !isComplete {
            for _ in 0..<400 where !isComplete { step() }
            if !isComplete { followAdvice(isLate: round % 4 == 0) }
        }
        world.require(isComplete, "the cluster does not recover")
    }

    private func followAdvice(isLate: Bool) {
        guard let serving else {
            // No event is acknowledged yet, so nothing is lost by starting again.
            if isLate { world.machines.forEach(empty) }
            return
        }
        let leader = serving.members.first { $0.id == serving.leader }
        let problems = leader.flatMap { world.machine($0.host)?.process?.admission.problems } ?? [:]
        for machine in world.machines {
            let member = serving.members.first { $0.host == machine.name }
            if let member, problems[machine.name]?.contains("member delete \(member.id)") == true {
                _ = serving.remove(member.id, among: world.running(serving), now: world.now)
            } else if machine.volume.store != nil, member?.disk !== machine.volume {
                // The leader names such a volume, or else the host excludes itself.
                empty(machine)
            }
        }
    }

    /// Keeps one of the real volumes mounted at every moment, but ever at another host.
    func alternateMounts() {
        for machine in world.machines { world.restart(machine) }
        while !isComplete { world.step() }
        let originals = world.machines.map(\.volume)
        empty(world.machines[0])
        for _ in 0..<60 {
            let kept = 1 + world.random.below(originals.count - 1)
            for (index, machine) in world.machines.enumerated().dropFirst() {
                let isMounted = machine.volume === originals[index]
                guard isMounted != (index == kept) else { continue }
                world.restart(machine, on: isMounted ? ModelVolume() : originals[index])
            }
            for _ in 0..<world.random.below(8) { world.step() }
        }
    }

    /// Gives each host in turn an empty volume, as a wrong mount does, and then corrects all mounts.
    func rollOutWrongMounts(waitsForReadiness: Bool) {
        for machine in world.machines { world.restart(machine) }
        while !isComplete || serving?.acknowledged == 0 { world.step() }
        // Without backups, only the wait for readiness keeps all volumes from being empty at once.
        world.backups = waitsForReadiness ? [] : Set(world.names)
        let originals = world.machines.map(\.volume)
        for machine in world.machines.reversed() {
            world.restart(machine, on: ModelVolume())
            for _ in 0..<(waitsForReadiness ? 800 : world.random.below(800)) { world.step() }
            if waitsForReadiness, !isComplete { break }
        }
        for (machine, original) in zip(world.machines, originals) where machine.volume !== original
        {
            machine.volume.isDestroyed = true
            world.restart(machine, on: original)
        }
        world.require(
            world.clusters.count == 1 && world.replacements <= 1, "real volumes are replaced")
        guard let serving, world.violation == nil else { return }
        settle()
        world.require(
            serving.remainingVoters.contains { $0.length >= serving.acknowledged },
            "an acknowledged event is lost")
    }
}

struct FoundingSimulationTests {
    @Test func noSecondLogIsFoundedAndNoEventIsLost() {
        var (foundings, replacements, served) = (0, 0, 0)
        let count = sampleSize(1_000)
        for seed in 1...UInt64(count) {
            let run = FaultRun(seed: seed)
            run.run()
            #expect(run.world.violation == nil, "seed \(seed)")
            foundings += run.world.clusters.count
            replacements += run.world.replacements
            served += run.world.clusters.contains { $0.acknowledged > 0 } ? 1 : 0
        }
        // The faults must leave room for the cases that are checked.
        #expect(foundings > count && replacements > count / 4 && served > count * 3 / 4)
    }

    @Test(arguments: [true, false])
    func aRolloutWithWrongMountsReplacesOneVolumeAtMost(waitsForReadiness: Bool) {
        for seed in 1...UInt64(sampleSize(200)) {
            let run = FaultRun(seed: seed)
            run.rollOutWrongMounts(waitsForReadiness: waitsForReadiness)
            #expect(run.world.violation == nil, "seed \(seed)")
            #expect(!waitsForReadiness || run.world.replacements == 1, "seed \(seed)")
        }
    }

    @Test func volumesThatAreNeverAllEmptyAtOnceFoundNothing() {
        for seed in 1...UInt64(sampleSize(200)) {
            let run = FaultRun(seed: seed)
            run.alternateMounts()
            #expect(run.world.clusters.count == 1, "seed \(seed)")
        }
    }

    #if PLANTED_BUGS
        @Test func foundingByMajorityIsFound() {
            let found = (1...UInt64(100)).lazy.compactMap { seed in
                let run = FaultRun(seed: seed, bugs: PlantedBugs([.foundingByMajority]))
                run.run()
                return run.world.violation
            }
            #expect(found.first { _ in true } == "a second log is founded beside a mounted store")
        }

        @Test func foundingAfterOneRoundIsFound() {
            let run = FaultRun(seed: 1, bugs: PlantedBugs([.foundingAfterOneRound]))
            run.alternateMounts()
            #expect(run.world.violation == "a second log is founded beside a mounted store")
        }

        @Test func unlimitedReplacementsAreFound() {
            let run = FaultRun(seed: 1, bugs: PlantedBugs([.replacementsUnlimited]))
            run.rollOutWrongMounts(waitsForReadiness: true)
            #expect(run.world.violation == "two volumes are replaced in one day")
        }
    #endif
}
