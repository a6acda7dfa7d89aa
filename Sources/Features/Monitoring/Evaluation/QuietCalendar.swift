package import Ledger
import PeerWire
package import Records
package import Times

/// The host and script of a run, as `TrackedRun.id` hashes their names.
struct RunOrigin: Hashable, Sendable {
    let machine: UInt64
    let name: UInt64
}

/// The origins affected by a problem, each with its first run that shows the problem.
typealias RunOrigins = [RunOrigin: Sequence]

/// Says which incidents are within a quiet time now. The book cannot, because replicas know neither the
/// names of an incident nor time zones.
package struct QuietCalendar: Sendable {
    private struct Scope: Hashable, Sendable {
        let monitor: UInt64
        /// nil for all, like `name`.
        var machine: UInt64?
        var name: UInt64?
    }

    private var rows: [QuietTimeRow] = []
    /// The end times of the quiet times that are in effect.
    private var ends: [Scope: Timestamp] = [:]
    /// No quiet time begins or ends within it.
    private var validity: Range<Timestamp> = .absent..<Timestamp.never

    package init() {}

    package mutating func update(_ book: MonitorBook, _ zones: TimeZones, now: Timestamp) {
        guard rows != book.quietTimes.rows || !validity.contains(now) else { return }
        (rows, ends) = (book.quietTimes.rows, [:])
        var change = Timestamp.never
        for row in rows where !row.time.isOver(at: now) {
            let window = row.time.window(at: now, zones)
            guard let window, window.contains(now) else {
                change = min(change, window?.lowerBound ?? row.time.until ?? .never)
                continue
            }
            let scope = Scope(
                monitor: row.monitor, machine: NameHash.of(row.time.hostName),
                name: NameHash.of(row.time.scriptName))
            ends[scope] = max(ends[scope] ?? .absent, window.upperBound)
            change = min(change, window.upperBound)
        }
        validity = now..<change
    }

    /// When to ask again; nil if the monitor may tell of these runs now. All of them must be covered, so
    /// that one host's maintenance hides no problem of another host that shares its incident.
    func end(of monitor: UInt64, about origins: RunOrigins = [:]) -> Timestamp? {
        guard !ends.isEmpty else { return nil }
        if let end = ends[Scope(monitor: monitor)] { return end }
        let found = origins.keys.compactMap { (origin: RunOrigin) -> Timestamp? in
            [
                Scope(monitor: monitor, machine: origin.machine),
                Scope(monitor: monitor, name: origin.name),
                Scope(monitor: monitor, machine: origin.machine, name: origin.name),
            ].compactMap { ends[$0] }.max()
        }
        return found.count == origins.count ? found.min() : nil
    }

    /// Like `end(of:about:)` for the run that a queued message names, and with the monitor's plain mute.
    /// A name counts only if no other host or script can share the incident.
    package func end(of row: MonitorRow, naming run: RunRecord?) -> Timestamp {
        let grouping = row.definition.rule.grouping
        var origins: RunOrigins = [:]
        if let run, grouping != .whole {
            let (host, script) = (run.hostName, run.key.scriptName)
            let origin = RunOrigin(
                machine: grouping == .host ? TrackedRun.id(of: host.span) : 0,
                name: TrackedRun.id(of: script.span))
            origins[origin] = run.run.sequence
        }
        return max(row.mutedUntil ?? .absent, end(of: row.id, about: origins) ?? .absent)
    }

    /// nil unless some of the origins are quiet and others are not.
    func firstRunOutside(of monitor: UInt64, among origins: RunOrigins) -> Sequence? {
        guard !ends.isEmpty else { return nil }
        let outside = origins.filter { end(of: monitor, about: [$0.key: $0.value]) == nil }
        return outside.count < origins.count ? outside.values.min() : nil
    }

    /// Whether the change may cause a message: as an opening that is not muted, or as the end of an
    /// incident that was announced.
    func isTold(_ change: IncidentJournal.Change, _ book: MonitorBook, now: Timestamp) -> Bool {
        guard let key = change.key else { return false }
        if change.transition?.openedKey == nil, let incident = book.incidents[key] {
            return incident.announcedAt != nil
        }
        return book.monitor(key.monitor)?.isMuted(at: now) == false
            && change.origins.flatMap { end(of: key.monitor, about: $0) } == nil
    }

    /// The incidents that a report with these changes does not announce.
    func holds(of changes: ArraySlice<IncidentJournal.Change>) -> [MonitorReport.Transition] {
        guard !ends.isEmpty else { return [] }
        var keys: [IncidentKey] = []
        var told: Set<IncidentKey> = []
        for change in changes {
            guard let key = change.transition?.openedKey else { continue }
            if change.origins.flatMap({ end(of: key.monitor, about: $0) }) == nil {
                told.insert(key)
            } else {
                keys.append(key)
            }
        }
        return keys.filter { told.insert($0).inserted }.map { .hold($0) }
    }
}
