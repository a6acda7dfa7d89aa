import Linux
import Records
import Synchronization

/// The time by which a gateway works. The nodes outvote a wrong clock.
///
/// Each node reports the median of the members' clocks, or with fewer than three the leader's, and the
/// gateway takes the median of these. A single node reports none.
enum ClusterClock {
    /// This host's clock counts while it is no further from the agreed time, which is less exact.
    private static let toleranceMicroseconds: UInt64 = 10_000_000
    /// The agreed time minus the monotonic clock, in microseconds; 0 while none is known.
    private static let offset: Atomic<Int64> = .init(0)

    static var now: Timestamp {
        let own = Clock.wallMicroseconds()
        return Timestamp(microseconds: own - (error(of: own) ?? 0))
    }

    /// Microseconds that this host's clock is ahead; nil unless it is outvoted.
    static var ownError: Int64? { error(of: Clock.wallMicroseconds()) }

    private static func error(of own: Int64) -> Int64? {
        let offset = offset.load(ordering: .relaxed)
        guard offset != 0 else { return nil }
        let error = own - (offset + Int64(Clock.monotonicNanoseconds() / 1_000))
        return error.magnitude > toleranceMicroseconds ? error : nil
    }

    /// Follows the median of the nodes' readings, each an agreed time minus the monotonic clock at its
    /// arrival. Of two the later counts, since a status can only be late. Without any, nothing changes.
    static func follow(_ readings: [Int64]) {
        guard !readings.isEmpty else { return }
        offset.store(readings.sorted()[readings.count / 2], ordering: .relaxed)
    }

    /// Returns to this host's clock.
    static func reset() { offset.store(0, ordering: .relaxed) }
}
