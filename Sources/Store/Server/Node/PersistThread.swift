import Linux
import SegmentLog

/// The thread that writes persist records while the log writer is at its next write, and reports
/// tasks as done in the order in which they were handed over. Those that await no record are reported at
/// once.
///
/// When nothing waits here, the log writer may write a record itself: who waits for it pays no
/// change of thread. So one record is written at a time, whoever does it.
final class PersistThread: Sendable {
    private enum Work: Sendable {
        /// A step, or what is left to do of one: its record, and reporting its tasks.
        case step(DurableEnd?, taskCount: Int)
        /// Everything before this is to be done, and then `settled` hears of it.
        case barrier
        case stop
    }

    private struct State: Sendable {
        var counter: UInt64
        /// After it nothing is written.
        var failure: DiskError?
        /// Handed over and not finished yet.
        var stepCount = 0
        /// Their tasks that are not reported yet.
        var taskCount = 0
    }

    private let work: Mailbox<Work>
    private let settled: Mailbox<Bool>
    private let state: Locked<State>
    private let report: LogThread.Report

    /// Starts the thread. `report` is called on it, or on the caller's of `finish`.
    init(
        directory: String, recovered: Recovered, report: @escaping LogThread.Report
    ) throws(SystemError) {
        work = try Mailbox<Work>(isBlocking: true)
        settled = try Mailbox<Bool>(isBlocking: true)
        state = Locked(State(counter: recovered.persistCounter))
        self.report = report
        let disk = try DirectoryDisk(path: directory)
        let thread = try Thread.start(name: "persist") { self.run(disk) }
        _ = consume thread
    }

    /// Makes a step's record durable and reports its tasks, here or on the thread. Returns true where the
    /// record is left to `record`.
    ///
    /// `disk`: the caller's. `isLast`: the caller has nothing else to do meanwhile.
    func finish(_ step: LogStep, on disk: DirectoryDisk, isLast: Bool) throws(DiskError) -> Bool {
        if step.isBarrier { wait(for: .barrier) }
        // Nobody else hands over steps, so none comes between this and the write.
        let now = state.withLock { $0 }
        if let failure = now.failure { throw failure }
        if !step.awaitsRecord, now.taskCount == 0 {
            report(.success(step.taskCount))
            return step.end != nil
        } else if now.stepCount == 0, isLast || step.isBarrier {
            if let end = step.end { try write(end, on: disk) }
            if step.taskCount > 0 { report(.success(step.taskCount)) }
        } else {
            put(step.end, taskCount: step.taskCount)
        }
        return false
    }

    /// Writes a record on the thread. Nobody waits for it.
    func record(_ end: DurableEnd) { put(end, taskCount: 0) }

    private func put(_ end: DurableEnd?, taskCount: Int) {
        state.withLock {
            $0.stepCount += 1
            $0.taskCount += taskCount
        }
        work.put(.step(end, taskCount: taskCount))
    }

    /// Ends the thread. Returns when everything is done and nothing is written any more.
    func stop() { wait(for: .stop) }

    private func wait(for request: Work) {
        work.put(request)
        var answers: [Bool] = []
        settled.waitAndTake(into: &answers)
    }

    private func write(_ end: DurableEnd, on disk: DirectoryDisk) throws(DiskError) {
        var writer = PersistWriter(disk: disk, counter: state.withLock { $0.counter })
        try writer.write(end)
        let counter = writer.counter
        state.withLock { $0.counter = counter }
    }

    /// Records are cumulative: of all that wait the newest is written.
    private func run(_ disk: DirectoryDisk) {
        var waiting: [Work] = []
        while true {
            waiting.removeAll(keepingCapacity: true)
            work.waitAndTake(into: &waiting)
            var end: DurableEnd?
            var (stepCount, taskCount) = (0, 0)
            var isAsked = false
            var isLast = false
            for item in waiting {
                switch item {
                case .step(let next, let count):
                    end = next ?? end
                    stepCount += 1
                    taskCount += count
                case .barrier: isAsked = true
                case .stop: (isAsked, isLast) = (true, true)
                }
            }
            if stepCount > 0, state.withLock({ $0.failure == nil }) {
                finish(stepCount, end, taskCount: taskCount, on: disk)
            }
            if isAsked { settled.put(true) }
            if isLast { return }
        }
    }

    private func finish(
        _ stepCount: Int, _ end: DurableEnd?, taskCount: Int, on disk: DirectoryDisk
    ) {
        do throws(DiskError) {
            if let end { try write(end, on: disk) }
        } catch {
            state.withLock { $0.failure = error }
            return report(.failure(error))
        }
        if taskCount > 0 { report(.success(taskCount)) }
        state.withLock {
            $0.stepCount -= stepCount
            $0.taskCount -= taskCount
        }
    }
}
