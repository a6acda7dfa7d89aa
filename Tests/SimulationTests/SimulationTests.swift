import Bytes
import Records
import Sampling
import Testing

@testable import Simulation

struct SimulationTests {
    /// A few, unoptimized; `tools/simulate` runs hundreds.
    @Test(arguments: 1...UInt64(sampleSize(3)))
    func `every promise holds, whatever goes wrong`(seed: UInt64) throws {
        var changes = RunChanges()
        changes.milliseconds = 16_000
        let run = try SeedRun(seed: seed, changes: changes)
        #expect(run.violation == nil, "\(run.options.lines)")
        #expect(run.statistics.leaderCount > 0)
    }

    @Test(arguments: (UInt64(2)...5).prefix(sampleSize(4)))
    func `nodes of two releases run side by side until an upgrade is finished`(
        seed: UInt64
    ) throws {
        var changes = RunChanges()
        changes.releases = true
        let run = try SeedRun(seed: seed, changes: changes)
        #expect(run.violation == nil, "\(run.options.lines)")
        #expect(run.statistics.count(of: .nodeUpgraded) > 0)
        #expect(run.statistics.count(of: .rulesRaised) > 0)
    }

    @Test func `a run is a function of its seed`() throws {
        var changes = RunChanges()
        changes.milliseconds = UInt64(sampleSize(60_000))
        let first = try SeedRun(seed: 3, changes: changes)
        let second = try SeedRun(seed: 3, changes: changes, traces: true)
        #expect(first.endState == second.endState && first.statistics == second.statistics)
        #expect(try SeedRun(seed: 4, changes: changes).endState != first.endState)
    }

    @Test func `a bug that this build does not have is refused`() {
        #expect(throws: Violation.self) { try SeedRun(seed: 1, bug: "no-such-bug") }
    }
}

struct EventQueueTests {
    @Test func `events come in order of time, and of insertion at the same time`() {
        var random = RandomSource(seed: 4)
        var queue = EventQueue<Int>()
        var expected: [(time: UInt64, order: Int)] = []
        for order in 0..<500 {
            let time = random.below(UInt64(40))
            queue.insert(order, at: Instant(nanoseconds: time))
            expected.append((time, order))
        }
        expected.sort { ($0.time, $0.order) < ($1.time, $1.order) }
        var found: [Int] = []
        while let next = queue.removeFirst() { found.append(next.event) }
        #expect(found == expected.map(\.order))
    }

    @Test func `a reliable network keeps the order, a blocked one delivers nothing`() {
        var network = SimulatedNetwork(
            endCount: 2, manners: SimulatedNetwork.Manners(), random: RandomSource(seed: 1))
        let now = Instant(nanoseconds: 5)
        let times = (0..<100).flatMap { _ in network.arrivals(from: 0, to: 1, now: now) }
        #expect(times.count == 100 && times == times.sorted())
        network.isolate(1, outgoing: false)
        #expect(network.arrivals(from: 0, to: 1, now: now).isEmpty)
        #expect(network.arrivals(from: 1, to: 0, now: now).count == 1)
        network.heal()
        #expect(network.arrivals(from: 0, to: 1, now: now).count == 1)
    }
}
