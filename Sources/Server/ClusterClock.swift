import Linux
import Records
import Synchronization

/// The time by which a gateway works. Under `serve` the other hosts outvote a wrong clock.
enum ClusterClock {
    /// This host's clock counts while it is no further from the agreed time, which is less exact.
    private static let toleranceMicroseconds: UInt64 = 10_000_000
    /// The agreed time minus the monotonic clock, in microseconds; 0 while none is known.
    private static let offset: Atomic<Int64> = .init(0)

    static var isAgreed: Bool { offset.load(ordering: .relaxed) != 0 }

    static var now: Timestamp {
        let (own, offset) = (Clock.wallMicroseconds(), offset.load(ordering: .relaxed))
        guard offset != 0 else { return Timestamp(microseconds: own) }
        let agreed = offset + Int64(Clock.monotonicNanoseconds() / 1_000)
        return Timestamp(
            microseconds: (agreed - own).magnitude > toleranceMicroseconds ? agreed : own)
    }

    /// nil returns to this host's clock.
    static func follow(_ agreed: Timestamp?, at now: Instant) {
        let difference = agreed.map { $0.microseconds - Int64(now.nanoseconds / 1_000) }
        offset.store(difference ?? 0, ordering: .relaxed)
    }
}
