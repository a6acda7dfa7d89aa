import Bytes
import PeerWire
import Records

// A node closes the connection over which a malformed frame comes, and with it every request of this
// gateway. So each frame that a request leads to is first read here, by the node's own decoder.

extension RequestPlan {
    /// Refuses the request if a node would not accept one of its frames.
    func validated() throws(Refusal) -> RequestPlan {
        guard isAcceptedByNodes else {
            throw Refusal.judging([
                ParameterFault("parameters", .tooLong, "more than a node accepts for one request")
            ])
        }
        return self
    }

    private var isAcceptedByNodes: Bool {
        switch self {
        case .command(let admitted):
            let request = CommandRequest(id: 0, record: admitted.record, command: admitted.command)
            let payload = Self.payload(request.append)
            return (try? CommandRequest(0..<payload.count, payload.span)) != nil
                && request.isWithinLimits && admitted.then?.isAcceptedByNodes ?? true
        case .cluster(let action, let author):
            let payload = Self.payload(ClusterCommand(id: 0, author: author, action: action).append)
            return (try? ClusterCommand(0..<payload.count, payload.span)) != nil
        case .fetch(let item, _): return Self.isAccepted(item)
        case .read(let read): return Self.isAccepted(read.subject)
        case .readLog(let reader):
            return reader.firstQuestion.map(Self.isAccepted) ?? true
                && reader.firstFetch.map(Self.isAccepted) ?? true
        case .append, .bulk:
            // The limits of an event's parameters are stricter than those of a submit.
            return true
        case .respond, .dryRun, .hash, .askProvider, .awaitUse, .settings, .trySink, .subscription,
            .clusterStatus, .withStatus, .targets, .tryTarget, .findTargetKey,
            .mail, .awaitTrial, .live, .ready, .member, .metrics:
            return true
        }
    }

    private static func isAccepted(_ item: FetchItem) -> Bool {
        let payload = payload(Fetch(id: 0, item: item).append)
        return (try? Fetch(0..<payload.count, payload.span)) != nil
    }

    private static func isAccepted(_ subject: Query.Subject) -> Bool {
        let payload = payload(Query(id: 0, consistency: .linearizable, subject: subject).append)
        return (try? Query(0..<payload.count, payload.span)) != nil
    }

    private static func payload(_ encode: (inout [UInt8]) -> Void) -> [UInt8] {
        var payload: [UInt8] = []
        encode(&payload)
        return payload
    }
}
