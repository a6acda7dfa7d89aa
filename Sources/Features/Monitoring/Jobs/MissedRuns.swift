import Records

/// The due times that follow a job's last run, counted as far as the clock has come.
struct MissedRuns: Sendable {
    let schedule: JobSchedule
    private(set) var first: Timestamp
    /// The newest due time that was counted; nil if the schedule has too few.
    private(set) var last: Timestamp?
    private(set) var count: Int = 1

    init?(_ schedule: JobSchedule, first: Timestamp?) {
        guard let first else { return nil }
        self.schedule = schedule
        self.first = first
        last = first
    }

    /// Finds the due times from a monitor's schedule. An interval counts from the last run. Any
    /// other due time follows `since`.
    init?(stated schedule: JobSchedule, lastStart: Timestamp?, since: Timestamp) {
        let due: Timestamp? = lastStart.flatMap(schedule.due(afterRunAt:))
        let isInterval: Bool = if case .every = schedule.times { true } else { false }
        let applies: Bool = due.map { isInterval || $0 > since } ?? false
        self.init(schedule, first: applies ? due : schedule.due(after: since, following: since))
    }

    /// When the grace of the newest counted due time ends.
    var deadline: Timestamp? { last?.advanced(byMicroseconds: schedule.grace) }

    /// Counts up to `misses` due times. Afterwards `deadline <= now` means that so many were missed.
    /// `periods` is evaluated only once a run is missing.
    mutating func count(
        upTo misses: Int, now: Timestamp,
        excusing periods: @autoclosure () -> UnjudgedPeriods? = nil
    ) {
        guard deadline ?? .never <= now else { return }
        // A loose due time includes its tolerance, so it does not say when the run should have come.
        let excused = schedule.expectation == .loose ? nil : periods()
        while let due = last, let deadline, deadline <= now {
            if let excused { last = excused.firstDue(from: due, schedule) }
            if count == 1 { first = last ?? first }
            guard last == due else { continue }
            guard count < misses else { return }
            count += 1
            last = schedule.due(after: due, following: due)
        }
    }
}
