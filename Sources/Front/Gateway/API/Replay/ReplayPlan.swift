package import PeerWire
package import Records

package struct ReplayPlan: Sendable {
    package let access: EventAccess
    package let slice: SliceRequest
    /// It begins with so many matches before the end; nil: with the first.
    package let newest: UInt32?
    package var form: StreamForm
    package let follow: Bool
    package let stale: Bool
    /// As of a read.
    package let after: Sequence?
    /// The sequence in `Last-Event-ID`.
    package var lastEvent: Sequence?
    /// Of an export without a proof.
    package var export: ExportRun?
    /// See `SubscriptionRow.copyBeganAt`.
    package var copyBeganAt: Timestamp?
}

extension ReplayPlan: RewindableReader {
    mutating func rewind(to end: Sequence) {
        export?.rewind(to: end)
        form.pastEnd = end
    }
}

extension ReplayPlan: LogReader {
    package var firstQuestion: Query.Subject? { .slice(slice) }

    package var auditedRead: AuditedRead? {
        // The creation of a subscription is on record.
        if case .subscription = access.use { return nil }
        return AuditedRead(
            uniqueID: slice.filter.uniqueID ?? [],
            details: form.isErasureListing ? ErasureListing.details : nil)
    }

    /// The replay's clocks start when it does, which may be after its record is in the log.
    package func step(
        _ input: ReadInput, _ context: ReaderContext, _ state: GatewayState,
        into actions: inout [ExchangeAction]
    ) {
        actions.append(
            .carryOut(.readLog(Replay(self, cluster: state.clusterName, now: context.time.now))))
    }
}
