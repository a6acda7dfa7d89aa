import PeerWire
import Records

/// The hosts of the cluster that this one was restored from, as long as they keep connecting.
struct OldHostWatch {
    /// The time for which a host counts after its last attempt. It is longer than a finding takes to be
    /// sent, so one attempt is enough for a message.
    private static let memoryNanoseconds: UInt64 = 90_000_000_000

    private var seen: [(host: HostCondition.OldHost, at: Instant)] = []

    mutating func note(_ host: HostCondition.OldHost, now: Instant) {
        if let index = seen.firstIndex(where: { $0.host == host }) {
            seen[index].at = now
        } else if seen.count < HostCondition.limit {
            seen.append((host, now))
        }
    }

    mutating func hosts(now: Instant) -> [HostCondition.OldHost] {
        seen.removeAll { now.nanoseconds(since: $0.at) > Self.memoryNanoseconds }
        return seen.map(\.host)
    }
}
