package import Records

// Invariants:
// - committed state, the same on every replica, and on every gateway that has heard as much
// - an open incident has a monitor, and no other open incident has its key
// - a report is applied whole, together with its position and its messages, or not at all

/// A monitor with what the log adds to its definition.
package struct MonitorRow: Equatable, Identifiable, Sendable {
    /// From 1, never given twice.
    package let id: UInt64
    package internal(set) var definition: MonitorDefinition
    package internal(set) var createdAt: Timestamp
    /// When its rule was last changed.
    package internal(set) var changedAt: Timestamp
    /// Due times until then, by the log's time, have been compared with its runs.
    package internal(set) var checkedThrough: Timestamp
    package internal(set) var mutedUntil: Timestamp?
    /// nil until its rule has been evaluated under `LogRules.v5`.
    package internal(set) var coverage: MonitorCoverage?

    package var name: String { definition.name }

    package func isMuted(at time: Timestamp) -> Bool { mutedUntil.map { time < $0 } ?? false }
}

/// Says whether an incident is muted while a report is applied: by its monitor, or by a quiet time.
struct Muting {
    private let time: Timestamp
    private let tellsEnds: Bool
    private var held: Set<IncidentKey> = []
    /// The runs that announcements name, where an incident's own is within a quiet time.
    private(set) var namedRuns: [IncidentKey: Sequence] = [:]

    init(_ report: MonitorReport, at time: Timestamp) {
        self.time = time
        for case .hold(let key) in report.transitions { held.insert(key) }
        for case .name(let key, let run) in report.transitions { namedRuns[key] = run }
        tellsEnds = report.transitions.contains(.tellEnds)
    }

    func coversEnds(of row: MonitorRow) -> Bool { !tellsEnds && row.isMuted(at: time) }

    func covers(_ key: IncidentKey, of row: MonitorRow) -> Bool {
        row.isMuted(at: time) || held.contains(key)
    }
}

