import PeerWire
import Records

/// The problems of one job at one moment. The Scripts page shows them, and monitors turn them into
/// incidents.
struct JobState {
    /// A run without a result, and how long it may take.
    struct OpenRun {
        let run: TrackedRun
        let limit: UInt64

        var deadline: Timestamp { run.start.advanced(byMicroseconds: Int(clamping: limit)) }
    }

    let runs: JobRuns
    let expected: ExpectedRuns?
    /// Since when it counts as overdue, or will; nil if no run is expected.
    private(set) var overdueAt: Timestamp?
    /// The failed runs that no success has followed.
    let failures: [TrackedRun]
    /// The runs that hang from their deadlines on.
    private(set) var open: [OpenRun] = []
    /// Whether a run with this host's mark is one of its own. The others only end its problems.
    let owns: (UInt64) -> Bool

    /// `durations`: those that are usual for a run on the host with this mark.
    init(
        _ runs: JobRuns, expected: ExpectedRuns?, owns: @escaping (UInt64) -> Bool,
        durations: (UInt64) -> [UsualDurations],
        _ criteria: JobCriteria
    ) {
        let plan: MonitorPlan = criteria.plan
        (self.runs, self.expected) = (runs, expected)
        self.owns = owns
        failures = plan.rule.failures > 0 ? runs.failures.filter { owns($0.host) } : []
        overdueAt = expected?.missed?.deadline
        for run in runs.open where !run.hasResult && owns(run.host) {
            let usual: [UsualDurations] = durations(run.host)
            let learned: UInt64? = usual.compactMap(\.hungAfter).max()
            let needsEnd =
                run.promisesEnd || !usual.isEmpty && usual.allSatisfy { $0.median != nil }
                || runs.results.contains { $0.host == run.host && $0.counted.hasStopped }
            // A scheduler that is known only by its pattern may be waiting for this run.
            if let learned, needsEnd, run.sequence == expected?.lastRun?.sequence,
                expected?.all.schedule.expectation != .stated, let deadline = overdueAt
            {
                overdueAt = max(deadline, OpenRun(run: run, limit: learned).deadline)
            }
            var limit = plan.maxMicroseconds > 0 ? plan.maxMicroseconds : nil
            if plan.learnsLimits, needsEnd || runs.hasFewOpenRuns && expected != nil {
                limit =
                    learned.map { min($0, limit ?? .max) } ?? limit
                    ?? firstLimit(of: run, usual, plan)
            }
            guard let limit else { continue }
            let candidate = OpenRun(run: run, limit: limit)
            if isWatched(candidate) { open.append(candidate) }
        }
    }

    /// False once a run that started after its deadline has ended well, or a retry of its start has ended.
    /// No run excuses one that is known to be alive past its deadline.
    func isWatched(_ open: OpenRun) -> Bool {
        open.run.aliveAt >= open.deadline
            || runs.lastSuccess?.start ?? .absent < open.deadline
                && !runs.hasEndedRetry(of: open.run)
    }

    /// The limit while too few durations are known: the stated grace, unless the first runs took longer.
    private func firstLimit(of run: TrackedRun, _ usual: [UsualDurations], _ plan: MonitorPlan)
        -> UInt64
    {
        let day = UInt64(MonitorPeriod.day)
        let longest = min(usual.compactMap(\.p95).max() ?? 0, day)
        let grace = plan.graceMicroseconds.map { UInt64($0) } ?? day
        return min(max(grace, 2 * longest), timeToNextDue(after: run) ?? day, day)
    }

    private func timeToNextDue(after run: TrackedRun) -> UInt64? {
        (run.nextDue ?? expected?.all.schedule.due(afterRunAt: run.start)).map {
            UInt64(clamping: run.start.microseconds(until: $0))
        }
    }

    /// The failure that was recorded last. Dismissing it dismisses the others too.
    var newestFailure: TrackedRun? { failures.max { $0.sequence < $1.sequence } }

    var lastStopped: TrackedRun? { runs.results.last { $0.counted.hasStopped && owns($0.host) } }
}
