import PeerWire
package import Records

extension ClusterClient {
    private static let raisePauseNanoseconds: UInt64 = 2_000_000_000

    /// Asks a leader of the previous release to raise the log to `LogRules.minimum`, its own newest
    /// rules. That leader demands an administrator's token as `author`, and does not record it.
    ///
    /// The command is never sent again to another leader: one of this release would finish the
    /// upgrade. The response is ignored, because the next status shows the rules.
    package mutating func requestRaise(of leader: NodeID, author: TokenID, now: Instant) {
        guard now >= nextRaiseRequest,
            nodes.contains(where: { $0.id == leader && $0.runsPreviousRelease })
        else { return }
        nextRaiseRequest = now.advanced(byNanoseconds: Self.raisePauseNanoseconds)
        let command = ClusterCommand(
            id: takeID(), author: author, action: .raiseRules(record: FiledRecord.automaticUpgrade))
        send(.clusterCommand, to: leader) { command.append(to: &$0) }
    }
}

extension ClusterClient.Node {
    package var runsPreviousRelease: Bool {
        versions?.upperBound == LogRules.minimum.spoken.rawValue
    }
}
