import Bytes
import ClusterClient
import Delivery
import Ledger
import PeerWire
import Records

/// One gateway process's state for sinks. A restart replaces it.
final class SinkProcess {
    let id: Identifier
    var scheduler: SinkScheduler
    /// The sinks as the scheduler saw them last.
    var rows: [SubscriptionRow] = []
    private(set) var directory: Directory?
    /// Its monotonic clock runs at so many thousandths of the true speed.
    private let clockRate: UInt64
    /// Microseconds that its wall clock is ahead.
    var wallOffset: Int64 = 0
    /// The last time that the process stood still, in true time.
    var pause: Range<Instant> = Instant.zero..<Instant.zero
    /// It was told to stop, and waits for its attempts.
    var isStopping: Bool = false
    /// The unique_ids whose erasure it has acknowledged to a client.
    var acknowledgedErasures: Set<[UInt8]> = []
    /// The directory that each node has sent before a serving leader's directory was known.
    private var offered: [NodeID: Directory] = [:]

    init(gateway: Identifier, clockRate: UInt64) {
        id = gateway
        scheduler = SinkScheduler(gateway: gateway)
        scheduler.names = Set(SinkOperator.names)
        self.clockRate = clockRate
    }

    /// The reading of its monotonic clock at a true time.
    func clock(at time: Instant) -> Instant {
        Instant(nanoseconds: time.nanoseconds / 1_000 * clockRate)
    }

    /// The true duration of what takes so long on its clock.
    func trueNanoseconds(_ nanoseconds: UInt64) -> UInt64 { nanoseconds / clockRate * 1_000 }

    /// Whether it relies on the lease of this very sink, and not of an earlier one of its name.
    func holds(_ row: SubscriptionRow, now: Instant) -> Bool {
        scheduler.holds(row.id, now: clock(at: now))
            && rows.contains { $0.id == row.id && $0.createdAt == row.createdAt }
    }

    /// A status that waited in a socket during a pause is as old as the pause.
    func take(_ status: NodeStatus, now: Instant) {
        let madeAt: Instant = now == pause.upperBound ? pause.lowerBound : now
        if let time = status.currentAt(madeAt: clock(at: madeAt)) {
            scheduler.heardAt = max(scheduler.heardAt, time)
        }
        if status.serves { adoptDirectory(of: status.node) }
    }

    func take(_ whole: Directory, from node: NodeID) {
        offered[node] = whole
        if directory != nil { adoptDirectory(of: node) }
    }

    private func adoptDirectory(of node: NodeID) {
        guard let candidate = offered.removeValue(forKey: node) else { return }
        if directory.map({ $0.version < candidate.version }) ?? true { directory = candidate }
    }

    func take(_ applied: AppliedChange, from node: NodeID) throws(Violation) {
        guard var copy = directory ?? offered[node], applied.version > copy.version else { return }
        guard applied.version == copy.version + 1, copy.apply(applied)
        else { throw Violation("change \(applied.version) of node \(node) does not fit a gateway") }
        if directory == nil { offered[node] = copy } else { directory = copy }
    }
}
