package import PeerWire
package import Records

/// The damaged ranges that monitors have skipped. It reads them again, to notice their repair.
struct SkippedDamage: Sendable {
    /// Only the newest ranges are kept. The reload after their repair meets the others again.
    private static let rangeLimit: Int = 256
    private static let retryNanoseconds: UInt64 = 30_000_000_000

    /// The newest event of each range, in ascending order.
    private var ranges: [ExpiryHorizon] = []
    /// The ranges that this round has yet to read.
    private var unread: [ExpiryHorizon] = []
    private var asked: ExpiryHorizon?
    private var retryAt: Instant?

    var periods: [UnjudgedPeriod] { UnjudgedPeriod.unreadable(through: ranges.last) }

    /// Returns whether the range is new.
    mutating func add(_ range: ExpiryHorizon) -> Bool {
        guard range.before > .zero, !ranges.contains(range) else { return false }
        ranges = Array((ranges + [range]).sorted().suffix(Self.rangeLimit))
        return ranges.contains(range)
    }

    mutating func question(now: Instant) -> SliceRequest? {
        guard asked == nil, !ranges.isEmpty else { return nil }
        if unread.isEmpty {
            let due = retryAt ?? now.advanced(byNanoseconds: Self.retryNanoseconds)
            (retryAt, unread) = due <= now ? (nil, ranges) : (due, [])
        }
        asked = unread.popLast()
        guard let end = asked?.before else { return nil }
        var filter = EventFilter()
        filter.resources = .all
        return SliceRequest(
            from: end.advanced(by: -1), until: end, form: .records, byteLimit: 4_096, filter: filter
        )
    }

    /// Takes the response to `question`, and returns whether that range can be read again.
    mutating func take(_ slice: Slice?) -> Bool {
        guard let range = asked.take(), slice?.head.outcome == .found else { return false }
        ranges.removeAll { $0 == range }
        return true
    }
}

extension UnjudgedPeriod {
    /// The time up to a damaged event. That event may have ended any earlier miss or hang.
    package static func unreadable(through event: ExpiryHorizon?) -> [UnjudgedPeriod] {
        guard let end = event?.recordedThrough.advanced(byMicroseconds: 1) else { return [] }
        return [UnjudgedPeriod(.unreadable, from: .absent, until: end)]
    }
}
