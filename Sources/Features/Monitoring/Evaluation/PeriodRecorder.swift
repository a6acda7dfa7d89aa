import Ledger
import Records

// Invariant: a period is reported again until the book shows it.

/// Brings the unjudged periods that only a gateway sees into the book: outages and expired runs.
struct PeriodRecorder: Sendable {
    /// Clients retry for longer. Events can also arrive this long before the gateway sees an outage end.
    private static let leastOutage: Int = 10 * MonitorPeriod.second

    /// The book's `evaluatedAt` when this gateway took over.
    private let takenOverAt: Timestamp?
    /// The last outage, while events that are yet to be read may shorten it.
    private var outage: UnjudgedPeriod?
    private var pending: [(monitor: UInt64, period: UnjudgedPeriod)] = []

    init(_ book: MonitorBook) { takenOverAt = book.unjudged.evaluatedAt }

    /// `from`: nil if the outage ended with this gateway's start. It then counts from the last sign of
    /// life. One that another evaluator has outlasted is left to that one.
    /// `logged` is the time of the newest event; it bounds the jump of a clock that was behind.
    mutating func noteOutage(from: Timestamp?, until: Timestamp, logged: Timestamp) {
        noteCaughtUp()
        guard let first = from ?? takenOverAt, takenOverAt ?? .absent < until else { return }
        let start = max(first, takenOverAt ?? first, logged < until ? logged : first)
        outage = UnjudgedPeriod(.outage, from: start, until: until)
    }

    mutating func noteEvent(recordedAt time: Timestamp) {
        guard let known = outage, time.microseconds(until: known.until) > Self.leastOutage else {
            return
        }
        outage?.from = max(known.from, time)
    }

    mutating func noteCaughtUp() {
        guard let period = outage.take(),
            period.from.microseconds(until: period.until) > Self.leastOutage
        else { return }
        pending.append((PeriodTable.allMonitors, period))
    }

    /// Remembers the last run of each monitor with a stated schedule, if it is old enough to expire.
    mutating func noteRemoval(_ live: LiveMonitors, at time: Timestamp) {
        pending.removeAll { $0.period.cause == .expired }
        for id in live.states.keys.sorted() {
            guard let start = live.states[id]?.lastScheduledStart, start < time.daysBefore(1)
            else { continue }
            pending.append((id, UnjudgedPeriod(.expired, from: .absent, until: start)))
        }
    }

    mutating func transitions(_ book: MonitorBook) -> [MonitorReport.Transition] {
        pending.removeAll { monitor, period in
            book.unjudged.periods[monitor]?.contains(period) == true
                || monitor != PeriodTable.allMonitors && book.monitor(monitor) == nil
        }
        return (book.unjudged.isOn ? [] : [.keepPeriods])
            + pending.prefix(IncidentJournal.reportLimit / 2).map { .unjudged(monitor: $0, $1) }
    }
}
