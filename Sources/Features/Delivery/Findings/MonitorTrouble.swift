import Bytes
package import Ledger
import Monitoring
package import Records

/// Tracks why the gateway that holds the monitors' lease fails to evaluate some or all of them.
package struct MonitorTrouble: Sendable {
    /// Time for loading the monitors or catching up with the log, before that counts as trouble.
    private static let catchUpNanoseconds: UInt64 = 60_000_000_000

    private var behindSince: Instant?
    /// The trouble as a sentence; nil if there is none.
    package private(set) var problem: String?

    package init() {}

    package mutating func observe(
        _ scheduler: MonitorScheduler, _ book: MonitorBook?, at moment: Moment
    ) {
        guard scheduler.holdsLease(now: moment.now), let engine = scheduler.engine else {
            self = MonitorTrouble()
            return
        }
        behindSince = scheduler.isCurrent(at: moment) ? nil : behindSince ?? moment.now
        let faulty = engine.faultyIDs
        if let behindSince, moment.now.nanoseconds(since: behindSince) >= Self.catchUpNanoseconds {
            problem = "The monitors have not caught up with the events for over a minute."
        } else if let id = faulty.first, let row = book?.monitor(id),
            let reason = engine.faultReason(of: id)
        {
            let others = Counted.text(faulty.count - 1, "other monitor is", "other monitors are")
            problem =
                "The monitor \(row.name) is not evaluated: \(reason)."
                + (faulty.count > 1 ? " \(others) not evaluated either." : "")
        } else {
            problem = nil
        }
    }
}
