package import Bytes
package import PeerWire
package import Records

// Commands about the cluster: sent to whoever leads until one says that it is so, or why not.

extension ClusterClient {
    struct PendingRequest {
        let exchange: ExchangeID
        let command: ClusterCommand
        let deadline: Instant
        var node: NodeID?
        /// Somebody may have begun it: then what holds now may have come of it.
        var mayBeBegun = false
    }

    package mutating func request(
        _ action: ClusterCommand.Action, author: TokenID, origin: RecordOrigin? = nil,
        exchange: ExchangeID, now: Instant
    ) {
        requests.append(
            PendingRequest(
                exchange: exchange,
                command: ClusterCommand(
                    id: takeID(), author: author, action: action, origin: origin),
                deadline: now.advanced(byNanoseconds: deadlineNanoseconds)))
    }

    /// The answer to a command about the cluster.
    package mutating func clusterAnswer(
        _ payload: Range<Int>, _ bytes: Span<UInt8>, from node: NodeID
    ) throws(ByteDefect) {
        let reply = try ClusterReply(payload, bytes)
        guard let place = requests.firstIndex(where: { $0.command.id == reply.id }) else { return }
        switch reply.outcome {
        case .none, .unknown:
            guard requests[place].node == node else { return }
            if reply.outcome == .unknown { requests[place].mayBeBegun = true }
            requests[place].node = nil
            update(node) { $0.isRefusing = true }
        case .refused where requests[place].node != node:
            // Whom it was sent to since may do it.
            return
        case .leads, .estimate, .holds, .retention, .sealed, .members, .rules, .refused,
            .caseHolds, .coverage, .heldEvents, .copy:
            var outcome = reply.outcome
            if case .members(var report) = outcome {
                report.members = checkingDisks(of: report.members)
                outcome = .members(report)
            }
            let request = requests.remove(at: place)
            deliveries.append(
                .cluster(request.exchange, outcome, wasSo: !request.mayBeBegun))
        }
    }

    /// What was sent to `node` and not answered is sent again, to whoever leads then.
    mutating func recallRequests(from node: NodeID) {
        for place in requests.indices where requests[place].node == node {
            requests[place].node = nil
            requests[place].mayBeBegun = true
        }
    }

    mutating func sendRequests(to leader: NodeID) {
        refuseUnknown(to: leader)
        for place in requests.indices where requests[place].node == nil {
            requests[place].node = leader
            let command = requests[place].command
            send(.clusterCommand, to: leader) { command.append(to: &$0) }
        }
    }

    /// A leader of an older release would close the connection over a command that it does not know.
    private mutating func refuseUnknown(to leader: NodeID) {
        let version = nodes.first { $0.id == leader }?.version
        let isUnknown = { (request: PendingRequest) in
            request.node == nil && request.command.action.spoken > version ?? .newest
        }
        for request in requests where isUnknown(request) {
            let detail = "Node \(leader) leads and runs an older release: upgrade it."
            deliveries.append(
                .cluster(
                    request.exchange, .refused(.olderRelease, detail: detail), wasSo: false))
        }
        requests.removeAll(where: isUnknown)
    }

    mutating func giveUpRequests(now: Instant) {
        for request in requests where request.deadline <= now {
            let isUnknown: Bool =
                !request.command.action.isReadOnly && (request.mayBeBegun || request.node != nil)
            deliveries.append(
                .cluster(request.exchange, isUnknown ? .unknown : .none, wasSo: false))
        }
        requests.removeAll { $0.deadline <= now }
    }
}
