import JSON
import Ledger
package import PeerWire
package import Records

/// Responses to what the cluster replied to a command or a fetch.
package enum ClusterResponse {
    static let transferSchema: Schema = .object([
        .required("leader", .integer()), .required("term", .integer()), .required("already", .flag),
    ])
    static let sealSchema: Schema = .object([
        .required("sealed_through", .integer()), .required("next_sequence", .integer()),
        .optional("stored_targets", .integer()), .optional("has_client_secret", .flag),
        .optional("has_mail_password", .flag),
    ])
    static let upgradeSchema: Schema = .object([
        .required("rules", .integer()), .required("since", .integer()), .required("already", .flag),
    ])

    /// `wasSo`: no earlier attempt of this command may have begun.
    package static func response(
        _ outcome: ClusterReply.Outcome, wasSo: Bool, author: TokenID? = nil,
        at time: Timestamp = .absent, requestID: String, _ state: GatewayState
    ) -> Response {
        switch outcome {
        case .leads(let node, let term):
            return json([
                "leader": node.value, "term": Int64(clamping: term.value), "already": wasSo,
            ])
        case .sealed(let seal, let next):
            let targets = state.directory?.targets.rows.count ?? 0
            return json([
                "sealed_through": seal.value, "next_sequence": next.value,
                "stored_targets": targets > 0 ? targets : nil,
                "has_mail_password": state.directory?.mailServer?.login != nil ? true : nil,
                "has_client_secret": state.directory?.provider != nil ? true : nil,
            ])
        case .rules(let rules, let wereSo):
            return json([
                "rules": UInt64(rules.version.rawValue), "since": rules.since.value,
                "already": wereSo && wasSo,
            ])
        case .estimate(let estimate): return RetentionJSON.response(estimate, state)
        case .holds(let page): return RetentionJSON.response(page)
        case .caseHolds(let rows): return CaseHoldJSON.response(rows)
        case .coverage(let page): return CaseHoldJSON.response(page, requestID: requestID)
        case .heldEvents(let events): return HeldEventRoutes.response(events)
        case .copy(let grant): return CopyRoutes.response(grant)
        case .retention(let schedule): return RetentionStatusEncoder.response(schedule)
        case .members(let report):
            return json(MemberJSON.report(report, for: author, at: time, state))
        case .refused(.notAllowed, let detail):
            let refusal = Refusal(.permissionDenied, detail)
            return state.refuse(refusal, on: .native, requestID: requestID)
        case .refused(let reason, let detail):
            let status: Int = reason == .unknownMember ? 404 : 409
            return .problem(status, slug(of: reason), detail, requestID)
        case .none: return state.refuse(Refusal(.notReady), on: .native, requestID: requestID)
        case .unknown:
            let detail: String =
                "It may have been begun; no node that serves has said how it ended. Ask again."
            let refusal = Refusal(.notReady, detail, isOutcomeUnknown: true)
            return state.refuse(refusal, on: .native, requestID: requestID)
        }
    }

    /// A piece of a node's files. `fetched` is nil if the node did not reply.
    package static func response(
        _ fetched: Fetched?, to item: FetchItem, requestID: String, _ state: GatewayState
    ) -> Response {
        if case .tree(let item) = item {
            return TreeResponse.response(fetched, to: item, requestID: requestID, state)
        }
        guard let fetched else {
            let refusal = Refusal(.notReady, "The node does not answer.")
            return state.refuse(refusal, on: .native, requestID: requestID)
        }
        if case .entries = item {
            return CopyRoutes.response(entries: fetched, requestID: requestID)
        }
        return switch fetched.outcome {
        case .found:
            Response(status: 200, contentType: "application/octet-stream", body: fetched.bytes)
        case .absent:
            .problem(404, "no-such-piece", "The node has no such piece, or another one.", requestID)
        case .damaged:
            .problem(409, "damaged-piece", "The node cannot read it any more.", requestID)
        }
    }

    /// Unlike `Response.json`, it is never compressed.
    private static func json(_ object: JSONObject) -> Response {
        Response(
            status: 200, contentType: "application/json; charset=utf-8", body: object.jsonBytes)
    }

    private static func slug(of reason: ClusterReply.Reason) -> String {
        switch reason {
        case .notAllowed: "permission-denied"
        case .unknownMember: "unknown-member"
        case .underWay: "under-way"
        case .unreachable: "member-unreachable"
        case .lagging: "member-lags"
        case .abandoned: "transfer-abandoned"
        case .damaged: "damaged"
        case .alreadyMember: "already-member"
        case .lastVoter: "last-voter"
        case .losesQuorum: "would-lose-quorum"
        case .full: "too-many-members"
        case .olderRelease: "older-release"
        case .tooManyCopies: "too-many-copies"
        case .beyondLog: "beyond-the-log"
        }
    }
}
