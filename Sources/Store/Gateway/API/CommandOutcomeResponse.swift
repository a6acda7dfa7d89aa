import Ledger
package import PeerWire
import Records

/// Turns the leader's reply to a `CommandPlan` into a response, on the surface of its request.
package enum CommandOutcomeResponse {
    package static func response(
        _ outcome: CommandReply.Outcome, to command: CommandPlan, requestID: String,
        _ state: GatewayState
    ) -> Response {
        CaseHoldJSON.problem(outcome, of: command.command.change, requestID: requestID)
            ?? MonitorResponse.response(outcome, to: command, requestID: requestID, state)
            ?? TargetResponse.problem(outcome, to: command, requestID: requestID, state)
            ?? commonResponse(outcome, to: command, requestID: requestID, state)
    }

    private static func commonResponse(
        _ outcome: CommandReply.Outcome, to command: CommandPlan, requestID: String,
        _ state: GatewayState
    ) -> Response {
        let isNative: Bool = command.surface == .native
        func refuse(_ refusal: Refusal) -> Response {
            state.refuse(refusal, on: command.surface, requestID: requestID)
        }
        /// A problem on the native surface, and a refusal on the compatible one.
        func fail(_ status: Int, _ slug: String, _ detail: String, or refusal: Refusal) -> Response
        {
            isNative ? .problem(status, slug, detail, requestID) : refuse(refusal)
        }
        switch outcome {
        case .done(let reply):
            return isNative
                ? nativeSuccess(reply, command, state)
                : CommandResponse.done(reply, command, requestID: requestID, state)
        case .erasures(let results):
            return RecoveryRoutes.response(results, to: command.command)
                ?? BatchErasure.response(results, to: command.command)
                ?? refuse(Refusal(.applicationCrash))
        case .unknownToken:
            return fail(
                404, "not-found", "No such token.",
                or: .judging([ParameterFault("id", .unknownID, "no such token")]))
        case .unknownID where command.command.change == .stopCompaction:
            let detail = "No compaction is under way. An erasure cannot be stopped."
            return .problem(409, "no-compaction", detail, requestID)
        case .unknownID:
            return fail(
                404, "not-found", "No event, or no hold, has this unique_id.",
                or: uniqueIDError(.unknownID, "nothing has this unique_id"))
        case .held:
            return fail(
                409, "held", "It is under a legal hold, which has to be removed first.",
                or: uniqueIDError(.notAllowed, "it is under a legal hold"))
        case .heldForCase(let name):
            let text = String(decoding: name, as: UTF8.self)
            return fail(
                409, "held", CaseHoldJSON.heldDetail(name),
                or: uniqueIDError(.notAllowed, "it is under a legal hold for case \(text)"))
        case .closed:
            return fail(
                409, "erased", "It was erased.", or: uniqueIDError(.notAllowed, "it was erased"))
        case .full:
            let limit: String = CountedLimit.holds.explanation
            return fail(
                409, "too-many-holds", "There are as many as there may be: \(limit).",
                or: uniqueIDError(.notAllowed, "there are too many holds: \(limit)"))
        case .running:
            return fail(
                409, "under-way", "A compaction is not over.",
                or: Refusal(.notReady, "A compaction is under way already."))
        case .refused:
            let message: String =
                switch command.command.change {
                case .erase:
                    "This token or session may not erase the events of that event's application."
                case .revokeToken(command.command.author): "A token cannot revoke itself."
                default: "This token or session may not do this."
                }
            return refuse(Refusal(.permissionDenied, message))
        case .objected(let objection):
            return refuse(Refusal(objection, to: command.command.change, state))
        case .none, .unknown:
            if case .look = command.command.change { return refuse(Refusal(.notReady)) }
            return refuse(Refusal(.notReady, isOutcomeUnknown: outcome == .unknown))
        }
    }

    private static func nativeSuccess(
        _ reply: CommandAnswer, _ command: CommandPlan, _ state: GatewayState
    ) -> Response {
        if case .erased(let count) = reply, case .erasedRecords(let body) = command.reveal {
            return .json(body(count, state.erasedThrough))
        }
        return .json(RetentionJSON.json(reply, secret: nil, erasedThrough: state.erasedThrough))
    }

    private static func uniqueIDError(_ kind: ParameterFault.Kind, _ detail: String) -> Refusal {
        .judging([ParameterFault("unique_id", kind, detail)])
    }
}
