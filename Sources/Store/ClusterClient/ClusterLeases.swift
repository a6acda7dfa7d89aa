package import Bytes
import PeerWire
package import Records

extension ClusterClient {
    /// Sends claims, renewals and releases to the leader, if there is one. Senders repeat them
    /// until the directory or a grant shows the result.
    package mutating func report(_ requests: [LeaseRequest]) {
        guard !requests.isEmpty, let leader else { return }
        var remaining: ArraySlice<LeaseRequest> = requests[...]
        while !remaining.isEmpty {
            let part: ArraySlice<LeaseRequest> = remaining.prefix(LeaseChange.limit)
            remaining = remaining.dropFirst(part.count)
            send(.leaseRequests, to: leader) { LeaseFrames.append(part, to: &$0) }
        }
    }

    package mutating func receiveLeaseGrants(
        _ payload: Range<Int>, _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        leaseGrants += try LeaseFrames.grants(payload, bytes)
    }
}
