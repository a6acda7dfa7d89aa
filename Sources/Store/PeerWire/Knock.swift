package import Records

/// The hello of a node that no member has reached yet, and that may therefore be a copy.
///
/// It has no node id and no claim, so it costs the original neither its connection nor its vote. The
/// answer is always a refusal. The two ids stand in the place of the incarnation.
package struct Knock: Equatable, Sendable {
    package let sender: NodeID
    /// The member whose address the sender has connected to.
    package let receiver: NodeID

    package init(from sender: NodeID, to receiver: NodeID) {
        (self.sender, self.receiver) = (sender, receiver)
    }

    /// nil for any other hello.
    package init?(_ hello: Handshake) {
        guard hello.role == .node, hello.node == nil, hello.common != nil,
            let sender = UInt32(exactly: hello.incarnation.high), sender > 0,
            let receiver = UInt32(exactly: hello.incarnation.low), receiver > 0
        else { return nil }
        self.init(from: NodeID(sender), to: NodeID(receiver))
    }

    package func hello(in cluster: Identifier, versions: ClosedRange<UInt16>) -> Handshake {
        Handshake(
            role: .node, clusterID: cluster, node: nil,
            incarnation: Identifier(high: UInt64(sender.value), low: UInt64(receiver.value)),
            versions: versions)
    }

    /// `isKnown`: the receiver has an address for the sender, and connects to it.
    package func answer(isKnown: Bool) -> HandshakeRefusal {
        isKnown
            ? HandshakeRefusal(.callsBack, "it has not reached node \(sender) at its address yet")
            : HandshakeRefusal(.noAddress, "it has no address for node \(sender)")
    }
}
