import PeerWire
import Records

/// The damaged ranges that monitors have skipped. It reads them again, to notice their repair.
///
/// A range excuses nothing, because nobody knows whose runs it held, but messages name the damage. It
/// is read every 30 s, and its repair reloads all monitors.
struct SkippedDamage: Sendable {
    /// Further ranges get no warning, and are read again only by the reload after another's repair.
    private static let rangeLimit: Int = 256
    private static let retryNanoseconds: UInt64 = 30_000_000_000

    /// The two events around each place where a reader continued. One of them is damaged.
    private var edges: [Range<Sequence>] = []
    /// The parts of `edges` that this round has yet to read, last first.
    private var unread: [Range<Sequence>] = []
    private var isAsking: Bool = false
    private var retryAt: Instant?

    /// Returns whether the gap is new.
    mutating func add(_ gap: Slice) -> Bool {
        let next = gap.head.next
        let edge = (next > .zero ? next.advanced(by: -1) : next)..<next.advanced(by: 1)
        guard edges.count < Self.rangeLimit, !edges.contains(edge) else { return false }
        edges.append(edge)
        return true
    }

    mutating func question(now: Instant) -> SliceRequest? {
        guard !isAsking, !edges.isEmpty else { return nil }
        if unread.isEmpty {
            let due = retryAt ?? now.advanced(byNanoseconds: Self.retryNanoseconds)
            (retryAt, unread) = due <= now ? (nil, edges) : (due, [])
        }
        guard let edge = unread.last else { return nil }
        isAsking = true
        var filter = EventFilter()
        filter.resources = .all
        return SliceRequest(
            from: edge.lowerBound, until: edge.upperBound, form: .records, byteLimit: 4_096,
            filter: filter)
    }

    /// Takes the response to `question`, and returns whether a range has become readable.
    mutating func take(_ slice: Slice?) -> Bool {
        isAsking = false
        guard let edge = unread.popLast(), let head = slice?.head, head.outcome == .found else {
            return false
        }
        guard head.next >= min(edge.upperBound, head.end) else {
            if head.next > edge.lowerBound { unread.append(head.next..<edge.upperBound) }
            return false
        }
        edges.removeAll { $0.upperBound == edge.upperBound }
        return true
    }
}
