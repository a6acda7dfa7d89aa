import PeerWire
import Records

/// All recent runs of a job, from which its durations and its schedule are learned.
struct JobHistory: Sendable {
    /// Runs on one host. Beyond it the oldest go.
    static let runLimit: Int = 65_536

    private let tellsHostsApart: Bool
    /// By `TrackedRun.host`, or all under 0. In ascending order of starts and then of sequences.
    private(set) var hosts: [UInt64: [CountedRun]] = [:]
    private(set) var count: Int = 0

    init(tellsHostsApart: Bool) { self.tellsHostsApart = tellsHostsApart }

    var heldBytes: Int { 96 * hosts.count + count * MemoryLayout<CountedRun>.stride }

    /// `runs` are in ascending order.
    mutating func load(_ runs: [CountedRun], host: UInt64) {
        change(host) { known in
            known = known.isEmpty ? runs : Self.merged(known, runs)
            if known.count > Self.runLimit { known = Array(known.suffix(Self.runLimit)) }
        }
    }

    private static func merged(_ left: [CountedRun], _ right: [CountedRun]) -> [CountedRun] {
        var all: [CountedRun] = []
        all.reserveCapacity(left.count + right.count)
        var offset: Int = 0
        for run in right {
            while offset < left.count, left[offset].precedes(run) {
                all.append(left[offset])
                offset += 1
            }
            all.append(run)
        }
        return all + left[offset...]
    }

    mutating func insert(_ run: TrackedRun) {
        change(run.host) { runs in
            runs.insert(
                run.counted, at: runs.firstIndex(whereRising: { !$0.precedes(run.counted) }))
            if runs.count > Self.runLimit { runs.removeFirst(Self.runLimit / 16) }
        }
    }

    mutating func remove(_ run: TrackedRun) {
        change(run.host) { runs in
            let offset: Int = runs.firstIndex(whereRising: { !$0.precedes(run.counted) })
            if offset < runs.count, runs[offset].sequence == run.sequence {
                runs.remove(at: offset)
            }
        }
    }

    /// Drops what loading it now would not read.
    mutating func trim(now: Timestamp) {
        for host in Array(hosts.keys) {
            change(host) { runs in
                let excess: Int = HistoryWindow(now: now).excess(of: runs)
                if excess > 0 { runs.removeFirst(excess) }
            }
        }
    }

    private mutating func change(_ host: UInt64, _ body: (inout [CountedRun]) -> Void) {
        let key: UInt64 = tellsHostsApart ? host : 0
        var runs: [CountedRun] = hosts.removeValue(forKey: key) ?? []
        count -= runs.count
        body(&runs)
        count += runs.count
        if !runs.isEmpty { hosts[key] = runs }
    }
}
