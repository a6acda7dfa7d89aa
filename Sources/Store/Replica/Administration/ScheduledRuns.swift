import Ledger
import Maintenance
import PeerWire
import Records
import SegmentLog

// Invariants:
// - a run that does not seal spares the open and the newest sealed segment; it seals if these may
//   hold something that its policy removes, and only then
// - with one voter, the time bound is at most `catchUpPeriods` periods past that of the previous run,
//   or past the bound at the time when the setting was confirmed; applications' bounds lag as much

/// The runs that a leader begins by itself.
struct ScheduledRuns {
    /// No other clock confirms that of a single node, so a jump forward must not delete history.
    /// Two periods let the bound catch up after a downtime.
    static let catchUpPeriods: Int = 2
    /// Limits the pause after a run, whose duration includes any time that the cluster was down.
    private static let longestRestMicroseconds: Int = 3_600_000_000

    private var history: RunHistory = .init()
    /// Searches the spared segments for a run that is due, up to the log's end at that moment.
    private var check: (finder: EventFinder, end: Sequence, after: RunResult?)?

    /// Called in every turn of a leader that serves and has a schedule, and after each change of it.
    mutating func follow(_ log: ReplicatedLog, _ turn: inout Turn) {
        let schedule: ActiveSchedule? = log.activeSchedule
        if history.since != schedule?.since ?? .zero {
            history = RunHistory(since: schedule?.since ?? .zero)
            check = nil
        }
        if let schedule { history.advance(schedule.order, log, &turn) }
    }

    mutating func receive(_ report: CompactionTaskReport, _ log: ReplicatedLog) {
        guard let schedule = log.activeSchedule, schedule.since == history.since else { return }
        history.receive(report, schedule.order)
        check?.finder.receive(report)
    }

    /// Whether a run is due, or the history that would tell is still being read.
    func mayBeDue(_ log: ReplicatedLog, _ turn: Turn) -> Bool {
        guard let schedule = log.activeSchedule, schedule.suspension == nil else { return false }
        guard history.isKnown, history.since == schedule.since else { return true }
        return nextRun(schedule, log).map { log.cappedTime(turn.wall, now: turn.now) >= $0 } ?? true
    }

    /// Proposes a run if one is due, and returns its entry.
    mutating func beginRun(_ log: inout ReplicatedLog, _ turn: inout Turn) -> LogIndex? {
        guard let schedule = log.activeSchedule, history.isKnown, mayBeDue(log, turn) else {
            check = nil
            return nil
        }
        guard let seals = needsSeal(schedule, log, &turn), log.openCommand == nil else {
            return nil
        }
        check = nil
        log.closeBatch(&turn)
        if seals { log.seal(&turn) }
        let order: CompactionOrder = order(schedule, sealsFirst: seals, log, turn)
        var record: [UInt8] = []
        let details: String =
            "{\"policy\":\"\(order.policy.slug)\",\"schedule\":true,"
            + "\"setting\":\"\(schedule.order.policyText)\"}"
        RecordEncoder.appendAdministration(
            action: CompactionOrder.startAction, subject: "", details: Array(details.utf8),
            application: "", writtenBy: "schedule", to: &record)
        let request = Identifier(
            high: RunHistory.requestPrefix, low: log.catalogue.lastIndex.next.value)
        let command = DirectoryCommand(
            request: request, author: TokenID(0), change: .compact(order))
        return log.propose(CommandRequest(id: 0, record: record, command: command), &turn)
    }

    /// One period after the schedule's previous run began, and not before the last run of any kind
    /// has been over for as long as it took, or an hour. nil: at once.
    private func nextRun(_ schedule: ActiveSchedule, _ log: ReplicatedLog) -> Timestamp? {
        guard let last = log.ledger.retention.lastResult, last.run > schedule.since else {
            return nil
        }
        // Each run writes entries, which the next one has to read.
        let duration = Int(last.endedAt.microseconds - last.startedAt.microseconds)
        let rested = last.endedAt.advanced(
            byMicroseconds: min(duration, Self.longestRestMicroseconds))
        let due: Timestamp? = history.previous?.startedAt.advanced(
            byMicroseconds: Int(clamping: schedule.periodMicroseconds))
        return max(due ?? rested, rested)
    }

