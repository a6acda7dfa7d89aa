// Invariants:
// - the state depends only on the entries and their order, not on how they were split into reads
// - a run is retired once, when no later line can change it; until then it is among `liveEvents`
// - a schedule has at most one open run among `liveEvents`
// - an entry that comes too late to be sorted in ends no run that started after it

/// Turns the entries of all logs, in the order of their times, into runs.
struct RunAssembler {
    /// Hosts among which a step error's run is looked for: scriptEvent.log names none.
    private static let hostLimit: Int = 8
    /// Outages that wait for Access.log. Beyond it the oldest takes effect.
    private static let outageLimit: Int = 64
    /// A 146 line belongs to a run that starts within this time.
    private static let requestMilliseconds: Int = 60_000
    private static let scheduleWords: [String] = [
        "schedule", "zeitplan", "program", "planif", "pianific", "スケジュール",
    ]
    private static let backupWords: [String] = [
        "backup", "back up", "consistency", "clone", "sicherung", "sauvegarde", "copia", "バックアップ",
    ]

    var schedules: ScheduleTable = .init()
    var sessions: SessionTable = .init()
    private var clock: ServerClock = .init()
    /// The most recent one comes first.
    private var hosts: [String] = []
    /// The latest time of an entry since the clock was last set back.
    private var time: Int?
    /// Starts, stops and crashes that Access.log has not reached. Until it does, the sessions that they
    /// end stay in the table, because their own ends may still arrive.
    private var outages: [LogEntry] = []
    private(set) var hasRuns: Bool = false

    /// Not stored: the caller sets the options, and takes the results.
    var options: CollectOptions = .init()
    var retired: [RunEvent] = []
    var unmatched: UnmatchedLines = .init()

    /// The runs that later lines may still change.
    var liveEvents: [RunEvent] {
        var sessions = sessions
        for outage in outages { sessions.loseAll(startedBy: outage.time, by: outage) }
        return schedules.all.compactMap(event) + sessions.all.compactMap(\.event)
    }

    mutating func apply(_ entry: LogEntry) {
        time = entry.followsJump ? entry.time : max(time ?? entry.time, entry.time)
        while let outage = outages.first,
            entry.log == .access && outage.time < entry.time || entry.followsJump
                || outages.count > Self.outageLimit
        {
            sessions.loseAll(startedBy: outage.time, by: outages.removeFirst())
        }
        clock.observe(entry)
        if !entry.host.isEmpty, hosts.first != entry.host {
            hosts = [entry.host] + hosts.filter { $0 != entry.host }.prefix(Self.hostLimit - 1)
        }
        for session in sessions.retire(at: entry.time) { retire(session.event, by: entry) }
        let key = RunKey(host: entry.host, name: entry.name)
        switch entry.id {
        case MessageID.other: break
        case MessageID.gap, MessageID.serverStarted, MessageID.serverStopped,
            MessageID.engineCrashed:
            loseRuns(by: entry)
        case MessageID.stepError: addStepError(entry)
        case MessageID.error where entry.name.isEmpty: addServerError(entry)
        case MessageID.notResponding: sessions.end(key, .lost, by: entry)
        case MessageID.connected, MessageID.fileOpened, MessageID.disconnected:
            applyToSession(key, entry)
        default: applyToSchedule(at: index(of: key, entry), entry)
        }
    }

    /// The latest start of a run that the entry can be about. It only limits entries that are late.
    private func latestStart(for entry: LogEntry) -> Int {
        entry.time + CollectLimits.disorderMilliseconds < time ?? .min ? entry.time : .max
    }

    private mutating func index(of key: RunKey, _ entry: LogEntry) -> Int {
        if let index = schedules.index(of: key) { return index }
        if schedules.isFull {
            for schedule in schedules.removeIdle() { retire(event(of: schedule), by: entry) }
        }
        return schedules.insert(Schedule(key: key))
    }

    // MARK: Lines of schedules

    private mutating func applyToSchedule(at index: Int, _ entry: LogEntry) {
        if schedules[index].run?.start ?? .min > latestStart(for: entry) {
            return applyToEarlierRun(at: index, entry)
        }
        schedules[index].lastSeen = entry.time
        let isRunning: Bool = schedules[index].isRunning
        switch entry.id {
        case MessageID.running: start(at: index, entry)
        case MessageID.runNow:
            schedules[index].requestedBy = entry.subject
            schedules[index].requestedAt = entry.time
        case MessageID.scriptStarted where isRunning:
            schedules[index].run?.hasScript = true
            rename(at: index, entry) { $0.script = entry.subject }
        case MessageID.scriptStarted:
            rename(at: index, entry) { $0.script = $0.script ?? entry.subject }
        case MessageID.overLimit where isRunning: schedules[index].run?.isOverLimit = true
        case MessageID.skipped where isRunning: schedules[index].run?.skipped += 1
        case MessageID.scheduledFor, MessageID.disabled, MessageID.enabled:
            reschedule(at: index, entry)
        default: if let ending = Run.Ending(of: entry) { end(at: index, ending, entry) }
        }
    }

