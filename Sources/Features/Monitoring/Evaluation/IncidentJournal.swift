import Ledger
import Records

// Invariants:
// - `entries` are the book's open incidents after all of `queue` is applied to it
// - a transition leaves the queue only when the book shows it
// - a report has all of a monitor's transitions for an event or none, and that event's time as `checked`

/// The transitions that a gateway has found, on their way into the book.
struct IncidentJournal: Sendable {
    struct Entry: Sendable {
        let cause: IncidentCause
        let openedAt: Timestamp
        /// Whether its monitor was changed after it was found.
        var isOfOldRule: Bool = false
        /// The origins of the runs with this problem; empty until the job is evaluated.
        var origins: RunOrigins = [:]

        func isOlder(than changedAt: Timestamp) -> Bool { isOfOldRule || openedAt < changedAt }
    }

    struct Change: Sendable {
        let monitor: UInt64
        /// nil if it only records progress.
        let transition: MonitorReport.Transition?
        /// `EvaluationTime.logged`.
        var checked: Timestamp
        /// An incident without room. The book refuses it, and adds a notification.
        var isOverflow: Bool = false
        /// The change's news about a host, and the mark of its script.
        var news: (topic: HostNews.Topic, script: UInt64)?
        /// The origins of a new incident's runs; nil if no quiet time can hold back its message.
        var origins: RunOrigins?

        /// The incident that it opens or closes.
        var key: IncidentKey? {
            if case .close(let key, _, _)? = transition { key } else { transition?.openedKey }
        }
    }

    /// Transitions after which a report ends. More wait for the next.
    static let reportLimit: Int = 2_000
    /// With so many waiting, nothing more is evaluated.
    static let queueLimit: Int = 20_000

    private(set) var entries: [IncidentKey: Entry] = [:]
    private(set) var queue: [Change] = []
    /// The report that is on its way, and how much of the queue it has.
    private(set) var flight: (report: MonitorReport, count: Int)?
    /// The book, as it was seen last.
    private(set) var revision: UInt64
    private var openKeys: Set<IncidentKey>
    private var openedCount: UInt64
    /// The number of `entries`, by monitor.
    private var counts: [UInt64: Int] = [:]
    /// The monitors with an incident that found no room.
    private var refused: Set<UInt64> = []
    private var hasOverflowed: Bool = false
    /// Counts the changes of the entries' origins.
    private(set) var originChanges: UInt64 = 0

    init(_ book: MonitorBook) {
        for incident in book.incidents.open {
            entries[incident.key] = Entry(cause: incident.cause, openedAt: incident.openedAt)
            counts[incident.key.monitor, default: 0] += 1
        }
        (revision, openKeys, openedCount) = (book.revision, Set(entries.keys), book.incidents.count)
    }

    subscript(key: IncidentKey) -> Entry? { entries[key] }

    var isFull: Bool { queue.count >= Self.queueLimit }

    /// Each monitor's open incidents, in ascending order of subjects and problems.
    var incidents: [UInt64: [(IncidentKey, IncidentCause)]] {
        let all = entries.map { ($0, $1.cause) }.sorted {
            ($0.0.subject, $0.0.problem) < ($1.0.subject, $1.0.problem)
        }
        return Dictionary(grouping: all, by: \.0.monitor)
    }

    // MARK: Transitions

    /// `job`: any run of the job that it is about.
    mutating func open(
        _ key: IncidentKey, _ cause: IncidentCause, of job: TrackedRun?, origins: RunOrigins?,
        _ time: EvaluationTime
    ) {
        let isInReserve = entries.count >= MonitorLimits.openIncidents && hasRoom(for: key.monitor)
        var change = Change(
            monitor: key.monitor,
            transition: isInReserve ? .openInReserve(key, cause) : .open(key, cause),
            checked: time.logged,
            news: Self.news(key, of: job, isOpening: true), origins: origins)
        if hasRoom(for: key.monitor) {
            if entries[key] == nil { counts[key.monitor, default: 0] += 1 }
            entries[key] = Entry(cause: cause, openedAt: time.now)
        } else {
            refused.insert(key.monitor)
            guard !hasOverflowed else { return }
            (hasOverflowed, change.isOverflow) = (true, true)
        }
        queue.append(change)
    }

