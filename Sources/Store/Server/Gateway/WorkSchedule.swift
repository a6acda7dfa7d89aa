import ClusterClient
import Records

/// Decides which background work a turn advances. Idle work sleeps until its time has come, or until
/// `wake`: after a change of the directory, a thread's message or a node's reply.
final class WorkSchedule {
    private let all: [any BackgroundWork]
    private var wakeTimes: [Instant]
    private var earliestWakeTime: Instant = .zero
    private var isWoken: Bool = true
    /// The earliest deadline after the last turn that advanced anything.
    private var nextDeadline: Instant = .never

    /// `all` is in the order of a turn.
    init(_ all: [any BackgroundWork]) {
        self.all = all
        wakeTimes = all.map { _ in .zero }
    }

    /// Has all work advanced once.
    func wake() { isWoken = true }

    /// When a turn is needed although nothing arrives.
    var deadline: Instant { isWoken ? .zero : nextDeadline }

    func advance(_ loop: GatewayServer, now: Instant) {
        guard isWoken || now >= earliestWakeTime else {
            return assert(all.allSatisfy { isIdle($0, loop, now: now) }, "a lost wake-up")
        }
        let wasWoken = isWoken
        isWoken = false
        var deadline = Instant.never
        for (index, work) in all.enumerated() {
            // Earlier work of this turn may have woken it.
            if wasWoken || isWoken || now >= wakeTimes[index] {
                work.advance(loop, now: now)
                wakeTimes[index] = work.idleUntil(loop)
            } else {
                assert(isIdle(work, loop, now: now), "a lost wake-up of \(work)")
            }
            deadline = min(deadline, work.deadline(loop, now: now) ?? .never)
        }
        (earliestWakeTime, nextDeadline) = (min(wakeTimes.min() ?? .never, deadline), deadline)
    }

    /// Advances sleeping work, and returns whether it had nothing to do. Only debug builds ask.
    private func isIdle(_ work: any BackgroundWork, _ loop: GatewayServer, now: Instant) -> Bool {
        func effects() -> (Int, Int, Int, Bool, Instant) {
            (
                loop.cluster.frames.count, loop.cluster.queuedQueryCount, loop.queued.count,
                work.isDelivering, work.idleUntil(loop)
            )
        }
        let before = effects()
        work.advance(loop, now: now)
        return effects() == before && now < work.idleUntil(loop)
    }
}
