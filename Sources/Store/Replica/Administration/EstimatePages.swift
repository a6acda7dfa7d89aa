import Ledger
import Maintenance
import PeerWire
import Records
import SegmentLog

// The work for a page of a preview has no limit in time, but a request has:
// 1. A request that has waited for `EstimatePages.waitNanoseconds` gets a page without segments.
// 2. The work goes on, and that page's `next` is the cursor under which its result is kept.
// 3. A cursor under which nothing is kept, as after a change of leader, begins the work anew.

/// The pages of previews that outlast their requests.
struct EstimatePages {
    /// A request that has waited this long gets an empty page.
    static let waitNanoseconds: UInt64 = 400_000_000

    /// The parameters that a request must repeat to get the page.
    struct Key: Equatable {
        let order: CompactionOrder
        let author: TokenID
        var cursor: EstimateCursor
    }

    /// Results that nobody has fetched. Beyond `Administration.estimateLimit` the oldest goes.
    private var finished: [(key: Key, outcome: ClusterReply.Outcome, expiresAt: Instant)] = []
    private var emptyPageCount: UInt64 = 0

    /// A cursor for the same segment, which is greater and differs from those of other previews.
    mutating func cursor(after cursor: EstimateCursor) -> EstimateCursor {
        emptyPageCount += 1
        return EstimateCursor(place: cursor.place, ticket: max(emptyPageCount, cursor.ticket + 1))
    }

    mutating func keep(_ outcome: ClusterReply.Outcome, under key: Key, until expiresAt: Instant) {
        finished.append((key, outcome, expiresAt))
        if finished.count > Administration.estimateLimit { finished.removeFirst() }
    }

    mutating func take(_ key: Key, now: Instant) -> ClusterReply.Outcome? {
        finished.removeAll { $0.expiresAt <= now }
        return finished.firstIndex { $0.key == key }.map { finished.remove(at: $0).outcome }
    }
}

extension Administration {
    /// An empty page, if `request` is for an estimate and has waited long enough.
    mutating func emptyPage(for request: Request, now: Instant) -> ClusterReply.Outcome? {
        guard now >= request.emptyPageAt, request.ticket == nil,
            case .cluster(let command) = request.wish,
            case .estimate(_, let from, let readers) = command.action
        else { return nil }
        let next: EstimateCursor = estimatePages.cursor(after: EstimateCursor(from))
        if case .estimates = request.stage { estimate?.key.cursor = next }
        var page = CompactionEstimate()
        page.next = next.value
        page.effect = CompactionEffect(DirectoryBytes(), wholeEvents: 0)
        page.readers = readers.map { _ in [] }
        return .estimate(page)
    }
}
