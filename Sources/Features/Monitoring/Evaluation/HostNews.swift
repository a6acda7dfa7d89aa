import Records

/// Holds a report back while it only continues the news of a host, so that a dead host with many jobs
/// causes one message at once and one for the rest of that minute.
struct HostNews: Sendable {
    /// One kind of a monitor's news about one host.
    struct Topic: Hashable, Sendable {
        let monitor: UInt64
        /// `TrackedRun.machine`.
        let machine: UInt64
        let problem: ScriptProblem
        let isOpening: Bool
    }

    private static let minuteNanoseconds: UInt64 = 60_000_000_000

    /// The script of each topic's first message, and when its minute ends.
    private var recent: [Topic: (script: UInt64, until: Instant)] = [:]

    /// Whether each of the changes follows the same news of another script on its host.
    func mayWait(_ changes: [IncidentJournal.Change], now: Instant) -> Bool {
        changes.allSatisfy { (change: IncidentJournal.Change) -> Bool in
            guard let (topic, script) = change.news, let first = recent[topic] else { return false }
            return now < first.until && script != first.script
        }
    }

    /// A message lists only its first incidents, so hosts take turns among the openings that depend on no
    /// other transition.
    static func transitions(
        of changes: ArraySlice<IncidentJournal.Change>
    ) -> [MonitorReport.Transition] {
        var closed: Set<IncidentKey> = []
        for case .close(let key, _, _)? in changes.map(\.transition) { closed.insert(key) }
        var counts: [UInt64: Int] = [:]
        var openings: [(turn: Int, index: Int)] = []
        for (index, change) in zip(changes.indices, changes) where !change.isOverflow {
            guard case .open(let key, _)? = change.transition, !closed.contains(key),
                let machine = change.news?.topic.machine
            else { continue }
            counts[machine, default: 0] += 1
            openings.append((counts[machine, default: 0], index))
        }
        var ordered = changes
        for (place, opening) in zip(openings, openings.sorted(by: <)) {
            ordered[place.index] = changes[opening.index]
        }
        return ordered.compactMap(\.transition)
    }

    mutating func noteSent(_ changes: [IncidentJournal.Change], now: Instant) {
        recent = recent.filter { now < $0.value.until }
        for case let (topic, script)? in changes.map(\.news) where recent[topic] == nil {
            recent[topic] = (script, now.advanced(byNanoseconds: Self.minuteNanoseconds))
        }
    }
}
