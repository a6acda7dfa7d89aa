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
            guard let script = schedule.names.script else { return nil }
            (host, self.script, file) = (schedule.key.host, script, schedule.names.file)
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

    /// Adds the schedule, or replaces the one of its name.
    @discardableResult
    mutating func insert(_ schedule: Schedule) -> Int {
        let index: Int = indexes[schedule.key] ?? all.count
        if index == all.count {
            all.append(Schedule(key: schedule.key))
            indexes[schedule.key] = index
        }
        setNames(schedule.names, at: index)
        all[index] = schedule
        return index
    }

    mutating func setNames(_ names: ScheduleNames, at index: Int) {
        guard names != all[index].names else { return }
        if let old = Script(all[index]) {
            let others: [Int] = (groups[old] ?? []).filter { $0 != index }
            groups[old] = others.isEmpty ? nil : others
        }
        all[index].names = names
        all[index].firstNames.complete(from: names)
        if let new = Script(all[index]), groups[new]?.count ?? 0 < CollectLimits.schedulesOfScript {
            groups[new, default: []].append(index)
        }
    }

    /// The schedules that run the same script and file, with this one.
    func group(of index: Int) -> [Int] {
        guard let script = Script(all[index]), let group = groups[script], group.contains(index)
        else { return [index] }
        return group
    }

    /// The schedules whose first runs have other names than in `earlier`.
    func keys(renamedSince earlier: ScheduleTable) -> [RunKey] {
        all.filter { schedule in
            guard let index = earlier.index(of: schedule.key) else { return false }
            let (old, new): (ScheduleNames, ScheduleNames) = (
                earlier[index].firstNames, schedule.firstNames
            )
            return old.script != new.script || old.file != new.file
        }.map(\.key)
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
