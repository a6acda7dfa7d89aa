import Bytes
import Ledger
import PeerWire
import Records

// Invariant: the clock is judged only between events, when every monitor has had the same ones.

/// The monitors that follow the log.
struct LiveMonitors: Sendable {
    /// Where an open run is watched.
    private struct Watch: Equatable, Sendable {
        let monitor: UInt64
        let subject: UInt64
    }

    /// The event that is being applied.
    private struct Event: Sendable {
        /// The monitors that have yet to see it, last first.
        var candidates: [UInt64]
        let id: UInt64
        let watches: [Watch]
        /// Computed when a monitor first needs them.
        var scriptMark: UInt64?
        var hostMark: UInt64?
    }

    private struct Round: Sendable {
        /// The monitors that have yet to be judged, last first.
        var monitors: [UInt64]
        var offset: Int = 0
        let isComplete: Bool
        let time: EvaluationTime
    }

    /// Memory of all monitors. Beyond it the largest is suspended for 10 minutes.
    static let byteLimit: Int = 256 << 20
    static let memoryFault: MonitorFault = .init(
        "all monitors together have more than 256 MiB of runs, and this one has most")
    /// Runs that are applied between two measurements of the memory.
    private static let runsPerMeasurement: Int = 100_000

    private(set) var states: [UInt64: MonitorState] = [:]
    private var index: FilterIndex = .init()
    /// Watches, keyed by `TrackedRun.id`. A run's stop has to end its watch even if the monitor
    /// does not select it.
    private var watches: [UInt64: [Watch]] = [:]
    private var event: Event?
    private var round: Round?
    private var unmeasuredCount: Int = 0
    private var hasRenamedRun: Bool = false

    /// Whether a revision has renamed a run since the last call. Only a reload mends its former job,
    /// which may have forgotten the runs before it.
    mutating func takeHasRenamedRun() -> Bool {
        defer { hasRenamedRun = false }
        return hasRenamedRun
    }

    mutating func insert(_ state: MonitorState) {
        remove(state.id)
        index.insert(state.plan.filter, id: Int(truncatingIfNeeded: state.id))
        states[state.id] = state
        watch(state)
        unmeasuredCount += state.heldBytes / MemoryLayout<CountedRun>.stride
    }

    private mutating func watch(_ state: MonitorState) {
        guard state.plan.watchesOpenRuns else { return }
        for run in state.openRuns where run.id != 0 {
            watches[run.id]?.removeAll { $0.monitor == state.id }
            watches[run.id, default: []].append(Watch(monitor: state.id, subject: run.subject))
        }
    }

    mutating func remove(_ id: UInt64) {
        if states.removeValue(forKey: id) != nil { index.remove(id: Int(truncatingIfNeeded: id)) }
    }

    /// Notes that all have had the events before `cursor`, which is about to go back.
    mutating func hold(at cursor: Sequence) {
        var index = states.startIndex
        while index != states.endIndex {
            if states.values[index].next < cursor { states.values[index].next = cursor }
            states.formIndex(after: &index)
        }
    }

    /// Forgets watches that have ended. Removes the monitors that take too much memory, and returns them.
    mutating func measure() -> [UInt64] {
        guard unmeasuredCount >= Self.runsPerMeasurement else { return [] }
        unmeasuredCount = 0
        var sizes: [(bytes: Int, id: UInt64)] = states.values.map { ($0.heldBytes, $0.id) }
        sizes.sort { $0 < $1 }
        var total: Int = sizes.reduce(0) { $0 + $1.bytes }
        var removed: [UInt64] = []
        while total > Self.byteLimit, let largest = sizes.popLast() {
            total -= largest.bytes
            remove(largest.id)
            removed.append(largest.id)
        }
        watches = [:]
        for (_, id) in sizes { if let state = states[id] { watch(state) } }
        return removed
    }

    // MARK: Events

    /// Shows an audit event to the monitors that may select it. False if `work` ran out before the last;
    /// then the next call has to bring the same event.
    mutating func apply(
        _ item: SliceRecords.Item, in bytes: Span<UInt8>, _ time: EvaluationTime,
        _ environment: MonitorEnvironment, _ book: MonitorBook, _ journal: inout IncidentJournal,
        work: inout Int
    ) -> Bool {
        guard !item.record.isLateStart else {
            work -= 1
            return true
        }
        var current: Event = event ?? begin(item, in: bytes)
        if event == nil { work -= 4 + item.record.range.count / 16 }
        event = nil
        while let id = current.candidates.popLast() {
            work -= show(&current, item, in: bytes, to: id, time, environment, book, &journal)
            if work <= 0, !current.candidates.isEmpty {
                event = current
                return false
            }
        }
        return true
    }

    private func begin(_ item: SliceRecords.Item, in bytes: Span<UInt8>) -> Event {
        let id: UInt64 = TrackedRun.id(of: bytes.extracting(item.record.uniqueID))
        var candidates: [UInt64] = index.candidates(for: item.record, in: bytes).map {
            UInt64(truncatingIfNeeded: $0)
        }
        let watching: [Watch] = watches[id] ?? []
        if !watching.isEmpty { candidates = Array(Set(candidates + watching.map(\.monitor))) }
        return Event(candidates: candidates.sorted(by: >), id: id, watches: watching)
    }

