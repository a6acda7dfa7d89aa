/// The problems that one job of a `SiteHistory` has in the end. It uses nothing of the product.
struct JobModel {
    private struct Run {
        let start: Int
        let hasFailed: Bool?
        /// Set by what people did after it was recorded.
        var dismissedAt: Int?
        var isRetired: Bool = false

        var isSilenced: Bool { dismissedAt != nil || isRetired }
    }

    private(set) var problems: Set<String> = []
    /// A miss may stay reported while the late run has no result.
    private(set) var awaitsResult: Bool = false
    private var runs: [Run]
    private var mutes: [(from: Int, until: Int, isPlain: Bool)] = []

    init(_ job: Int, in history: SiteHistory) {
        runs = history.earlier.filter { $0.job == job }.map {
            Run(start: $0.start, hasFailed: false)
        }
        for (time, step) in history.steps { take(step, at: time, job: job) }
        runs.sort { $0.start < $1.start }
        for run in runs.reversed().prefix(while: { $0.hasFailed != false }) where !run.isSilenced {
            problems.insert(run.hasFailed == true ? "failing" : "hung")
        }
        guard let last = runs.last, !last.isRetired else { return }
        awaitsResult = last.hasFailed == nil && !last.isSilenced
        for due in stride(from: history.period, to: history.end, by: history.period)
        where due > last.dismissedAt ?? last.start {
            if !mutes.contains(where: { $0.from <= due && due < $0.until }) {
                problems.insert("overdue")
            }
        }
    }

    private mutating func take(_ step: SiteHistory.Step, at time: Int, job: Int) {
        switch step {
        case .post(let run) where run.job == job:
            runs.removeAll { $0.start == run.start }
            runs.append(Run(start: run.start, hasFailed: run.hasFailed))
        case .mute(let until):
            for index in mutes.indices where mutes[index].isPlain {
                mutes[index].until = min(mutes[index].until, time)
            }
            mutes.append((time, until, true))
        case .quietTime(job, let until): mutes.append((time, until, false))
        case .unmute:
            for index in mutes.indices { mutes[index].until = min(mutes[index].until, time) }
        case .dismiss(job): for index in runs.indices { runs[index].dismissedAt = time }
        case .retire(job): for index in runs.indices { runs[index].isRetired = true }
        default: break
        }
    }
}
