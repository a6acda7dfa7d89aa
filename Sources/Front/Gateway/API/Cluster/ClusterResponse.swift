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
            return object { object, body in
                object.member("leader", Int64(node.value), to: &body)
                object.member("term", Int64(clamping: term.value), to: &body)
                object.member("already", wasSo, to: &body)
            }
        case .sealed(let seal, let next):
            return object { object, body in
                object.member("sealed_through", seal.value, to: &body)
                object.member("next_sequence", next.value, to: &body)
                if let rows = state.directory?.targets.rows, !rows.isEmpty {
                    object.member("stored_targets", UInt64(rows.count), to: &body)
                }
                if state.directory?.mailServer?.login != nil {
                    object.member("has_mail_password", true, to: &body)
                }
                if state.directory?.provider != nil {
                    object.member("has_client_secret", true, to: &body)
                }
            }
        case .rules(let rules, let wereSo):
            return object { object, body in
                object.member("rules", UInt64(rules.version.rawValue), to: &body)
                object.member("since", rules.since.value, to: &body)
                object.member("already", wereSo && wasSo, to: &body)
            }
        case .estimate(let estimate): return RetentionJSON.response(estimate, state)
        case .holds(let page): return RetentionJSON.response(page)
        case .caseHolds(let rows): return CaseHoldJSON.response(rows)
        case .coverage(let page): return CaseHoldJSON.response(page, requestID: requestID)
        case .heldEvents(let events): return HeldEventRoutes.response(events)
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
        return switch fetched.outcome {
        case .found:
            Response(status: 200, contentType: "application/octet-stream", body: fetched.bytes)
        case .absent:
            .problem(404, "no-such-piece", "The node has no such piece, or another one.", requestID)
        case .damaged:
            .problem(409, "damaged-piece", "The node cannot read it any more.", requestID)
        }
    }

    private static func object(_ write: (inout JSONObjectWriter, inout [UInt8]) -> Void) -> Response
    {
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        write(&object, &body)
        object.close(to: &body)
        return json(body)
    }

    /// Unlike `Response.json`, it is never compressed.
    private static func json(_ body: [UInt8]) -> Response {
        Response(status: 200, contentType: "application/json; charset=utf-8", body: body)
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
        }
    }
}
