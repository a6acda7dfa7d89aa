// Invariants:
// - `settled` has applied every entry that was read, except `recent`
// - each read sorts its new entries in among `recent`, and applies them to a copy of `settled`. So
//   a line that one log gets later than another gives the same runs as one whole read
// - no line is applied to `settled` twice: one that is older than `recent` is applied as it arrives
// - a read that throws changes nothing

/// Reads a server's logs into runs, and continues where it stopped.
package struct LogCollector {
    /// An unnamed run is provisional until the logs have gone on for this long after its start.
    private static let namingMilliseconds: Int = 10_000

    private(set) var settled: RunAssembler = .init()
    private var recent: [LogEntry] = []
    /// The read position in each log, indexed by `LogKind`.
    private var positions: [LogPosition] = LogKind.allCases.map { _ in LogPosition() }
    private let recentLimit: Int

    package init(recentLimit: Int = CollectLimits.recentEntries) { self.recentLimit = recentLimit }

    /// Reads what is new in `files`, and passes each run that may have changed to `emit`, once.
    ///
    /// A run that is not `isFinal` is passed again by the next read. Throws `LogOverwritten`, what the
    /// files and `emit` throw, and `UndecodableLog` before it has passed any run.
    package mutating func read(
        _ files: [LogFile], options: CollectOptions, emit: (RunEvent) throws -> Void
    ) throws -> ReadReport {
        var next: LogCollector = self
        next.settled.options = options
        var files = files
        for index in files.indices { files[index].statedEncoding = options.encoding }
        let plans = try LogKind.allCases.map {
            try ReadPlan($0, in: files, from: positions[$0.rawValue])
        }
        var preview = next
        next.learnNames(from: try preview.advance(plans) { _ in }.last)
        let report = try next.advance(plans, emit: emit).report
        self = next
        return report
    }

    /// Gives schedules without a posted run the names that only later lines show.
    private mutating func learnNames(from later: RunAssembler) {
        for known in later.schedules.all {
            let found: Int? = settled.schedules.index(of: known.key)
            guard found != nil || !settled.schedules.isFull else { continue }
            let index: Int = found ?? settled.schedules.insert(Schedule(key: known.key))
            guard settled.schedules[index].postedNames == nil else { continue }
            var names = settled.schedules[index].names
            names.complete(from: known.firstNames)
            settled.schedules.setNames(names, at: index)
        }
    }

    /// Applies the new lines. `last` is the assembler after all entries.
    private mutating func advance(
        _ plans: [ReadPlan], emit: (RunEvent) throws -> Void
    ) throws -> (last: RunAssembler, report: ReadReport) {
        let earlier = plans.flatMap(\.earlierParts).map(EntryStream.init(earlier:))
        let current = zip(plans, positions).map { EntryStream($0, from: $1, after: recent) }
        let streams = earlier + current
        recent = []
        while let entry = try streams.next() {
            recent.append(entry)
            if recent.count > 2 * recentLimit { try settle(emit) }
        }
        try settle(emit)
        positions = current.map(\.position)
        for stream in earlier { positions[stream.log.rawValue].record(earlier: stream.position) }
        let last = applyRecent()
        let events = last.retired + last.liveEvents.map(asFarAsKnown)
        for var event in events.sorted(by: { ($0.run.start, $0.key) < ($1.run.start, $1.key) }) {
            event.isFinal = false
            settled.schedules.keepNames(of: event)
            try emit(event)
        }
        var report = ReadReport()
        for stream in streams { report.lines.add(stream.report) }
        report.unmatched = last.unmatched
        report.knowsSchedules = last.hasRuns || !events.isEmpty || !last.schedules.all.isEmpty
        report.neverRan = last.schedules.all
            .filter { $0.run == nil && $0.announcement != nil }.map(\.key.name).sorted()
        return (last, report)
    }

    private mutating func settle(_ emit: (RunEvent) throws -> Void) throws {
        let count: Int = max(recent.count - recentLimit, 0)
        for index in 0..<count {
            settled.apply(recent[index])
            guard !settled.retired.isEmpty else { continue }
            for event in settled.retired {
                settled.schedules.keepNames(of: event)
                try emit(event)
            }
            settled.retired.removeAll(keepingCapacity: true)
        }
        recent.removeFirst(count)
    }

    /// Returns a copy of `settled` that has also applied `recent`, and takes over its counts.
    private mutating func applyRecent() -> RunAssembler {
        var last = settled
        settled.unmatched = UnmatchedLines()
        for index in recent.indices {
            last.apply(recent[index])
            recent[index].isNew = false
        }
        return last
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
            event.run.hasScript && lacksFile && event.openedFile == nil
            && accessTime ?? .max <= event.run.start
        event.isProvisional = isStarting && (lacksFile || !event.run.hasScript) || awaitsAccessLog
        return event
    }
}

extension LogCollector: StateValue {
    static var blank: LogCollector { LogCollector() }

    mutating func code(with coder: inout StateCoder) {
        coder.code(&settled)
        coder.code(&recent)
        for index in positions.indices { coder.code(&positions[index]) }
        guard coder.version < 3 else { return }
        // These formats do not say which schedules have a posted run.
        for event in applyRecent().liveEvents { settled.schedules.keepNames(of: event) }
    }
}
