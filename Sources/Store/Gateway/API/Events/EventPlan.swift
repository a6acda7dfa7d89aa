package import Records

/// A posted event on its way to the leader. Its record is in `EventIngest.draft`.
package struct EventPlan: Sendable {
    package let uniqueID: [UInt8]
    package let expected: Revision?
    /// The response unless the event is already recorded.
    var refusalOfNew: Refusal?
    package let views: Views
    var hostMoment: HostMoment?
    /// Whether unpaired surrogates in its text were replaced.
    var hasReplacedText: Bool = false
}
