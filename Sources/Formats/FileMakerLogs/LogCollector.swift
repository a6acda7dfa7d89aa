// Invariants:
// - `settled` has applied every entry that was read, except `recent`
// - each read sorts its new entries in among `recent`, and applies them to a copy of `settled`. So
//   a line that one log gets later than another gives the same runs as one whole read
// - a read that throws changes nothing

/// Reads a server's logs into runs, and continues where it stopped.
package struct LogCollector {
    /// An unnamed run is provisional until the logs have gone on for this long after its start.
    private static let namingMilliseconds: Int = 10_000

    /// The result of going through the new lines once.
    private struct Pass {
        /// The assembler after all entries.
        var last: RunAssembler
        var report: ReadReport = .init()
        /// The time of the first new entry that belongs before settled ones.
        var lateTime: Int?
    }

    private var settled: RunAssembler = .init()
    private var recent: [LogEntry] = []
    /// The read position in each log, indexed by `LogKind`.
    private var positions: [LogPosition] = LogKind.allCases.map { _ in LogPosition() }
    private let recentLimit: Int

    package init(recentLimit: Int = CollectLimits.recentEntries) { self.recentLimit = recentLimit }

    /// Reads what is new in `files`, and passes each run that may have changed to `emit`, once.
    ///
    /// A run that is not `isFinal` is passed again by the next read. Throws `LogOverwritten`, and what
    /// the files and `emit` throw.
    package mutating func read(
        _ files: [LogFile], options: CollectOptions, emit: (RunEvent) throws -> Void
    ) throws -> ReadReport {
        var next: LogCollector = self
        next.settled.options = options
        let plans: [ReadPlan] = try next.plans(for: files)
        let survey: Pass = try next.survey(plans)
        let renamed: Set<RunKey> = next.learnNames(from: survey.last)
        let lateTime: Int? = (plans.map(\.lateTime) + [survey.lateTime]).compactMap { $0 }.min()
        let report: ReadReport =
            if lateTime == nil, renamed.isEmpty {
                try next.advance(plans) { event, _ in try emit(event) }.report
            } else {
                try next.reread(files, plans, from: lateTime, renamed: renamed, emit: emit)
            }
        self = next
        return report
    }

    private func plans(for files: [LogFile]) throws -> [ReadPlan] {
        try LogKind.allCases.map { try ReadPlan($0, in: files, from: positions[$0.rawValue]) }
    }

    /// Goes through the new lines without any effect.
    private func survey(_ plans: [ReadPlan]) throws -> Pass {
        var copy: LogCollector = self
        return try copy.advance(plans) { _, _ in }
    }

    /// Gives schedules the names that only later lines show, so that all their runs are one script's.
    /// Returns those whose settled lines have to be applied again under these names.
    @discardableResult
    private mutating func learnNames(from later: RunAssembler) -> Set<RunKey> {
        var renamed: Set<RunKey> = []
        for known in later.schedules.all {
            let found: Int? = settled.schedules.index(of: known.key)
            guard found != nil || !settled.schedules.isFull else { continue }
            let index: Int = found ?? settled.schedules.insert(Schedule(key: known.key))
            let old: ScheduleNames = settled.schedules[index].names
            var new: ScheduleNames = old
            new.complete(from: known.firstNames)
            settled.schedules.setNames(new, at: index)
            // A first run among the recent entries gets the names there, and is its script's last run.
            let earlier: Schedule = settled.schedules[index]
            let hasUsedNames = earlier.run != nil || earlier.lastSeen != 0 && known.run == nil
            if hasUsedNames, new.script != old.script || new.file != old.file {
                renamed.insert(known.key)
            }
        }
        return renamed
    }

    /// Applies the new lines. `emit` also gets the time that the logs have reached.
    private mutating func advance(
        _ plans: [ReadPlan], emit: (RunEvent, Int) throws -> Void
    ) throws -> Pass {
        let before: LogCollector = self
        let streams: [EntryStream] = plans.map { plan in
            EntryStream(
                plan, from: positions[plan.log.rawValue],
                after: recent.filter { $0.log == plan.log })
        }
        recent = []
        while let entry = try streams.next() {
            recent.append(entry)
            if recent.count > 2 * recentLimit { try settle(emit) }
        }
        try settle(emit)
        positions = streams.map(\.position)
        var pass = Pass(last: settled, lateTime: before.lateTime(in: streams))
        settled.unmatched = UnmatchedLines()
        for index in recent.indices {
            pass.last.apply(recent[index])
            recent[index].isNew = false
        }
        let events: [RunEvent] = pass.last.retired + pass.last.liveEvents.map(asFarAsKnown)
        for var event in events.sorted(by: { ($0.run.start, $0.key) < ($1.run.start, $1.key) }) {
            event.isFinal = false
            try emit(event, .max)
        }
        for stream in streams { pass.report.lines.add(stream.report) }
        pass.report.unmatched = pass.last.unmatched
        pass.report.knowsSchedules =
            pass.last.hasRuns || !events.isEmpty || !pass.last.schedules.all.isEmpty
        pass.report.neverRan = pass.last.schedules.all
            .filter { $0.run == nil && $0.announcement != nil }.map(\.key.name).sorted()
        return pass
    }

    private mutating func settle(_ emit: (RunEvent, Int) throws -> Void) throws {
        let count: Int = max(recent.count - recentLimit, 0)
        for index in 0..<count {
            settled.apply(recent[index])
            guard !settled.retired.isEmpty else { continue }
            for event in settled.retired { try emit(event, recent[index].time) }
            settled.retired.removeAll(keepingCapacity: true)
        }
        recent.removeFirst(count)
    }

    /// After a clock was set back, new lines are older than settled ones without being late.
    private func lateTime(in streams: [EntryStream]) -> Int? {
        guard let settledTime = settled.time else { return nil }
        let hasJump: Bool = recent.contains { $0.followsJump }
        return streams.compactMap(\.firstNewEntry).filter { entry in
            entry.time < settledTime && !entry.followsJump
                && (!hasJump || positions[entry.log.rawValue].lastTime == nil)
        }.map(\.time).min()
    }

    /// An event without what may be a later run's, because Event.log lags behind the other logs. Step
    /// errors wait for the end, which also spares a long run a revision for each.
    ///
    /// The run is provisional if lines that name it may be just about to come.
    private func asFarAsKnown(_ event: RunEvent) -> RunEvent {
        var event: RunEvent = event
        if event.run.isOpen {
            (event.run.steps, event.run.stepsOmitted) = ([], 0)
            let known: Int = positions[LogKind.event.rawValue].lastTime ?? event.run.start
            if event.run.openedAt ?? .min > known + CollectLimits.disorderMilliseconds {
                event.run.account = nil
            }
        }
        let accessTime: Int? = positions[LogKind.access.rawValue].lastTime
        let newest: Int = positions.compactMap(\.lastTime).max() ?? event.run.start
        let lacksFile: Bool = accessTime != nil && event.run.account == nil
        let isStarting: Bool =
            event.run.isOpen && newest - event.run.start < Self.namingMilliseconds
        let awaitsAccessLog: Bool =
            event.run.hasScript && event.openedFile == nil && accessTime ?? .max <= event.run.start
        event.isProvisional = isStarting && (lacksFile || !event.run.hasScript) || awaitsAccessLog
        return event
    }

    // MARK: Reading again

    /// Reads all files from their start, and emits the runs that late lines or new names can change.
    /// What only the state knows, because its lines were rotated away, is kept.
    private mutating func reread(
        _ files: [LogFile], _ plans: [ReadPlan], from lateTime: Int?, renamed: Set<RunKey>,
        emit: (RunEvent) throws -> Void
    ) throws -> ReadReport {
        let from: Int =
            min(lateTime ?? .max, settled.time ?? 0) - CollectLimits.disorderMilliseconds
        func isRotatedAway(_ event: RunEvent) -> Bool {
            let log: LogKind = event.isScheduled ? .event : .access
            return event.run.start < plans[log.rawValue].firstTime ?? .max
        }
        let before: ScheduleTable = settled.schedules
        let old: Pass = try advance(plans) { event, _ in
            if isRotatedAway(event) { try emit(event) }
        }
        var fresh = LogCollector(recentLimit: recentLimit)
        fresh.settled.options = settled.options
        let whole: [ReadPlan] = try fresh.plans(for: files)
        fresh.learnNames(from: try fresh.survey(whole).last)
        fresh.learnNames(from: old.last)
        let renamed: Set<RunKey> = renamed.union(fresh.settled.schedules.keys(renamedSince: before))
        var new: Pass = try fresh.advance(whole) { event, time in
            // Lines change a schedule's run until the next one starts, and a session's until it ends.
            let changedUntil: Int = event.isScheduled ? time : event.run.endedAt ?? time
            guard !event.isFinal || changedUntil >= from || renamed.contains(event.key) else {
                return
            }
            var event: RunEvent = event
            event.isReread = true
            try emit(event)
        }
        fresh.adopt(from: old.last, unknownTo: new.last, where: isRotatedAway)
        self = fresh
        let gaps: [LogGap] = new.report.lines.gaps
        new.report.lines.gaps += old.report.lines.gaps.filter { gap in
            !gaps.contains(gap) && gap.from < plans[gap.log.rawValue].firstTime ?? .max
        }
        new.report.knowsSchedules = new.report.knowsSchedules || old.report.knowsSchedules
        return new.report
    }

    /// Takes over the last runs whose first lines are gone.
    private mutating func adopt(
        from old: RunAssembler, unknownTo new: RunAssembler, where isRotatedAway: (RunEvent) -> Bool
    ) {
        var adopted: Set<String> = []
        for schedule in old.schedules.all {
            guard let run = schedule.run,
                isRotatedAway(RunEvent(key: schedule.key, isScheduled: true, run: run)),
                new.schedules.index(of: schedule.key).flatMap({ new.schedules[$0].run }) == nil
            else { continue }
            settled.schedules.insert(schedule)
            adopted.insert(schedule.key.name)
        }
        for session in old.sessions.all where session.event.map(isRotatedAway) == true {
            settled.sessions.insert(session)
            adopted.insert(session.key.name)
        }
        // Their entries are applied already.
        recent.removeAll { adopted.contains($0.name) }
    }
}

extension LogCollector: StateValue {
    static var blank: LogCollector { LogCollector() }

    mutating func code(with coder: inout StateCoder) {
        coder.code(&settled)
        coder.code(&recent)
        for index in positions.indices { coder.code(&positions[index]) }
    }
}
