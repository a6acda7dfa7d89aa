import Ledger
import Records

/// Decides when open incidents are announced: after a muting, and as reminders.
///
/// The book decides by the leader's clock, which may differ from this gateway's. So an announcement also waits
/// for a period on this gateway's clock after the last one, and longer each time that the book ignored it.
struct IncidentReminders: Sendable {
    private struct Attempt: Sendable {
        /// The incident's `announcedAt` before the attempt.
        let announcedAt: Timestamp?
        let sentAt: Timestamp
        let count: Int
    }

    private var attempts: [UInt64: Attempt] = [:]
    private var revision: UInt64?
    private var originChanges: UInt64 = 0
    private var dueAt: Timestamp = .absent

    /// The incidents to announce now.
    mutating func take(
        _ book: MonitorBook, _ journal: IncidentJournal, _ calendar: QuietCalendar, now: Timestamp
    ) -> [IncidentKey] {
        guard book.revision != revision || journal.originChanges != originChanges || dueAt <= now
        else { return [] }
        originChanges = journal.originChanges
        func mutedUntil(_ key: IncidentKey, _ row: MonitorRow) -> Timestamp {
            let end = calendar.end(of: key.monitor, about: journal[key]?.origins ?? [:])
            return max(row.mutedUntil ?? .absent, end ?? .absent)
        }
        (revision, dueAt) = (book.revision, Timestamp(microseconds: .max))
        var keys: [IncidentKey] = []
        var kept: [UInt64: Attempt] = [:]
        let open: [Incident] = book.incidents.open
        let isAnyDue: Bool = open.contains { incident in
            book.monitor(incident.key.monitor).flatMap {
                Self.due(incident, $0, mutedUntil(incident.key, $0), after: attempts[incident.id])
            }.map { $0 <= now } ?? false
        }
        for incident in open {
            let attempt: Attempt? = attempts[incident.id]
            kept[incident.id] = attempt
            guard let row = book.monitor(incident.key.monitor),
                let due = Self.due(incident, row, mutedUntil(incident.key, row), after: attempt)
            else { continue }
            // Reminders of the next minute go with one that is due, and stay together from then on.
            let period = Int(row.definition.delivery.reminderSeconds) * MonitorPeriod.second
            let joins: Bool =
                isAnyDue && incident.announcedAt != nil && mutedUntil(incident.key, row) <= now
            let early: Int = joins ? min(period / 2, 90 * MonitorPeriod.second) : 0
            guard due.advanced(byMicroseconds: -early) <= now,
                keys.count < IncidentJournal.reportLimit
            else {
                dueAt = min(dueAt, due)
                continue
            }
            keys.append(incident.key)
            let failed: Int =
                attempt.map { $0.announcedAt == incident.announcedAt ? $0.count : 0 } ?? 0
            kept[incident.id] = Attempt(
                announcedAt: incident.announcedAt, sentAt: now, count: failed + 1)
        }
        attempts = kept
        return keys
    }

    private static func due(
        _ incident: Incident, _ row: MonitorRow, _ mutedUntil: Timestamp, after attempt: Attempt?
    ) -> Timestamp? {
        let delivery: MonitorDelivery = row.definition.delivery
        let period: Int = Int(delivery.reminderSeconds) * MonitorPeriod.second
        guard !delivery.targets.isEmpty, incident.announcedAt == nil || period > 0 else {
            return nil
        }
        let due: Timestamp = max(
            incident.announcedAt?.advanced(byMicroseconds: period) ?? .absent, mutedUntil)
        guard let attempt else { return due }
        let retry: Int = MonitorPeriod.second << min(attempt.count - 1, 12)
        let pause: Int = attempt.announcedAt == incident.announcedAt ? retry : period
        return max(due, attempt.sentAt.advanced(byMicroseconds: pause))
    }
}