    /// Returns its work.
    private mutating func show(
        _ event: inout Event, _ item: SliceRecords.Item, in bytes: Span<UInt8>, to id: UInt64,
        _ time: EvaluationTime, _ environment: MonitorEnvironment, _ book: MonitorBook,
        _ journal: inout IncidentJournal
    ) -> Int {
        guard let plan = states[id]?.plan, let next = states[id]?.next, item.sequence >= next
        else { return 1 }
        var readBytes: Int = 0
        let isSelected: Bool = plan.accepts(
            item.record, in: bytes, recordedAt: item.recordedAt, work: &readBytes)
        let earlier: Watch? = event.watches.last { $0.monitor == id }
        var work: Int = 4 + readBytes / 16
        guard isSelected || earlier != nil else { return work }
        let selected: SelectedRun = Self.run(&event, item, in: bytes, plan)
        let watch: Watch? = states[id].map {
            Watch(monitor: id, subject: $0.subject(of: selected.run))
        }
        if let earlier {
            watches[event.id]?.removeAll { $0.monitor == id }
            if watches[event.id]?.isEmpty == true { watches[event.id] = nil }
            if !isSelected || earlier != watch {
                states[id]?.drop(selected.run, from: earlier.subject, time, book, &journal)
            }
        }
        guard isSelected else { return work }
        work += 32 + (item.record.notes?.count ?? 0) / 16
        work += states[id]?.apply(selected, time, environment, book, &journal) ?? 0
        if states[id]?.hasRenamedRun == true {
            states[id]?.hasRenamedRun = false
            hasRenamedRun = true
        }
        if let watch, plan.watchesOpenRuns, selected.run.isOpen {
            watches[event.id, default: []].append(watch)
        }
        unmeasuredCount += 1
        return work
    }

    private static func run(
        _ event: inout Event, _ item: SliceRecords.Item, in bytes: Span<UInt8>, _ plan: MonitorPlan
    ) -> SelectedRun {
        let record: RecordView = item.record
        let key = ScriptKey(record, in: bytes)
        let script: UInt64 = event.scriptMark ?? key.mark()
        let host: UInt64 = event.hostMark ?? key.mark(host: bytes.copy(record.hostName))
        (event.scriptMark, event.hostMark) = (script, host)
        var run = TrackedRun(
            counted: plan.run(of: item, in: bytes),
            id: event.id, script: script, host: host,
            machine: TrackedRun.id(of: bytes.extracting(record.hostName)),
            name: TrackedRun.id(of: bytes.extracting(record.scriptName)),
            recordedAt: item.receivedAt)
        if record.suppressesAlerts { run.suppressedAt = item.receivedAt }
        run.promisesEnd = run.isOpen && EndingWriter.hasWritten(record, in: bytes)
        run.mayBeRetried =
            key.fileName == RetriedStart.fileName
            && !RetriedStart.hasRunID(bytes.copy(record.uniqueID))
        run.reportedAt = run.counted.reportedAt(item, in: bytes)
        if plan.watchesOpenRuns { run.overlap = RunNotes.overlap(of: record, in: bytes) }
        if plan.rule.schedule == .observed, let notes = record.notes {
            run.nextDue = RunNotes(bytes.copy(notes)).nextDue(after: record.startedAt)
        }
        return SelectedRun(
            run: run, isFirstRevision: record.revision.value <= 1,
            application: key.application)
    }

    /// Transitions for the monitors whose coverage differs from that in the book.
    mutating func newCoverage(
        _ book: MonitorBook, _ time: EvaluationTime
    ) -> [MonitorReport.Transition] {
        var transitions: [MonitorReport.Transition] = []
        for id in states.compactMap({ $1.hasNewCoverage ? $0 : nil }).sorted()
        where transitions.count < IncidentJournal.reportLimit {
            guard let coverage = states[id]?.coverage(time, book) else { continue }
            if book.monitor(id).map({ $0.coverage != coverage }) == true {
                transitions.append(.coverage(monitor: id, coverage))
            } else {
                states[id]?.hasNewCoverage = false
            }
        }
        return transitions
    }

    // MARK: The clock

    var isJudging: Bool { round != nil }

    /// `all`: also the jobs that are not due.
    mutating func beginJudging(all: Bool, _ time: EvaluationTime) {
        let due: [UInt64] = states.values.filter { all || $0.wakeAt <= time.now }.map(\.id)
        round = Round(monitors: due.sorted(by: >), isComplete: all, time: time)
    }

    mutating func judge(_ book: MonitorBook, _ journal: inout IncidentJournal, work: inout Int) {
        guard var current = round else { return }
        round = nil
        while let id = current.monitors.last {
            guard work > 0 else {
                round = current
                return
            }
            let rest: Int? = states[id]?.judge(
                from: current.offset, all: current.isComplete, current.time, book, &journal,
                work: &work)
            current.offset = rest ?? 0
            if rest == nil { current.monitors.removeLast() }
        }
    }
}