    mutating func close(
        _ key: IncidentKey, _ ending: IncidentEnding, run: Sequence? = nil, of job: TrackedRun?,
        _ time: EvaluationTime
    ) {
        let entry = entries.removeValue(forKey: key)
        if entry != nil { counts[key.monitor]? -= 1 }
        queue.append(
            Change(
                monitor: key.monitor, transition: .close(key, ending, run: run),
                checked: time.logged, news: Self.news(key, of: job, isOpening: false)))
        if entries.count < MonitorLimits.roomyIncidents { hasOverflowed = false }
    }

    mutating func note(_ origins: RunOrigins, of key: IncidentKey) {
        guard entries[key]?.origins != origins else { return }
        entries[key]?.origins = origins
        originChanges += 1
    }

    /// Says once that a job's runs are no longer expected: by an incident without a due time, which is
    /// withdrawn at once. No quiet time holds that, because nothing would be left to report afterwards.
    mutating func endWatch(_ key: IncidentKey, run: TrackedRun?, _ time: EvaluationTime) {
        guard entries[key] == nil else { return }
        open(key, IncidentCause(run: run?.sequence), of: run, origins: nil, time)
        if entries[key] != nil { close(key, .withdrawn, of: run, time) }
    }

    private static func news(
        _ key: IncidentKey, of job: TrackedRun?, isOpening: Bool
    ) -> (HostNews.Topic, UInt64)? {
        job.map {
            (
                HostNews.Topic(
                    monitor: key.monitor, machine: $0.machine, problem: key.problem,
                    isOpening: isOpening),
                $0.script
            )
        }
    }

    mutating func noteProgress(of monitor: UInt64, checked: Timestamp) {
        queue.append(Change(monitor: monitor, transition: nil, checked: checked))
    }

    private func hasRoom(for monitor: UInt64) -> Bool {
        entries.count < MonitorLimits.openIncidents
            || counts[monitor, default: 0] < MonitorLimits.reservedIncidents
    }

    /// True once when there is room again after an incident found none.
    mutating func takeRoom() -> Bool {
        guard refused.contains(where: hasRoom) else { return false }
        refused = []
        return true
    }

    /// Tells the targets of monitors without room, unless the book shows that they know.
    func warnings(_ book: MonitorBook, _ calendar: QuietCalendar, now: Timestamp) -> [MonitorReport
        .Transition]
    {
        let ids = refused.subtracting(book.withoutRoom).filter {
            !hasRoom(for: $0) && book.monitor($0)?.isMuted(at: now) == false
                && calendar.end(of: $0) == nil
        }
        return ids.sorted().prefix(Self.reportLimit).map { .noRoom(monitor: $0) }
    }

    /// Notes that monitors have new rules. Findings of the old rules stay, but do not count as
    /// progress of the new ones.
    mutating func noteChange(of monitors: Set<UInt64>) {
        for offset in queue.indices where monitors.contains(queue[offset].monitor) {
            queue[offset].checked = .absent
        }
        for key in entries.keys.filter({ monitors.contains($0.monitor) }) {
            entries[key]?.isOfOldRule = true
        }
    }

    /// Removes and returns the queued changes, for a caller without a `MonitorBook`.
    mutating func takeChanges() -> [Change] {
        defer { queue.removeAll(keepingCapacity: true) }
        return queue
    }

    // MARK: Reports

