// Invariants:
// - `indexes` and `groups` follow from `all`; indexes stay valid until `removeIdle`
// - a schedule's script and file change only through `setNames`

/// The known schedules, by name and by the script that they run.
struct ScheduleTable {
    /// The key by which monitors tell scripts apart.
    private struct Script: Hashable {
        let host: String
        let script: String
        let file: String?

        init?(_ schedule: Schedule) {
            guard schedule.names.script != nil else { return nil }
            (host, file) = (schedule.key.host, schedule.jobNames.file)
            script = schedule.jobNames.script ?? schedule.key.name
        }
    }

    private(set) var all: [Schedule] = []
    private var indexes: [RunKey: Int] = [:]
    private var groups: [Script: [Int]] = [:]

    var isFull: Bool { all.count >= CollectLimits.schedules }

    subscript(index: Int) -> Schedule {
        get { all[index] }
        _modify { yield &all[index] }
    }

    func index(of key: RunKey) -> Int? { indexes[key] }

    /// Adds the schedule, unless there is one of its name.
    @discardableResult
    mutating func insert(_ schedule: Schedule) -> Int {
        if let index = indexes[schedule.key] { return index }
        indexes[schedule.key] = all.count
        all.append(schedule)
        addToGroup(all.count - 1)
        return all.count - 1
    }

    /// Posted names change only if a script or an opened file replaces another one.
    mutating func setNames(_ names: ScheduleNames, at index: Int) {
        let old = all[index].names
        guard names != old else { return }
        if let script = Script(all[index]) {
            let others: [Int] = (groups[script] ?? []).filter { $0 != index }
            groups[script] = others.isEmpty ? nil : others
        }
        for name in [\ScheduleNames.script, \.openedFile]
        where old[keyPath: name] != nil && old[keyPath: name] != names[keyPath: name] {
            all[index].postedNames?[keyPath: name] = names[keyPath: name]
        }
        all[index].names = names
        all[index].firstNames.complete(from: names)
        addToGroup(index)
    }

    /// Fixes the names of the schedule whose run is about to be posted.
    mutating func keepNames(of event: RunEvent) {
        guard event.isScheduled, !event.isProvisional, let at = indexes[event.key] else { return }
        all[at].postedNames = all[at].jobNames
    }

    private mutating func addToGroup(_ index: Int) {
        guard let script = Script(all[index]),
            groups[script]?.count ?? 0 < CollectLimits.schedulesOfScript
        else { return }
        groups[script, default: []].append(index)
    }

    /// The schedules that run the same script and file, with this one.
    func group(of index: Int) -> [Int] {
        guard let script = Script(all[index]), let group = groups[script], group.contains(index)
        else { return [index] }
        return group
    }

    /// Removes the quarter of the schedules that have been idle longest; running ones go last.
    mutating func removeIdle() -> [Schedule] {
        let sorted: [Schedule] = all.sorted {
            ($0.isRunning ? 1 : 0, $0.lastSeen) < ($1.isRunning ? 1 : 0, $1.lastSeen)
        }
        self = ScheduleTable()
        for schedule in sorted.dropFirst(sorted.count / 4) { insert(schedule) }
        return Array(sorted.prefix(sorted.count / 4))
    }
}

extension ScheduleTable: StateValue {
    static var blank: ScheduleTable { ScheduleTable() }

    mutating func code(with coder: inout StateCoder) {
        var schedules: [Schedule] = all
        coder.code(&schedules)
        guard coder.isDecoding else { return }
        for schedule in schedules { insert(schedule) }
    }
}
