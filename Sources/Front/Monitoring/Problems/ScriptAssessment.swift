import PeerWire
package import Records
package import Times

// Invariants:
// - runs that start after `now` neither cause nor hide a problem
// - findings are in the order of `ScriptProblem`, then of hosts and starts

/// What is wrong with a script at one moment, judged by its own history.
package struct ScriptAssessment: Sendable {
    /// A run counts if it starts so long after `now` at most, because hosts' clocks differ a little.
    private static let clockSkewMicroseconds: Int = 60_000_000

    /// Dismissals are the caller's business. `hung`: one for each open run; `overdue`: one for each host.
    package var findings: [Finding] = []
    /// One for each of the history's hosts.
    package var schedules: [ObservedSchedule?]
    /// Of the finished runs of the last 35 days, or of the last 40 runs if those are fewer.
    package var medianMicroseconds: UInt64?
    package var p95Microseconds: UInt64?
    /// nil if too few runs have finished, or many never send a stop.
    package var hungAfterMicroseconds: UInt64?

    package init(_ history: ScriptHistory, zone: ZoneRules, now: Timestamp) {
        let end: Timestamp = now.advanced(byMicroseconds: Self.clockSkewMicroseconds)
        let runs: [ArraySlice<CountedRun>] = history.hosts.map {
            $0.runs[...].started(from: .absent, before: end)
        }
        let durations = UsualDurations(runs, now: now)
        schedules = runs.map { ObservedSchedule($0, zone: zone) }
        (medianMicroseconds, p95Microseconds) = (durations.median, durations.p95)
        hungAfterMicroseconds = durations.hungAfter
        let checks = ProblemChecks(
            hosts: history.hosts, runs: runs, schedules: schedules, durations: durations, now: now)
        findings =
            checks.failing() + runs.indices.compactMap(checks.overdue)
            + runs.indices.flatMap(checks.hung)
        if let slower = checks.slower() { findings.append(slower) }
    }
}

/// The four checks. Hosts are named by their indexes.
private struct ProblemChecks {
    let hosts: [HostHistory]
    /// Without those in the future.
    let runs: [ArraySlice<CountedRun>]
    let schedules: [ObservedSchedule?]
    let durations: UsualDurations
    let now: Timestamp

    /// The script's last finished run failed, or that of a host with a schedule.
    func failing() -> [Finding] {
        let streaks: [[CountedRun]] = runs.map { (runs: ArraySlice<CountedRun>) -> [CountedRun] in
            runs[(runs.lastIndex(where: \.hasSucceeded).map { $0 + 1 } ?? runs.startIndex)...]
                .filter(\.isFailed)
        }
        guard streaks.contains(where: { !$0.isEmpty }) else { return [] }
        let lastSuccess: CountedRun? = runs.compactMap { $0.last(where: \.hasSucceeded) }.max {
            $0.precedes($1)
        }
        var findings: [Finding] = []
        // The failures of all other hosts since the script last succeeded anywhere.
        var others: [(host: Int, run: CountedRun)] = []
        for (host, streak) in streaks.enumerated() where !streak.isEmpty {
            if schedules[host] != nil || announcedDue(host) != nil {
                findings += failure(streak, on: host)
            } else {
                others += streak.filter { lastSuccess?.precedes($0) ?? true }.map { (host, $0) }
            }
        }
        others.sort { $0.run.precedes($1.run) }
        return findings + (others.last.map { failure(others.map(\.run), on: $0.host) } ?? [])
    }

    private func failure(_ streak: [CountedRun], on host: Int) -> [Finding] {
        guard let first = streak.first, let newest = streak.map(\.sequence).max() else { return [] }
        var cause: IncidentCause = cause(first)
        cause.count = UInt32(clamping: streak.count)
        return [finding(.failing, host, since: first.startedAt, cause, newest: newest)]
    }

