import Diagnosis
import HTTPWire
import PeerWire
import Records

/// The cluster's retention setting. Whoever may start a compaction may schedule one.
enum RetentionSettingRoutes {
    static let all: [Route] = [show, set, clear]

    static let show: Route = .init(
        [.get, .head], "/v1/retention", summary: "Show the retention schedule in force",
        permission: ("compactions", "index"), response: .json(.of(RetentionSettingView.self))
    ) { request, _, _, _ in
        .cluster(.retention, author: request.credential.id)
    }

    static let set: Route = .init(
        [.post], "/v1/retention",
        summary: "Preview a retention setting, or with `confirm` store it",
        permission: ("compactions", "create"), body: .parameters,
        parameters: RetentionSettingRequest.parameters, options: .destructive,
        response: .json(.either([CommandResponse.changedSchema, RetentionJSON.estimateSchema]))
    ) { request, bytes, state, _ throws(Refusal) in
        try request.readBody(bytes)
        let asked = try RetentionSettingRequest(
            &request.parameters, bytes, state)
        guard asked.isConfirmed else {
            return ListedReaders.preview(asked.setting.order, from: asked.from, request, state)
        }
        return .command(
            request.command(
                .setRetention(asked.setting), auditedAs: "retention/set", subject: "",
                details: asked.details, bytes))
    }

    static let clear: Route = .init(
        [.delete], "/v1/retention",
        summary: "Remove the retention setting, so that the leader's flags apply",
        permission: ("compactions", "create"), options: .destructive,
        response: .json(CommandResponse.changedSchema)
    ) { request, bytes, state, _ throws(Refusal) in
        .command(
            request.command(.setRetention(nil), auditedAs: "retention/clear", subject: "", bytes))
    }
}
