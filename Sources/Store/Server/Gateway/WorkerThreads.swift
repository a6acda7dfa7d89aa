import Linux

/// Threads that do jobs which take long, so that the loop goes on meanwhile. Each has a box of its own,
/// and does what is in it in order.
///
/// Threads that read and compute have nice 10. Those that a post passes through ask for a time slice of
/// 0.2 ms, so that they go first when they wake. Before Linux 6.12 a post on busy cores can wait for
/// the next tick instead. `SCHED_IDLE` for the readers gains no more, and would leave reports a
/// thirtieth of their share of a busy host.
final class WorkerThreads: Sendable {
    typealias Job = @Sendable () -> Void

    private let boxes: [Mailbox<Job?>]

    /// Starts `count` threads, `name`-1 and so on.
    init(count: Int, name: String) throws(SystemError) {
        var boxes: [Mailbox<Job?>] = []
        for number in 1...count {
            let box = try Mailbox<Job?>(isBlocking: true)
            boxes.append(box)
            let thread = try Thread.start(name: "\(name)-\(number)") {
                var jobs: [Job?] = []
                while true {
                    jobs.removeAll(keepingCapacity: true)
                    box.waitAndTake(into: &jobs)
                    for job in jobs {
                        guard let job else { return }
                        job()
                    }
                }
            }
            _ = consume thread
        }
        self.boxes = boxes
    }

    /// Hands the job to one of the threads: the one of the same number always has the same.
    func perform(number: Int, _ job: @escaping Job) { boxes[number % boxes.count].put(job) }

    /// Ends the threads when they are done with what they have.
    func stop() { for box in boxes { box.put(nil) } }
}
