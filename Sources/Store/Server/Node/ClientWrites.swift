import Records
import SegmentLog
internal import Synchronization

/// When events were last appended to this node's log, for the work that gives way to them.
final class ClientWrites: Sendable {
    /// Events of many scripts come with gaps; this bridges them.
    static let patienceNanoseconds: UInt64 = 1_000_000_000

    /// In nanoseconds of the monotonic clock; 0 before the first.
    private let latest = Atomic<UInt64>(0)

    /// Notes what the log is told to do.
    func note(_ tasks: [LogTask], now: Instant) {
        let hasEvents = tasks.contains { task in
            guard case .append(_, let place) = task else { return false }
            return place.header.kind == .events
        }
        if hasEvents { latest.store(now.nanoseconds, ordering: .relaxed) }
    }

    func areRecent(now: Instant) -> Bool {
        let latest = latest.load(ordering: .relaxed)
        return latest > 0 && now.nanoseconds < latest + Self.patienceNanoseconds
    }
}