    /// nil while the maintainer searches.
    private mutating func needsSeal(
        _ schedule: ActiveSchedule, _ log: ReplicatedLog, _ turn: inout Turn
    ) -> Bool? {
        let order: CompactionOrder = order(schedule, sealsFirst: true, log, turn)
        let now: Timestamp = log.nextTimestamp(turn)
        // A revision behind the run's cut would not keep the stubs of its unique_id.
        if order.policy == .expire, log.ledger.index.committedCount > 0 { return true }
        // Logins, and the entries of earlier runs, expire too.
        if order.policy == .expire, let start = log.sparedSince, start < order.timeBound(at: now) {
            return true
        }
        // The unique_id of a released hold is in its command, and in earlier state tables.
        if order.policy == .expire, let released = log.ledger.retention.releasedHoldEntries.last,
            released > log.ledger.retention.previousSeal
        {
            return true
        }
        let last: RunResult? = log.ledger.retention.lastResult
        if check == nil || check?.after != last {
            let finder = EventFinder(
                schedule.order.policy == .latest ? .revised : .expired,
                from: log.firstSparedSequence)
            check = (finder, log.ledger.nextSequence, last)
        }
        guard let (finder, end, _) = check else { return nil }
        switch finder.state {
        case .found(let recordedAt):
            return recordedAt < order.timeBound(at: now)
                || order.applications.contains { recordedAt < $0.bound(at: now).timeBound }
        case .unreadable: return true
        case .searching where finder.next >= end: return false
        case .searching, .waiting:
            check?.finder.advance(log, &turn)
            return nil
        }
    }

    /// The order for the log's next entry. To hold the bound back, it keeps more than the policy.
    private func order(
        _ schedule: ActiveSchedule, sealsFirst: Bool, _ log: ReplicatedLog, _ turn: Turn
    ) -> CompactionOrder {
        let full: CompactionOrder = schedule.order
        let trusted: Timestamp? =
            history.previous?.timeBound ?? schedule.setAt.map { full.timeBound(at: $0) }
        var lag: UInt64 = 0
        if let trusted, log.limitsTimeBound(of: schedule) {
            let limit: Timestamp = trusted.advanced(
                byMicroseconds: Self.catchUpPeriods * Int(schedule.periodMicroseconds))
            let wanted: Timestamp = full.timeBound(at: log.nextTimestamp(turn))
            lag = UInt64(clamping: wanted.microseconds - limit.microseconds)
        }
        return CompactionOrder(
            policy: full.policy, keptMicroseconds: full.keptMicroseconds + lag,
            sealsFirst: sealsFirst,
            applications: full.applications.map {
                ApplicationPeriod(
                    slug: $0.slug, number: $0.number, microseconds: $0.microseconds + lag)
            })
    }

    /// nil without a schedule. Only a leader knows more than its settings.
    func status(_ log: ReplicatedLog) -> RetentionStatus.Schedule? {
        guard let schedule = log.activeSchedule else { return nil }
        var status = RetentionStatus.Schedule(
            order: schedule.order, periodMicroseconds: schedule.periodMicroseconds)
        status.setAt = schedule.setAt
        status.suspension = schedule.suspension
        guard schedule.suspension == nil, history.since == schedule.since, history.isKnown else {
            return status
        }
        status.nextRun = nextRun(schedule, log)
        guard let previous = history.previous, schedule.order.hasPeriod else { return status }
        status.timeBound = previous.timeBound
        status.isHeldBack =
            log.limitsTimeBound(of: schedule)
            && previous.timeBound < schedule.order.timeBound(at: previous.startedAt)
        return status
    }
}

extension ReplicatedLog {
    fileprivate func limitsTimeBound(of schedule: ActiveSchedule) -> Bool {
        schedule.order.hasPeriod && voters.count == 1
    }

    /// When the newest sealed segment began, or else ended.
    fileprivate var sparedSince: Timestamp? {
        let start: LogIndex = max(ledger.retention.previousSeal, LogIndex(1))
        let end: LogIndex = max(ledger.retention.lastSeal, LogIndex(1))
        return (catalogue.header(at: start) ?? catalogue.header(at: end))?.timestamp
    }

    /// The first event of the newest sealed segment.
    fileprivate var firstSparedSequence: Sequence {
        let seal: LogIndex = ledger.retention.lastSeal
        return catalogue.tail.last { $0.firstIndex <= seal }?.header.firstSequence
            ?? catalogue.archive.segments.last?.firstSequence ?? .zero
    }
}
