import JSON
import Ledger
import PeerWire
import Records

/// Responses to requests about one target.
package enum TargetResponse {
    static let storedSchema: Schema = .object([
        .required("name", .text()), .required("kind", .text()),
    ])
    static let testSchema: Schema = .object([
        .required("ok", .flag), .optional("status", .integer()), .required("text", .text()),
    ])

    private static let keyAdvice: String =
        "Copy the file genesis.target-key from a gateway that has it, and name it with --target-key. If it is lost, "

    /// The command that changes the cluster over to this gateway's key.
    private static func changeOfKey(_ state: GatewayState) -> String {
        if state.directory?.targets.keyID != nil { return "`daybook target update NAME --new-key`" }
        return state.directory?.provider == nil
            ? "`daybook mail set --new-password`" : "`daybook sso set --new-secret`"
    }

    static func stored(_ row: TargetRow) -> Response {
        .json(["name": row.name, "kind": row.kind.slug])
    }

    /// `status`: the receiver's, if it responded. `error`: nil if it took the message.
    package static func tested(status: Int?, error: String?) -> Response {
        let text = error ?? "the receiver accepted the test message"
        return .json(["ok": error == nil, "status": status, "text": text])
    }

    static func notFound(_ requestID: String) -> Response {
        .problem(404, "no-such-target", "No target has this name.", requestID)
    }

    static func notStored(_ name: String, _ requestID: String, _ state: GatewayState) -> Response {
        state.targetSite.hasFile(name) ? isFile(requestID) : notFound(requestID)
    }

    static func isFile(_ requestID: String) -> Response {
        let detail =
            "A file in this gateway's --sink-secrets has this name. Change or remove the file, or choose another name."
        return .problem(409, "target-is-file", detail, requestID)
    }

    static func inUse(_ name: String, _ requestID: String, _ state: GatewayState) -> Response {
        let uses = TargetList.uses(state)[name]?.map(\.label) ?? ["a monitor, rule or sink"]
        let listed = uses.prefix(10).joined(separator: ", ") + (uses.count > 10 ? " and more" : "")
        return .problem(
            409, "target-in-use", "It is used by \(listed). Remove it there first.", requestID)
    }

    static func hasResolves(_ count: Int, _ requestID: String) -> Response {
        let detail =
            "It is used by waiting resolves (\(count)), without which incidents stay open at PagerDuty. "
            + "Try again once they are delivered, or a day after no monitor uses it."
        return .problem(409, "target-in-use", detail, requestID)
    }

    static func isHeartbeat(_ requestID: String) -> Response {
        let detail =
            "It is used by the heartbeat, and a test would pass for one. `daybook target list` shows "
            + "its last delivery."
        return .problem(409, "target-in-use", detail, requestID)
    }

    static func noKey(_ requestID: String, _ state: GatewayState) -> Response {
        let command = "`daybook target create-key --genesis \(state.targetSite.genesis)`"
        let advice =
            state.directory?.secretKeyID == nil
            ? "Run \(command) on its host."
            : keyAdvice + "run \(command) on its host, then \(changeOfKey(state))."
        return .problem(
            409, "no-target-key", "This gateway has no target key that it can read. \(advice)",
            requestID)
    }

    /// The response to the leader's objection; nil for other commands, and for outcomes that all share.
    static func problem(
        _ outcome: CommandReply.Outcome, to command: CommandPlan, requestID: String,
        _ state: GatewayState
    ) -> Response? {
        if case .objected(.otherKey) = outcome {
            let detail =
                "This gateway's target key is not that of the stored secrets. \(keyAdvice)"
                + "give a stored secret again with \(changeOfKey(state))."
            return .problem(409, "other-target-key", detail, requestID)
        }
        guard case .directory(.target(let change)) = command.command.change else { return nil }
        switch outcome {
        case .objected(.unknownTarget): return notStored(change.name, requestID, state)
        case .objected(.inUse): return inUse(change.name, requestID, state)
        case .objected(.exists):
            let detail = "A target has this name already. Update it, or choose another."
            return .problem(409, "target-exists", detail, requestID)
        case .objected(.full):
            let detail = "The limit is \(TargetBook.limit) stored targets. Delete unused ones."
            return .problem(409, "too-many-targets", detail, requestID)
        default: return nil
        }
    }
}
