package import PeerWire
package import Records

package struct ReplayPlan: Sendable {
    package let access: EventAccess
    package let slice: SliceRequest
    /// The replay starts this many matches before the end; nil to start at the first match.
    package let newest: UInt32?
    package var form: StreamForm
    package let follow: Bool
    package let stale: Bool
    /// The replay must see all events through this sequence.
    package let after: Sequence?
    /// The sequence in `Last-Event-ID`.
    package var lastEvent: Sequence?
    /// The export's progress; nil unless this replay is an export without Merkle proofs.
    package var export: ExportRun?
    /// When the subscriber began its copy of the events; see `SubscriptionRow.copyBeganAt`.
    package var copyBeganAt: Timestamp?
    /// The subscription's lease when a page was asked for.
    var lease: LeaseRecord?
    /// Whether `lease`, and so the start of the page, may come from a directory that lags.
    var checksLease: Bool = false
}

extension ReplayPlan: RewindableReader {
    mutating func rewind(to end: Sequence) {
        export?.rewind(to: end)
        form.pastEnd = end
    }
}

extension ReplayPlan: GatewayReader {
    package var firstQuestion: Query.Subject? { .slice(slice) }

    package var auditedRead: AuditedRead? {
        // A subscription is audited when it is created, not at each read.
        if case .subscription = access.use { return nil }
        return AuditedRead(
            uniqueID: slice.filter.uniqueID ?? [],
            details: form.isErasureListing ? ErasureListing.details : nil)
    }

    /// Starts the `Replay`. It is created this late so that its timeouts exclude the time spent
    /// writing the read's audit record.
    package func step(
        _ input: ReadInput, _ context: ReaderContext, _ state: GatewayState,
        into actions: inout [ExchangeAction]
    ) {
        actions.append(
            .carryOut(.readLog(Replay(self, cluster: state.clusterName, now: context.time.now))))
    }
}