    func overdue(_ host: Int) -> Finding? {
        let (schedule, announced): (ObservedSchedule?, Timestamp?) = (
            schedules[host], announcedDue(host)
        )
        guard let last = runs[host].last else { return nil }
        let previous: CountedRun = announced == nil ? schedule?.abandonedAfter ?? last : last
        guard let due = announced ?? schedule?.nextDue(afterRunAt: previous.startedAt) else {
            return nil
        }
        let grace: Int = (schedule?.graceSeconds ?? PatternFit.leastGraceSeconds) * 1_000_000
        guard now > due.advanced(byMicroseconds: grace) else { return nil }
        // The scheduler may be waiting for a run that is long, but does not hang yet.
        if announced == nil, last.isOpen, let limit = hungLimit(host), age(of: last) <= limit {
            return nil
        }
        var cause: IncidentCause = cause(previous)
        cause.dueAt = due
        let missed: Int? =
            announced == nil
            ? schedule?.count(from: due, through: now.advanced(byMicroseconds: -grace)) : nil
        cause.count = UInt32(clamping: missed ?? 1)
        return finding(.overdue, host, since: due, cause, newest: previous.sequence)
    }

    /// The `next_due` of the host's last run, unless that run is in the future or names no later time.
    private func announcedDue(_ host: Int) -> Timestamp? {
        guard let due = hosts[host].nextDue, let last = runs[host].last,
            runs[host].endIndex == hosts[host].runs.endIndex, due > last.startedAt
        else { return nil }
        return due
    }

    func hung(_ host: Int) -> [Finding] {
        guard let least = durations.hungAfter else { return [] }
        let open: [CountedRun] = runs[host].started(from: now.daysBefore(RunTimes.days))
            .filter { $0.isOpen && age(of: $0) > least }
        guard !open.isEmpty, let limit = hungLimit(host) else { return [] }
        return open.filter { age(of: $0) > limit }.map { (run: CountedRun) -> Finding in
            var cause: IncidentCause = cause(run)
            cause.limitMicroseconds = limit
            return finding(.hung, host, since: run.startedAt, cause, newest: run.sequence)
        }
    }

    /// The script's limit, or the host's own if its runs take longer. nil for a host that sends no stops.
    private func hungLimit(_ host: Int) -> UInt64? {
        guard let limit = durations.hungAfter, runs.count > 1 else { return durations.hungAfter }
        let own: UInt64? = UsualDurations([runs[host]], now: now).hungAfter
        if own == nil, runs[host].count(where: \.isOpen) >= UsualDurations.leastRuns { return nil }
        return max(limit, own ?? 0)
    }

    private func age(of run: CountedRun) -> UInt64 {
        now > run.startedAt ? UInt64(truncatingIfNeeded: now.microseconds &- run.start) : 0
    }

    func slower() -> Finding? {
        guard let slowdown = Slowdown(runs, now: now) else { return nil }
        var all: [CountedRun] = slowdown.hosts.flatMap { runs[$0] }
        if slowdown.hosts.count > 1 { all.sort { $0.precedes($1) } }
        guard let first = slowdown.firstRun(among: all),
            let newest = all.last(where: slowdown.isSlow),
            let host = slowdown.hosts.first(where: { runs[$0].contains(newest) })
        else { return nil }
        var cause: IncidentCause = cause(newest)
        (cause.usualMicroseconds, cause.recentMicroseconds) = (slowdown.usual, slowdown.recent)
        return finding(.slower, host, since: first.startedAt, cause, newest: newest.sequence)
    }

    private func cause(_ run: CountedRun) -> IncidentCause {
        var cause = IncidentCause(run: run.sequence)
        cause.usualMicroseconds = durations.median ?? 0
        return cause
    }

    private func finding(
        _ problem: ScriptProblem, _ host: Int, since: Timestamp, _ cause: IncidentCause,
        newest: Sequence
    ) -> Finding {
        Finding(
            problem: problem, hostName: hosts[host].hostName, since: since, cause: cause,
            newestRun: newest)
    }
}
