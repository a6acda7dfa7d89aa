package import PeerWire
package import Records

package struct ReplayPlan: Sendable {
    package let access: EventAccess
    package let slice: SliceRequest
    /// It begins with so many matches before the end; nil: with the first.
    package let newest: UInt32?
    package let form: StreamForm
    package let follow: Bool
    package let stale: Bool
    /// As of a read.
    package let after: Sequence?
    /// The sequence in `Last-Event-ID`.
    package var lastEvent: Sequence?
    /// Of an export without a proof.
    package var export: ExportRun?
}
