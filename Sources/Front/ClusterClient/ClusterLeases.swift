package import Bytes
import PeerWire
package import Records

extension ClusterClient {
    /// Sends claims, renewals and releases to the leader, if there is one. Senders repeat them
    /// until the directory or a grant shows the result.
    package mutating func report(_ requests: [LeaseRequest]) {
        guard !requests.isEmpty, let leader else { return }
        reportUnderOlderRules(requests.filter { $0.rules < .v4 }.map(\.change))
        // Under rules 4 every member speaks protocol 6.
        var remaining: ArraySlice<LeaseRequest> = requests.filter { $0.rules >= .v4 }[...]
        while !remaining.isEmpty {
            let part: ArraySlice<LeaseRequest> = remaining.prefix(LeaseChange.limit)
            remaining = remaining.dropFirst(part.count)
            send(.leaseRequests, to: leader) { LeaseFrames.append(part, to: &$0) }
        }
    }

    private mutating func reportUnderOlderRules(_ changes: [LeaseChange]) {
        var uses: [SubscriptionUse] = []
        var reports: [MailReport] = []
        for change in changes {
            switch (change.subject, change.action) {
            case (.mail, .hold): reports.append(.claim(change.holder))
            case (.mail, .release): reports.append(.release(change.holder))
            case (.chat, _), (.monitors, _): break
            case (.subscription(let id), .hold):
                uses.append(
                    SubscriptionUse(
                        subscription: id, reader: change.holder, position: change.position))
            case (.subscription(let id), .release):
                let report = SinkReport(
                    sink: id, reader: change.holder, round: change.generation.round,
                    .released(change.position))
                reports.append(.sink(report))
            }
        }
        report(Array(uses.prefix(SubscriptionUses.limit)))
        report(Array(reports.prefix(MailReport.limit)))
    }

    package mutating func receiveLeaseGrants(
        _ payload: Range<Int>, _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        leaseGrants += try LeaseFrames.grants(payload, bytes)
    }
}