    /// Records only the start and end of a run from before the schedule's last one.
    private mutating func applyToEarlierRun(at index: Int, _ entry: LogEntry) {
        let isStart = entry.id == MessageID.running
        guard let ending = isStart ? .lost : Run.Ending(of: entry) else { return }
        var earlier = Schedule(key: schedules[index].key, names: schedules[index].jobNames)
        earlier.run = schedules[index].earlierRun
        earlier.run?.end(ending, by: entry)
        retire(event(of: earlier), by: entry)
        schedules[index].earlierRun = isStart ? Run(start: entry.time) : nil
    }

    private mutating func start(at index: Int, _ entry: LogEntry) {
        var old: Schedule = schedules[index]
        guard old.run?.start != entry.time else { return }
        if let due = old.announcement { clock.learnDateOrder(from: due, start: entry) }
        if old.isRunning { old.run?.end(.lost, by: entry) }
        retire(event(of: old), by: entry)
        var new = Schedule(key: old.key, names: old.names, firstNames: old.firstNames)
        new.postedNames = old.postedNames
        let isByHand: Bool = abs(entry.time - old.requestedAt) <= Self.requestMilliseconds
        new.run = Run(start: entry.time, startedBy: isByHand ? old.requestedBy : nil)
        if let due = old.announcement,
            new.run?.startedBy != nil || clock.isAhead(due, of: entry, options)
        {
            new.announcement = due
        }
        new.lastSeen = entry.time
        schedules[index] = new
        hasRuns = true
        // Access.log may have been written first.
        if let early = sessions.remove(old.key), new.run?.covers(early.run.start) == true,
            let file = early.file
        {
            schedules[index].run?.account = early.run.account
            rename(at: index, entry) { $0.openedFile = file }
        }
        shareDueTimes(with: index, entry)
    }

    private mutating func end(at index: Int, _ ending: Run.Ending, _ entry: LogEntry) {
        // A server that stops, whose script engine crashed, or that logged an error may still log the end.
        let cause: Int? = schedules[index].run?.messageID
        let wentOn =
            ending == .completed && schedules[index].run?.ending == .aborted
            && schedules[index].run?.loggedError != nil
        if schedules[index].isRunning || wentOn || cause == MessageID.serverStopped
            || cause == MessageID.engineCrashed
        {
            schedules[index].run?.end(ending, by: entry)
        } else if entry.id == MessageID.error, let run = schedules[index].run,
            run.ending == .completed, !isNewAttempt(of: run, entry)
        {
            // It comes right after the end, as when a backup's verification fails.
            schedules[index].run?.loggedError = run.loggedError ?? entry.subject
        } else if ending == .aborted, isNewAttempt(of: schedules[index].run, entry),
            entry.id != MessageID.error
                || !entry.subject.replacing(entry.name, with: "").contains("mail")
        {
            // A schedule that cannot begin may log only that.
            start(at: index, entry)
            schedules[index].run?.end(.aborted, by: entry)
        } else if entry.id == MessageID.error {
            count(serverError: entry)
        } else if entry.isNew, schedules[index].run?.loggedError == nil {
            unmatched.endsWithoutStart += 1
        }
    }

    /// False if the line can be about this run, which has ended or was given up.
    private func isNewAttempt(of run: Run?, _ entry: LogEntry) -> Bool {
        // Without an earlier run, the start of one that was stopped may be in a file that is gone.
        guard let run, let end = run.endedAt else {
            return entry.id == MessageID.abortedByLogin || entry.id == MessageID.error
        }
        return run.ending != .lost && run.messageID != MessageID.overLimit
            && entry.time - end > Self.requestMilliseconds
    }