    /// Begins the next report. `position` counts if the whole queue fits, otherwise `fallback`.
    mutating func send(
        position: Sequence, fallback: Sequence, adding others: [MonitorReport.Transition],
        _ calendar: QuietCalendar
    ) {
        var count: Int = min(queue.count, Self.reportLimit)
        // One event causes only a few transitions. Those of the clock are found again if they are lost.
        while count < min(queue.count, 2 * Self.reportLimit),
            queue[count].monitor == queue[count - 1].monitor,
            queue[count].checked == queue[count - 1].checked
        {
            count += 1
        }
        var checked: [UInt64: Timestamp] = [:]
        for change in queue[..<count] where change.checked != .absent {
            checked[change.monitor] = max(checked[change.monitor] ?? .absent, change.checked)
        }
        var transitions: [MonitorReport.Transition] = HostNews.transitions(of: queue[..<count])
        transitions += calendar.holds(of: queue[..<count]) + others
        transitions += transitions.compactMap { naming(for: $0, calendar) }
        transitions += checked.sorted { $0.key < $1.key }.map {
            .checked(monitor: $0.key, through: $0.value)
        }
        let report = MonitorReport(
            revision: revision, position: count == queue.count ? position : fallback,
            transitions: transitions)
        flight = (report, count)
    }

    /// Has an announcement name a run that no quiet time covers.
    private func naming(
        for transition: MonitorReport.Transition, _ calendar: QuietCalendar
    ) -> MonitorReport.Transition? {
        var key = transition.openedKey
        if case .announce(let announced) = transition { key = announced }
        guard let key, let entry = entries[key],
            key.problem == .failing || key.problem == .hung,
            let run = calendar.firstRunOutside(of: key.monitor, among: entry.origins)
        else { return nil }
        return .name(key, run: run)
    }

    /// The cause of a change in the book's revision.
    enum Movement {
        case ownReport
        /// Commands, and perhaps the report too.
        case commands
        /// Another gateway has opened or closed incidents. This journal is of no use any more.
        case foreignReport
    }

    /// Takes in a book with another revision.
    mutating func observe(_ book: MonitorBook) -> Movement {
        let sent: ArraySlice<Change> = queue[..<(flight?.count ?? 0)]
        let before: Set<IncidentKey> = openKeys.filter { book.monitor($0.monitor) != nil }
        var after: Set<IncidentKey> = before
        // Incidents of a deleted monitor were opened only if the report came first.
        var (certain, possible): (UInt64, UInt64) = (0, 0)
        var isChecked: Bool = true
        for change in sent {
            let row: MonitorRow? = book.monitor(change.monitor)
            if let row, row.checkedThrough < change.checked { isChecked = false }
            if let key = change.transition?.openedKey, !change.isOverflow {
                possible += 1
                if row != nil { certain += after.insert(key).inserted ? 1 : 0 }
            } else if case .close(let key, _, _)? = change.transition {
                after.remove(key)
            }
        }
        let opened: UInt64 = book.incidents.count &- openedCount
        let isApplied: Bool =
            isChecked && (certain...possible).contains(opened) && Self.areOpen(after, in: book)
        guard isApplied || opened == 0 && Self.areOpen(before, in: book) else {
            return .foreignReport
        }
        let hasEffect: Bool = opened > 0 || before.count != after.count
        let isAlone: Bool = book.revision == revision &+ 1 && isApplied && hasEffect
        queue = queue.dropFirst(isApplied ? sent.count : 0).filter {
            book.monitor($0.monitor) != nil
        }
        entries = entries.filter { book.monitor($0.key.monitor) != nil }
        counts = counts.filter { book.monitor($0.key) != nil }
        refused = refused.filter { book.monitor($0) != nil }
        (revision, openKeys, openedCount) = (
            book.revision, isApplied ? after : before, book.incidents.count
        )
        flight = nil
        return isAlone ? .ownReport : .commands
    }

    private static func areOpen(_ keys: Set<IncidentKey>, in book: MonitorBook) -> Bool {
        keys.count == book.incidents.openCount && keys.allSatisfy { book.incidents[$0] != nil }
    }
}
