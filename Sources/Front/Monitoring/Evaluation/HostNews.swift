import Records

/// Holds a report back while it only continues the news of a host, so that a dead host with many jobs
/// causes one message at once and one for the rest of that minute.
struct HostNews: Sendable {
    /// One kind of news about one host.
    struct Topic: Hashable, Sendable {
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

    mutating func noteSent(_ changes: ArraySlice<IncidentJournal.Change>, now: Instant) {
        recent = recent.filter { now < $0.value.until }
        for case let (topic, script)? in changes.map(\.news) where recent[topic] == nil {
            recent[topic] = (script, now.advanced(byNanoseconds: Self.minuteNanoseconds))
        }
    }
}