    /// Servers in other languages begin the line with another word, and errors of a backup name its files.
    private mutating func addServerError(_ entry: LogEntry) {
        if entry.code == MessageID.processCrashed,
            entry.subject.contains("Script") || entry.subject.contains("FMSE")
        {
            var crash = entry
            crash.id = MessageID.engineCrashed
            loseRuns(by: crash)
            return count(serverError: entry)
        }
        let running = openRuns(at: entry)
        let text = entry.subject.lowercased()
        let quoted = entry.subject.split(whereSeparator: "\"„“”«»「」".contains)
        let named = running.first { index in
            Self.scheduleWords.contains { text.contains($0) }
                && quoted.dropFirst().contains(schedules[index].key.name[...])
        }
        let backup = running.filter { schedules[$0].names.script == nil }
            .max { schedules[$0].run?.start ?? 0 < schedules[$1].run?.start ?? 0 }
        // Progressive backups belong to no schedule.
        let isAboutBackup =
            Self.backupWords.contains { text.contains($0) } && !text.contains("progressiv")
        guard let index = named ?? (isAboutBackup ? backup : nil) else {
            return count(serverError: entry)
        }
        // Which backup it is about is a guess, so it is shown too.
        if named == nil { count(serverError: entry) }
        if schedules[index].run?.loggedError == nil {
            schedules[index].run?.loggedError = entry.subject
        }
    }

    private mutating func count(serverError entry: LogEntry) {
        guard entry.isNew else { return }
        unmatched.serverErrors += 1
        guard unmatched.shownServerErrors.count < CollectLimits.shownLines else { return }
        unmatched.shownServerErrors.append(
            "\(EventTime.text(entry.time)) \(entry.host) \(entry.code): \(entry.subject)")
    }

    private mutating func loseRuns(by entry: LogEntry) {
        let isGap: Bool = entry.id == MessageID.gap
        if !isGap {
            outages.append(entry)
        } else if entry.log == .access {
            sessions.loseAll(startedBy: latestStart(for: entry), by: entry)
        }
        guard !isGap || entry.log == .event else { return }
        for index in openRuns(at: entry)
        where entry.id != MessageID.engineCrashed || schedules[index].names.script != nil {
            schedules[index].run?.end(.lost, by: entry)
        }
    }

    /// The schedules that are running at this entry: on its host, or for a gap on all.
    private func openRuns(at entry: LogEntry) -> [Int] {
        schedules.all.indices.filter {
            schedules[$0].isRunning && schedules[$0].run?.start ?? .min <= latestStart(for: entry)
                && (entry.id == MessageID.gap || schedules[$0].key.host == entry.host)
        }
    }

    private mutating func rename(
        at index: Int, _ entry: LogEntry, _ change: (inout ScheduleNames) -> Void
    ) {
        var names: ScheduleNames = schedules[index].names
        change(&names)
        guard names != schedules[index].names else { return }
        schedules.setNames(names, at: index)
        shareDueTimes(with: index, entry)
    }

    // MARK: Due times

    private mutating func reschedule(at index: Int, _ entry: LogEntry) {
        guard schedules[index].announcement?.time ?? .min <= latestStart(for: entry) else { return }
        if entry.id != MessageID.enabled {
            schedules[index].announcement = entry.due.map {
                Announcement(due: $0, time: entry.time, offset: entry.offset)
            }
        }
        if let due = schedules[index].announcement { clock.learnDateOrder(from: due) }
        let disabledBy: String? = entry.id == MessageID.disabled ? entry.subject : nil
        if schedules[index].disabledBy != nil, schedules[index].disabledBy != disabledBy {
            schedules[index].dueChangedAt = entry.time
        }
        schedules[index].disabledBy = disabledBy
        shareDueTimes(with: index, entry)
    }

    /// Gives the script's last run the earliest due time of its schedules: monitors read no other run.
    private mutating func shareDueTimes(with index: Int, _ entry: LogEntry) {
        let group: [Int] = schedules.group(of: index)
        var (last, start): (Int, Int) = (index, schedules[index].run?.start ?? .min)
        for other in group {
            guard let run = schedules[other].run, run.start > start else { continue }
            (last, start) = (other, run.start)
        }
        guard schedules[last].run != nil else { return }
        let isWithdrawn: Bool =
            entry.id == MessageID.disabled && entry.name == schedules[last].runDueSchedule
        if !isWithdrawn, hasMissedRun(schedules[last], at: entry.time) { return }
        var earliest: (time: Int, due: Announcement, schedule: String)?
        for other in group {
            guard let due = schedules[other].announcement else { continue }
            let ahead: Int? = clock.moment(of: due, options).flatMap {
                $0.time > start ? $0.time : nil
            }
            // Its own stays even without a moment: later lines may show the date order or a clock change.
            guard let time = ahead ?? (other == last ? .max : nil), time <= earliest?.time ?? .max
            else { continue }
            earliest = (time, due, schedules[other].key.name)
        }
        schedules[last].runDueSchedule = earliest?.schedule
        let old: Announcement? = schedules[last].runDue
        guard old?.due != earliest?.due.due else { return }
        if old != nil { schedules[last].dueChangedAt = entry.time }
        schedules[last].runDue = earliest?.due
    }

