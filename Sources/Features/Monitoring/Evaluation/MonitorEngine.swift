package import Ledger
package import PeerWire
package import Records

// Invariants:
// - all that it holds follows from the book and the log, so it can be dropped at any time
// - the position of a report is one from which every monitor can be loaded and lose nothing; what a monitor
//   has had beyond it, `checked` keeps from counting twice
// - the clock is judged only when every event that was acknowledged by that time has been applied
// - an erasure or a compaction makes it load all monitors again. They go on meanwhile

/// Evaluates all monitors: a state machine that is fed the book, slices of the log and the time.
///
/// - A job is evaluated before and after each of its events, at their time of recording, so a gateway
///   that reads late finds the same incidents.
/// - Jobs hold hashes instead of names. Incidents that a reload no longer finds close as `withdrawn`.
/// - A run that hangs with a lock makes the next ones end at once, perhaps as successes. Their
///   `earlier_run_start` keeps it watched, and keeps its incident open after it has expired or left the
///   history.
package struct MonitorEngine: Sendable {
    /// One read of each kind may be under way.
    package enum Channel: Hashable, CaseIterable, Sendable { case log, history, damage }

    package struct Question: Sendable {
        package let channel: Channel
        package let consistency: Query.Consistency
        package let slice: SliceRequest
    }

    /// Work of one `advance`, in runs that are read; about a millisecond.
    static let workPerTurn: Int = 16_384
    /// Events after which a report without transitions saves a successor from reading them again.
    static let unreportedLimit: UInt64 = 20_000
    private static let second: UInt64 = 1_000_000_000

    private var environment: MonitorEnvironment
    /// The rule of each monitor, as it was seen last.
    private var changedAt: [UInt64: Timestamp] = [:]
    private var hasRules: Bool = false
    private var follower: LogFollower
    var loads: LoadQueue = .init()
    private var live: LiveMonitors = .init()
    private var journal: IncidentJournal
    private var reminders: IncidentReminders = .init()
    private var calendar: QuietCalendar = .init()
    private var hostNews: HostNews = .init()
    /// When the book may next be told what monitors watch.
    private var coverageAt: Instant = .zero
    private var faults: MonitorFaults = .init()
    private var reloads: ReloadSchedule
    /// Whether runs were removed after the previous evaluator's last report, which may have ended watches.
    private var hasUnjudgedRemoval: Bool = false
    /// A command may have changed what is dismissed or excused.
    private var mustJudgeAll: Bool = false
    private var dismissals: [MonitorBook.DismissalKey: Dismissal]
    private var periods: [UInt64: [UnjudgedPeriod]]
    private var quietTimes: QuietTimeTable
    private var recorder: PeriodRecorder
    /// From the beginning of a round of the clock until loaded monitors have joined after it.
    private var isInRound: Bool = false
    private var admittedAt: Instant
    private var sentAt: Instant = .zero
    /// A position that holds even if no waiting transition is reported.
    private var safePosition: Sequence = .zero
    private var resumedAt: Timestamp = .absent
    /// When it last had every acknowledged event.
    package private(set) var caughtUpAt: Timestamp?
    /// Whether each monitor that it found at first has been evaluated, or has failed.
    package private(set) var hasStarted: Bool = false
    /// Another gateway's report has counted. It does nothing more, and has to be replaced.
    package private(set) var isOutdated: Bool = false

    /// Log reads for the caller to remove and send.
    package var questions: [Question] = []
    package var reports: [MonitorReport] = []
    package var warnings: [MonitorWarning] = []
    private var damage: SkippedDamage = .init()

    /// `logEnd`: the end of the log, or less.
    package init(
        _ book: MonitorBook, _ environment: MonitorEnvironment, logEnd: Sequence, now: Instant
    ) {
        self.environment = environment
        follower = LogFollower(
            position: book.position, since: book.monitors.map(\.checkedThrough).min() ?? .absent)
        journal = IncidentJournal(book)
        reloads = ReloadSchedule(reflected: logEnd)
        admittedAt = now
        dismissals = book.dismissals
        (periods, quietTimes) = (book.unjudged.periods, book.quietTimes)
        recorder = PeriodRecorder(book)
    }

    /// Monitors that are not evaluated, because of their rule or their history.
    package var faultyIDs: [UInt64] { faults.ids }
    package var loadingCount: Int { loads.count }
    package var position: Sequence { follower.cursor }

    package func faultReason(of id: UInt64) -> String? { faults.reason(of: id) }

    /// When `advance` has something to do although nothing arrives.
    package func deadline(now: Instant) -> Instant {
        let hasEvents: Bool = follower.batch != nil || follower.hasCaughtUp || isInRound
        if hasEvents && !journal.isFull || loads.hasWork { return now }
        let later: Instant = now.advanced(byNanoseconds: Self.second)
        return follower.isAsking || journal.isFull ? later : min(later, follower.pollAt)
    }

    /// The response to a question; nil if no node answered.
    package mutating func take(_ slice: Slice?, from channel: Channel) {
        guard channel != .damage else {
            if damage.take(slice) { reloads.requireReload() }
            return
        }
        if let slice, slice.isGap, damage.add(slice) {
            let location = String(decoding: slice.rows, as: UTF8.self)
            warnings.append(MonitorWarning(.skipped, monitor: nil, location))
        }
        guard channel == .log else { return loads.take(slice) }
        let known: MonitorFault? = follower.fault
        follower.take(slice)
        guard let fault = follower.fault, fault != known else { return }
        warnings.append(MonitorWarning(.logUnreadable, monitor: nil, fault.message))
    }

    /// No node will answer that question.
    package mutating func refuse(_ channel: Channel, _ reason: String) {
        guard channel != .damage else { return take(nil, from: channel) }
        guard channel == .log else { return loads.endRead { $0.fail(MonitorFault(reason)) } }
        follower.take(nil)
        warnings.append(MonitorWarning(.logUnreadable, monitor: nil, reason))
    }

    /// Takes in the settings of applications.
    package mutating func update(_ latest: MonitorEnvironment) {
        guard latest.applications != environment.applications else { return }
        let hasChanged: Bool = environment.applications.contains { old in
            latest.application(old.slug).map { $0.times != old.times || $0.number != old.number }
                ?? false
        }
        environment = latest
        if hasChanged { reloads.requireReload() }
    }

    /// Does a bounded amount of work. The times are those of Daybook's own last outage, if they are known.
    package mutating func advance(
        _ book: MonitorBook, interruptedAt: Timestamp? = nil, resumedAt: Timestamp,
        at moment: Moment
    ) {
        if self.resumedAt != resumedAt {
            (self.resumedAt, mustJudgeAll) = (resumedAt, true)
            recorder.noteOutage(from: interruptedAt, until: resumedAt, logged: follower.logged)
        }
        observe(book)
        guard !isOutdated else { return }
        if follower.soughtTime == nil {
            if !hasRules { updateRules(book) }
            var work: Int = Self.workPerTurn
            follow(book, work: &work, at: moment)
            work = max(work, Self.workPerTurn / 4)
            load(book, work: &work, at: moment)
            report(book, at: moment)
        }
        if loads.count == 0, let slice = damage.question(now: moment.now) {
            questions.append(Question(channel: .damage, consistency: .linearizable, slice: slice))
        }
        if !isInRound, !follower.hasCaughtUp, let slice = follower.question(at: moment) {
            questions.append(Question(channel: .log, consistency: .linearizable, slice: slice))
        }
    }

    // MARK: The book

    private mutating func observe(_ book: MonitorBook) {
        guard book.revision != journal.revision, !isOutdated else { return }
        let hadChanges = !journal.queue.isEmpty
        switch journal.observe(book) {
        case .ownReport: break
        case .commands:
            mustJudgeAll =
                mustJudgeAll || hadChanges || dismissals != book.dismissals
                || periods != book.unjudged.periods || quietTimes != book.quietTimes
            (periods, quietTimes) = (book.unjudged.periods, book.quietTimes)
            (dismissals, hasRules) = (book.dismissals, false)
        case .foreignReport: isOutdated = true
        }
    }

    /// Forgets deleted and changed monitors, and loads new and changed ones.
    private mutating func updateRules(_ book: MonitorBook) {
        if changedAt.isEmpty, journal.queue.isEmpty { safePosition = follower.cursor }
        hasRules = true
        let fresh = book.monitors.indices.filter {
            changedAt[book.monitors[$0].id] != book.monitors[$0].changedAt
        }
        var stale: Set<UInt64> = []
        // Most commands change no rule, or add one.
        if book.monitors.count - fresh.count < changedAt.count {
            stale = Set(changedAt.filter { book.monitor($0.key)?.changedAt != $0.value }.keys)
        }
        if !stale.isEmpty {
            loads.remove(stale)
            journal.noteChange(of: stale)
        }
        for id in stale {
            live.remove(id)
            faults.remove(id)
            changedAt[id] = nil
        }
        for row in fresh.map({ book.monitors[$0] }) {
            changedAt[row.id] = row.changedAt
            request(row, from: follower.cursor)
        }
    }

    private mutating func request(_ row: MonitorRow, from: Sequence?) {
        do throws(MonitorFault) {
            let plan = try MonitorPlan(row.definition.rule, environment)
            loads.add(
                LoadQueue.Request(
                    id: row.id, plan: plan, changedAt: row.changedAt, from: from,
                    isShared: plan.testsOnlyNames))
        } catch {
            live.remove(row.id)
            faults.note(error, of: row, retryAt: nil, &warnings)
        }
    }

    // MARK: Following

    private mutating func follow(_ book: MonitorBook, work: inout Int, at moment: Moment) {
        while work > 0, !journal.isFull {
            if live.isJudging {
                live.judge(book, &journal, work: &work)
            } else if isInRound {
                isInRound = false
                hasStarted = hasStarted || loads.count == 0
                if isAdmissionDue(now: moment.now) { admit(book, now: moment.now) }
            } else if let item = follower.current {
                if apply(item, book, work: &work, at: moment) { follower.step() }
            } else if let time = follower.takeCaughtUpTime() {
                recorder.noteCaughtUp()
                let hasRoom: Bool = journal.takeRoom()
                live.beginJudging(
                    all: mustJudgeAll || hasRoom,
                    EvaluationTime(
                        now: time, wall: time, logged: follower.logged, resumedAt: resumedAt))
                (caughtUpAt, mustJudgeAll, isInRound) = (time, false, true)
            } else {
                return
            }
        }
    }

    /// False if there is more to do with it.
    private mutating func apply(
        _ item: SliceRecords.Item, _ book: MonitorBook, work: inout Int, at moment: Moment
    ) -> Bool {
        let bytes: [UInt8] = follower.batch?.bytes ?? []
        guard item.record.resource == .auditEvent else {
            work -= 4
            if !hasStarted, ReloadSchedule.isRemoval(item, in: bytes.span) {
                hasUnjudgedRemoval = true
            }
            if reloads.note(item, in: bytes.span, now: moment.now) {
                recorder.noteRemoval(live, at: item.receivedAt)
            }
            return true
        }
        recorder.noteEvent(recordedAt: item.receivedAt)
        let time = EvaluationTime(
            now: min(item.receivedAt, moment.wall), wall: moment.wall, logged: item.recordedAt,
            resumedAt: resumedAt)
        return live.apply(item, in: bytes.span, time, environment, book, &journal, work: &work)
    }

    // MARK: Loading

    private mutating func load(_ book: MonitorBook, work: inout Int, at moment: Moment) {
        let wasDue: Bool = isAdmissionDue(now: moment.now)
        loads.fill(environment, work: &work)
        if !wasDue, isAdmissionDue(now: moment.now) { follower.hurry() }
        let evicted: [(id: UInt64, fault: MonitorFault)] = live.measure().map {
            ($0, LiveMonitors.memoryFault)
        }
        for (id, fault) in loads.failures + evicted {
            guard let row = book.monitor(id) else { continue }
            let pause: UInt64 = (fault == LiveMonitors.memoryFault ? 600 : 30) * Self.second
            faults.note(
                fault, of: row, retryAt: moment.now.advanced(byNanoseconds: pause), &warnings)
        }
        for case let row? in loads.incompleteIDs.map({ book.monitor($0) }) {
            warnings.append(
                MonitorWarning(
                    .incomplete, monitor: row.name, "a limit or damage has cut its history"))
        }
        (loads.failures, loads.incompleteIDs) = ([], [])
        if loads.count == 0 {
            if live.takeHasRenamedRun() { reloads.requireReload() }
            let isReloading: Bool = reloads.takeDue(now: moment.now)
            let retried: [UInt64] = faults.takeDue(now: moment.now)
            let rows: [MonitorRow] =
                isReloading ? book.monitors : retried.compactMap { book.monitor($0) }
            for row in rows { request(row, from: nil) }
        }
        guard let read = loads.question(cursor: follower.cursor, now: moment.wall) else { return }
        questions.append(
            Question(channel: .history, consistency: .after(read.known), slice: read.slice))
    }

    /// Loaded monitors join in batches, because each batch makes it read some events again.
    private func isAdmissionDue(now: Instant) -> Bool {
        !loads.ready.isEmpty
            && (!loads.isLoading || loads.isFull
                || now.nanoseconds(since: admittedAt) >= 3 * Self.second)
    }

    private mutating func admit(_ book: MonitorBook, now: Instant) {
        admittedAt = now
        live.hold(at: follower.cursor)
        let incidents = journal.incidents
        for var state in loads.takeReady() {
            guard let row = book.monitor(state.id) else { continue }
            let isReplaced: Bool = live.states[state.id] != nil
            state.quietThrough = max(row.checkedThrough, isReplaced ? follower.logged : .absent)
            if !isReplaced { state.firstLookThrough = Self.firstLookThrough(of: row) }
            state.watch.follow(row, book)
            state.adopt(incidents[state.id] ?? [], replacing: live.states[state.id])
            // A hanging run may have been removed. Only the runs up to here show a successor that it is alive.
            if isReplaced, incidents[state.id]?.contains(where: { $0.0.problem == .hung }) == true {
                journal.noteProgress(of: state.id, checked: follower.logged)
            }
            follower.rewind(to: state.next)
            faults.remove(state.id)
            live.insert(state)
        }
        loads.failures += live.measure().map { ($0, LiveMonitors.memoryFault) }
    }

    /// A rule with progress but no coverage may have scripts that no gateway has judged yet. Its first
    /// look goes on, but leaves out the runs since the rule, which were judged as they arrived.
    private static func firstLookThrough(of row: MonitorRow) -> Timestamp {
        guard row.checkedThrough > row.changedAt else { return .never }
        return row.coverage == nil ? row.changedAt : .absent
    }

    // MARK: Reporting

    private mutating func report(_ book: MonitorBook, at moment: Moment) {
        if let flight = journal.flight {
            guard moment.now.nanoseconds(since: sentAt) >= Self.second else { return }
            sentAt = moment.now
            return reports.append(flight.report)
        }
        // All findings of one round go into one message.
        let isBusy: Bool = isInRound || follower.hasCaughtUp || follower.batch != nil
        guard !isBusy || journal.queue.count >= IncidentJournal.reportLimit else { return }
        calendar.update(book, environment.zones, now: moment.wall)
        guard journal.queue.isEmpty || !mayWait(book, at: moment) else { return }
        let isSettled: Bool = hasStarted && journal.queue.isEmpty && follower.cursor >= follower.end
        let announced: [IncidentKey] =
            isSettled ? reminders.take(book, journal, calendar, now: moment.wall) : []
        var others: [MonitorReport.Transition] =
            announced.map { .announce($0) } + endsUnderMutes(book)
            + (isSettled
                ? newCoverage(book, at: moment) + journal.warnings(book, calendar, now: moment.wall)
                    + endedQuietTimes(book, now: moment.wall) : [])
        others += recorder.transitions(book)
        let hasNews: Bool = !journal.queue.isEmpty || !others.isEmpty
        // A successor could not tell when events arrived that are dated in the future.
        let isMisdated =
            follower.logged.isFarAhead(of: moment.wall)
            && moment.now.nanoseconds(since: sentAt) >= 10 * Self.second
        let limit: UInt64 = isMisdated ? 1 : Self.unreportedLimit
        let bound: UInt64 = book.position.map { $0.value + limit } ?? 0
        guard hasNews || follower.cursor.value >= bound else { return }
        let position: Sequence = min(follower.cursor, loads.firstNeeded ?? follower.cursor)
        guard hasNews || position.value >= bound else { return }
        journal.send(
            position: position, fallback: book.position ?? safePosition, adding: others, calendar)
        sentAt = moment.now
        guard let flight = journal.flight else { return }
        let told = journal.queue[..<flight.count].filter {
            calendar.isTold($0, book, now: moment.wall)
        }
        hostNews.noteSent(told, now: moment.now)
        reports.append(flight.report)
    }

    /// A quiet time that ended in the last outage stays for a while, in case the clock is wrong.
    private func endedQuietTimes(_ book: MonitorBook, now: Timestamp) -> [MonitorReport.Transition]
    {
        let isUncertain = resumedAt.microseconds(until: now) < JobMoment.outageWait
        return book.quietTimes.rows
            .filter { $0.time.isOver(at: now) && !(isUncertain && $0.time.isOver(at: resumedAt)) }
            .prefix(IncidentJournal.reportLimit).map { .quietTimeOver(id: $0.id) }
    }

    /// Whether the waiting transitions should join later ones in one message. They do not if that
    /// delays a muted one, or an announcement.
    private mutating func mayWait(_ book: MonitorBook, at moment: Moment) -> Bool {
        guard journal.queue.count < IncidentJournal.reportLimit,
            hostNews.mayWait(journal.queue, now: moment.now)
        else { return false }
        let notified = journal.queue.filter {
            book.monitor($0.monitor)?.definition.delivery.targets.isEmpty == false
        }
        guard !notified.isEmpty,
            notified.allSatisfy({ calendar.isTold($0, book, now: moment.wall) })
        else { return false }
        var trial = reminders
        guard trial.take(book, journal, calendar, now: moment.wall).isEmpty else { return false }
        reminders = trial
        return true
    }

    /// Asks that the end of an announced incident be announced too, even if its monitor is muted.
    private func endsUnderMutes(_ book: MonitorBook) -> [MonitorReport.Transition] {
        let isNeeded = journal.queue.contains {
            guard case .close? = $0.transition else { return false }
            return book.monitor($0.monitor)?.mutedUntil != nil
        }
        return isNeeded ? [.tellEnds] : []
    }

    /// Each report sends the directory to all gateways, so counts that keep changing are told rarely.
    private mutating func newCoverage(_ book: MonitorBook, at moment: Moment)
        -> [MonitorReport.Transition]
    {
        guard coverageAt <= moment.now, let time = caughtUpAt else { return [] }
        let now = EvaluationTime(
            now: time, wall: time, logged: follower.logged, resumedAt: resumedAt)
        let transitions = live.newCoverage(book, now)
        for case .coverage(let id, let new) in transitions
        where hasUnjudgedRemoval && new.scheduled < book.monitor(id)?.coverage?.scheduled ?? 0 {
            journal.endWatch(IncidentKey(monitor: id, problem: .overdue, subject: 0), run: nil, now)
        }
        hasUnjudgedRemoval = false
        coverageAt = moment.now.advanced(
            byNanoseconds: (transitions.isEmpty ? 1 : 10) * Self.second)
        return transitions
    }
}