/// Monitors, their incidents, and the problems that people have dismissed.
///
/// - Incidents and queued messages have no text of events, so an erasure need not change them. They
///   name runs by sequence, and scripts and hosts by a mark. A mark has no salt, so whoever has the
///   files can test a guess against it.
/// - A report counts only for one revision of the book. A repeated report, one from a former lease
///   holder, and one that an update has overtaken all change nothing.
/// - The gateway decides quiet times, because replicas know neither an incident's names nor time zones.
///   It also closes the incidents that an updated monitor no longer finds.
/// - A restore forgets sequences beyond its end, because they will belong to other events.
package struct MonitorBook: Equatable, Sendable {
    package struct DismissalKey: Hashable, Sendable {
        let script: UInt64
        let problem: ScriptProblem
    }

    /// In ascending order of names.
    package internal(set) var monitors: [MonitorRow] = []
    package internal(set) var incidents: IncidentTable = .init()
    package internal(set) var dismissals: [DismissalKey: Dismissal] = [:]
    package internal(set) var quietTimes: QuietTimeTable = .init()
    package internal(set) var unjudged: PeriodTable = .init()
    /// The monitors whose targets were told of the present lack of room for incidents.
    package internal(set) var withoutRoom: Set<UInt64> = []
    /// Counts the commands and reports that were applied.
    package internal(set) var revision: UInt64 = 0
    /// Events before it have caused all their transitions; nil until a report says so.
    package internal(set) var position: Sequence?
    /// The gateway that evaluates.
    var holder: Identifier?
    var monitorCount: UInt64 = 0
    /// Derived.
    var namesByID: [UInt64: String] = [:]

    package init() {}

    package func monitor(named name: String) -> MonitorRow? {
        offset(of: name).map { monitors[$0] }
    }

    package func monitor(_ id: UInt64) -> MonitorRow? { namesByID[id].flatMap(monitor(named:)) }

    package func dismissal(of script: UInt64, _ problem: ScriptProblem) -> Dismissal? {
        dismissals[DismissalKey(script: script, problem: problem)]
    }

    package var leaseRecord: LeaseRecord {
        LeaseRecord(
            subject: .monitors, generation: .permanent, termNanoseconds: LeaseTerm.mailNanoseconds,
            holder: holder ?? Identifier(high: 0, low: 0),
            until: holder == nil ? .absent : .untilReleased)
    }

    private func offset(of name: String) -> Int? {
        let offset: Int = monitors.partitionPoint { $0.name < name }
        return offset < monitors.count && monitors[offset].name == name ? offset : nil
    }

    // MARK: Commands

    func validate(_ change: MonitorChange) throws(DirectoryObjection) {
        let rule: MonitorRule?
        switch change {
        case .create(let definition):
            guard offset(of: definition.name) == nil else { throw .exists }
            guard
                SharedRoom.admits(
                    used: monitors.count, of: MonitorLimits.monitors,
                    own: monitors.count { $0.definition.rule.owner == definition.rule.owner })
            else { throw .full }
            rule = definition.rule
        case .update(let definition): rule = monitor(named: definition.name)?.definition.rule
        case .delete(let name), .mute(let name, _), .test(let name), .addQuietTime(let name, _),
            .removeQuietTime(let name, _), .unmute(let name, _):
            rule = monitor(named: name)?.definition.rule
        case .dismiss, .undismiss: return
        }
        guard let rule else { throw .unknownMonitor }
        if case .removeQuietTime(let name, let id) = change {
            guard quietTimes.rows.contains(where: { $0.id == id && namesByID[$0.monitor] == name })
            else { throw .unknownQuietTime }
        } else if case .addQuietTime = change {
            let rows = quietTimes.rows
            guard
                SharedRoom.admits(
                    used: rows.count, of: QuietTime.limit,
                    own: rows.count { monitor($0.monitor)?.definition.rule.owner == rule.owner })
            else { throw .full }
        }
    }

    /// Returns the messages that it causes. A change of an unknown monitor does nothing.
    mutating func apply(_ change: MonitorChange, at time: Timestamp, logTime: Timestamp)
        -> [MailOrder]
    {
        revision += 1
        var notices = NoticeBatch()
        switch change {
        case .create(let definition): create(definition, at: time, logTime: logTime)
        case .update(let definition): update(definition, at: time, logTime: logTime, &notices)
        case .delete(let name): delete(at: time, &notices) { $0.name == name }
        case .mute(let name, let until):
            guard let offset = offset(of: name) else { break }
            monitors[offset].mutedUntil = until
            unjudged.mute(monitors[offset].id, until: until, at: time)
        case .addQuietTime(let name, let quiet):
            if let row = monitor(named: name) { quietTimes.add(quiet, monitor: row.id, at: time) }
        case .removeQuietTime(_, let id): unjudged.keep(quietTimes.remove { $0.id == id }, at: time)
        case .unmute(let name, let ids):
            guard let offset = offset(of: name) else { break }
            let (monitor, ended) = (monitors[offset].id, Set(ids))
            monitors[offset].mutedUntil = nil
            unjudged.mute(monitor, until: nil, at: time)
            unjudged.keep(
                quietTimes.remove { $0.monitor == monitor && ended.contains($0.id) }, at: time)
        case .test(let name):
            if let row = monitor(named: name) { notices.add(.test, about: row, at: time) }
        case .dismiss(let dismissal): add(dismissal, at: time)
        case .undismiss(let script, let problem):
            dismissals[DismissalKey(script: script, problem: problem)] = nil
        }
        return notices.orders
    }

    private mutating func create(
        _ definition: MonitorDefinition, at time: Timestamp, logTime: Timestamp
    ) {
        guard offset(of: definition.name) == nil else { return }
        monitorCount += 1
        let row = MonitorRow(
            id: monitorCount, definition: definition, createdAt: time, changedAt: time,
            checkedThrough: logTime)
        monitors.insert(row, at: monitors.partitionPoint { $0.name < definition.name })
        namesByID[row.id] = row.name
    }

    /// Open incidents stay. The gateway that evaluates closes those that the new rule does not find.
    private mutating func update(
        _ definition: MonitorDefinition, at time: Timestamp, logTime: Timestamp,
        _ notices: inout NoticeBatch
    ) {
        guard let offset = offset(of: definition.name) else { return }
        // A target that is removed would never hear of their end.
        let row = monitors[offset]
        if row.definition.delivery.targets != definition.delivery.targets {
            for var incident in incidents.open where incident.key.monitor == row.id {
                incident.closure = Incident.Closure(time: time, ending: .monitorChanged, run: nil)
                notices.resolve(incident, of: row, except: definition.delivery.targets)
            }
        }
        if monitors[offset].definition.rule != definition.rule {
            unjudged.noteChange(of: row, to: definition.rule)
            (monitors[offset].changedAt, monitors[offset].checkedThrough) = (time, logTime)
            monitors[offset].coverage = nil
        }
        monitors[offset].definition = definition
    }

    private mutating func delete(
        at time: Timestamp, _ notices: inout NoticeBatch, where isGone: (MonitorRow) -> Bool
    ) {
        let ids: Set<UInt64> = Set(monitors.filter(isGone).map(\.id))
        for incident in incidents.open where ids.contains(incident.key.monitor) {
            let closure = Incident.Closure(time: time, ending: .monitorChanged, run: nil)
            if let closed = incidents.close(incident.key, closure),
                let row = monitor(incident.key.monitor)
            {
                notices.resolve(closed, of: row)
            }
        }
        monitors.removeAll { ids.contains($0.id) }
        for id in ids {
            namesByID[id] = nil
            unjudged.remove(id)
        }
        withoutRoom.subtract(ids)
        quietTimes.remove { ids.contains($0.monitor) }
        endLackOfRoom()
        // The next monitor starts at the end of the log.
        if monitors.isEmpty { position = nil }
    }

    /// Monitors that see only this application go with it. Returns the messages that this causes.
    mutating func delete(application slug: String, at time: Timestamp) -> [MailOrder] {
        let count: Int = monitors.count
        var notices = NoticeBatch()
        delete(at: time, &notices) { $0.definition.rule.owner == slug }
        if monitors.count != count { revision += 1 }
        return notices.orders
    }

    private mutating func add(_ new: Dismissal, at time: Timestamp) {
        let key = DismissalKey(script: new.script, problem: new.problem)
        var dismissal: Dismissal = new
        dismissal.through = max(new.through, dismissals[key]?.through ?? .zero)
        dismissal.dismissedAt = time
        dismissals[key] = dismissal
        guard dismissals.count > MonitorLimits.dismissals else { return }
        let candidates = new.application == nil ? Array(dismissals.values) : mostDismissals
        guard let oldest = candidates.min(by: Self.isOlder) else { return }
        dismissals[DismissalKey(script: oldest.script, problem: oldest.problem)] = nil
    }

    /// Those of the applications that have the most.
    private var mostDismissals: [Dismissal] {
        let groups = Dictionary(grouping: dismissals.values, by: \.application).values
        let most = groups.map(\.count).max()
        return groups.filter { $0.count == most }.flatMap { $0 }
    }

    static func isOlder(_ left: Dismissal, _ right: Dismissal) -> Bool {
        (left.dismissedAt, left.script, left.problem) < (
            right.dismissedAt, right.script, right.problem
        )
    }

    // MARK: Reports

    package func isNews(_ report: MonitorReport) -> Bool {
        report.revision == revision && !monitors.isEmpty
    }

    /// Returns the messages that it causes, and whether an incident found no room.
    mutating func apply(
        _ report: MonitorReport, at time: Timestamp
    ) -> (orders: [MailOrder], isFull: Bool) {
        guard isNews(report) else { return ([], false) }
        revision += 1
        position = max(position ?? .zero, report.position)
        unjudged.noteEvaluation(at: time)
        var notices = NoticeBatch()
        var warnings: [MailOrder] = []
        var isFull: Bool = false
        let muting = Muting(report, at: time)
        for transition in report.transitions {
            switch transition {
            case .open(let key, let cause), .openInReserve(let key, let cause):
                guard let row = monitor(key.monitor), incidents[key] == nil else { continue }
                let hasRoom = incidents.insert(
                    key, monitorName: row.name, cause, at: time,
                    isInReserve: transition == .openInReserve(key, cause))
                isFull = isFull || !hasRoom
                announce(key, at: time, muting, &notices)
            case .announce(let key): announce(key, at: time, muting, &notices)
            case .close(let key, let ending, let run):
                let closure = Incident.Closure(
                    time: time, ending: ending, run: run)
                guard let incident = incidents.close(key, closure), let row = monitor(key.monitor)
                else { continue }
                if incident.announcedAt != nil, !muting.coversEnds(of: row) {
                    notices.add(.closed, incident, of: row)
                } else {
                    notices.resolve(incident, of: row)
                }
            case .checked(let id, let through):
                guard let offset = namesByID[id].flatMap(offset(of:)) else { continue }
                monitors[offset].checkedThrough = max(monitors[offset].checkedThrough, through)
            case .coverage(let id, let coverage):
                guard let offset = namesByID[id].flatMap(offset(of:)) else { continue }
                monitors[offset].coverage = coverage
            case .noRoom(let id):
                guard let row = monitor(id), withoutRoom.insert(id).inserted else { continue }
                var warning = NoticeBatch()
                warning.add(.noRoom, about: row, at: time)
                warnings += warning.orders
            case .hold, .tellEnds, .name: break
            case .quietTimeOver(let id): unjudged.keep(quietTimes.remove { $0.id == id }, at: time)
            case .keepPeriods: unjudged.switchOn(monitors, at: time)
            case .unjudged(let id, let period):
                guard id == PeriodTable.allMonitors || namesByID[id] != nil else { continue }
                unjudged.add(period, monitor: id)
            }
        }
        endLackOfRoom()
        return (notices.orders + warnings, isFull)
    }

    private mutating func endLackOfRoom() {
        if incidents.openCount < MonitorLimits.roomyIncidents { withoutRoom = [] }
    }

    private mutating func announce(
        _ key: IncidentKey, at time: Timestamp, _ muting: Muting, _ notices: inout NoticeBatch
    ) {
        guard let row = monitor(key.monitor), var incident = incidents[key],
            !muting.covers(key, of: row), !row.definition.delivery.targets.isEmpty,
            incident.announcedAt != time
        else { return }
        incidents.noteAnnouncement(of: key, at: time)
        incident.cause.run = muting.namedRuns[key] ?? incident.cause.run
        notices.add(incident.announcedAt == nil ? .opened : .reminder, incident, of: row)
    }

    // MARK: A wrong clock, and a restore

    /// Replaces the times that the leader's clock has given.
    mutating func mapTimes(_ transform: (Timestamp) -> Timestamp) {
        let before = self
        for (offset, row) in monitors.enumerated() {
            monitors[offset].createdAt = transform(row.createdAt)
            monitors[offset].changedAt = transform(row.changedAt)
        }
        for (key, row) in dismissals { dismissals[key]?.dismissedAt = transform(row.dismissedAt) }
        quietTimes.mapTimes(transform)
        unjudged.mapTimes(of: monitors, transform)
        incidents.mapTimes(transform)
        if self != before { revision += 1 }
    }

    /// Rewinds the monitors for a new cluster on a log that ends before `end`: later sequences will
    /// belong to other events. No time stays after `time`, because the old log's clock may have
    /// been ahead. Incidents whose first message is among `unsent` will be announced again.
    mutating func rewind(to end: Sequence, at time: Timestamp, unsent: [OwedMail]) {
        guard revision > 0 else { return }
        revision += 1
        holder = nil
        position = position.map { min($0, end) }
        for offset in monitors.indices {
            monitors[offset].changedAt = min(monitors[offset].changedAt, time)
            monitors[offset].checkedThrough = min(monitors[offset].checkedThrough, time)
        }
        unjudged.rewind(monitors, to: time)
        incidents.rewind(to: end, at: time)
        for case .incidents(let notice) in unsent.map(\.order.subject) {
            for item in notice.allItems where item.news == .opened {
                incidents.noteAnnouncement(of: item.incident.key, at: nil)
            }
        }
        dismissals = dismissals.filter { $0.value.through < end }
    }
}
