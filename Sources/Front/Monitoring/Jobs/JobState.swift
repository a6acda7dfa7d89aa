import PeerWire
import Records

/// What is wrong with one job at one moment. The Scripts page shows it, and monitors turn it into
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
    private let now: Timestamp
    private let watchedMicroseconds: Int

    /// `durations`: those that are usual for a run on the host with this mark.
    init(
        _ runs: JobRuns, expected: ExpectedRuns?, owns: @escaping (UInt64) -> Bool,
        durations: (UInt64) -> [UsualDurations],
        _ criteria: JobCriteria
    ) {
        let plan: MonitorPlan = criteria.plan
        (self.runs, self.expected, now) = (runs, expected, criteria.now)
        self.owns = owns
        watchedMicroseconds = (plan.historyDays - 1) * MonitorPeriod.day
        failures = plan.rule.failures > 0 ? runs.failures.filter { owns($0.host) } : []
        overdueAt = expected?.missed?.deadline
        for run in runs.open where !run.hasResult && owns(run.host) {
            let usual: [UsualDurations] = durations(run.host)
            let learned: UInt64? = usual.compactMap(\.hungAfter).max()
            let sendsStops: Bool = usual.allSatisfy(\.mayHang)
            // A scheduler that is known only by its pattern may be waiting for this run.
            if let learned, sendsStops, run.sequence == expected?.lastRun?.sequence,
                expected?.all.schedule.expectation != .stated, let deadline = overdueAt
            {
                overdueAt = max(deadline, OpenRun(run: run, limit: learned).deadline)
            }
            var limits: [UInt64] = plan.maxMicroseconds > 0 ? [plan.maxMicroseconds] : []
            if plan.learnsLimits, sendsStops, let limit = learned ?? timeToNextDue(after: run) {
                limits.append(limit)
            }
            guard let limit = limits.min() else { continue }
            let candidate = OpenRun(run: run, limit: limit)
            if isWatched(candidate) { open.append(candidate) }
        }
    }

    /// False once a run that started after its deadline has ended well, and for one that is older than
    /// the history.
    func isWatched(_ open: OpenRun) -> Bool {
        now <= open.run.start.advanced(byMicroseconds: watchedMicroseconds)
            && runs.lastSuccess?.start ?? .absent < open.deadline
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