    /// Whether the due time of its last run has passed since that ended, and since it was announced. A
    /// later announcement, as after a restart of the server, must not hide that.
    private func hasMissedRun(_ schedule: Schedule, at time: Int) -> Bool {
        guard let end = schedule.run?.endedAt, let due = schedule.runDue,
            let moment = clock.moment(of: due, options)
        else { return false }
        return max(end, due.time) < moment.time && moment.time <= time
    }

    // MARK: Lines of the other logs

    private mutating func applyToSession(_ key: RunKey, _ entry: LogEntry) {
        let index: Int? = schedules.index(of: key)
        if let index, schedules[index].run?.covers(entry.time) == true,
            schedules[index].isRunning || schedules[index].run?.account == nil
        {
            guard entry.id == MessageID.fileOpened, schedules[index].run?.account == nil else {
                return
            }
            schedules[index].run?.account = entry.account
            schedules[index].run?.openedAt = entry.time
            return rename(at: index, entry) { $0.openedFile = entry.subject }
        }
        switch entry.id {
        case MessageID.connected: sessions.connect(key, entry)
        case MessageID.fileOpened: sessions.openFile(key, entry, mayBeRun: index == nil)
        default:
            guard let session = sessions.end(key, .ended, by: entry) else { return }
            if session.script != nil {
                hasRuns = true
            } else if index == nil, entry.isNew {
                unmatched.sessionsWithoutRun += 1
            }
        }
    }

    private mutating func addStepError(_ entry: LogEntry) {
        guard let step = entry.step else { return }
        for host in entry.host.isEmpty ? hosts : [entry.host] {
            let key = RunKey(host: host, name: entry.name)
            if let index = schedules.index(of: key),
                schedules[index].run?.covers(entry.time) == true
            {
                schedules[index].run?.add(step)
                guard !step.file.isEmpty else { return }
                return rename(at: index, entry) { $0.stepFile = $0.stepFile ?? step.file }
            }
            if sessions.add(step, to: key, at: entry.time) { return }
        }
        if entry.isNew { unmatched.stepErrorsWithoutRun += 1 }
    }

    // MARK: Events

    private mutating func retire(_ event: RunEvent?, by entry: LogEntry) {
        guard var event else { return }
        if event.run.isOpen, entry.isNew { unmatched.forgottenRuns += 1 }
        event.isFinal = true
        retired.append(event)
    }

    private func event(of schedule: Schedule) -> RunEvent? {
        guard let run = schedule.run else { return nil }
        let job = schedule.jobNames
        var event = RunEvent(
            key: schedule.key, isScheduled: true, run: run, script: job.script,
            openedFile: job.openedFile, otherFile: job.stepFile)
        if schedule.names.script != job.script { event.lateScript = schedule.names.script }
        if schedule.names.file != job.file { event.lateFile = schedule.names.file }
        event.due = NextDue(disabledBy: schedule.disabledBy, changedAt: schedule.dueChangedAt)
        guard let announcement = schedule.runDue else { return event }
        guard let moment = clock.moment(of: announcement, options) else {
            event.dueWarning = .ambiguousDate
            return event
        }
        guard moment.time > run.start else { return event }
        event.due.time = moment.time
        event.due.isOfOtherSchedule = announcement.due != schedule.announcement?.due
        event.due.timeByOwnOffset = clock.localTime(of: announcement, options).map {
            $0 - announcement.offset * 1_000
        }
        if options.zone?.has(offset: announcement.offset, at: announcement.time) == false {
            event.dueWarning = .otherZone
        } else if moment.isByOffset {
            event.dueWarning = .unknownZone
        }
        return event
    }
}

extension RunAssembler: StateValue {
    static var blank: RunAssembler { RunAssembler() }

    mutating func code(with coder: inout StateCoder) {
        coder.code(&schedules)
        coder.code(&sessions)
        coder.code(&clock)
        coder.code(&hosts)
        coder.code(&time)
        coder.code(&hasRuns)
        if coder.version >= 3 { coder.code(&outages) }
    }
}
