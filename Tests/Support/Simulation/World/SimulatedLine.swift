import Bytes
import Records

/// One direction of a TCP connection between two sites. Frames queue and leave at the line's rate.
struct SimulatedLine {
    struct Quality: Equatable, Sendable {
        var bytesPerSecond: UInt64
        /// Nanoseconds from end to end.
        var delay: UInt64 = 25_000_000
        /// Packets in a hundred that are lost. All later bytes wait until they are sent again.
        var lossPercent = 0

        /// Nanoseconds that the bytes take to leave, without loss.
        func duration(of byteCount: Int) -> UInt64 {
            UInt64(byteCount) * 1_000_000_000 / bytesPerSecond
        }
    }

    private static let packetBytes = 1_400
    /// The least retransmission timeout of Linux.
    private static let retransmissionTimeout: UInt64 = 200_000_000

    /// When the last queued byte has left.
    private var busyUntil = Instant.zero

    /// Queues a frame, and returns when its first and its last byte arrive.
    mutating func send(
        _ byteCount: Int, now: Instant, over quality: Quality, _ random: inout RandomSource
    ) -> ClosedRange<Instant> {
        let start = max(now, busyUntil)
        var duration = quality.duration(of: byteCount)
        if quality.lossPercent > 0 {
            for _ in 0...(byteCount / Self.packetBytes) where random.chance(quality.lossPercent) {
                // Later packets usually reveal the loss within a round trip.
                duration += quality.delay * 2 + (random.chance(10) ? Self.retransmissionTimeout : 0)
            }
        }
        busyUntil = start.advanced(byNanoseconds: duration)
        let first = start.advanced(byNanoseconds: quality.delay)
        return first...first.advanced(byNanoseconds: duration)
    }
}
