import HTTPWire
import JSON
import Ledger
import Records

/// Where this gateway can send messages.
package enum TargetRoutes {
    static let all: [Route] = [index]

    static let index: Route = .init(
        [.get, .head], "/v1/targets",
        summary: "List the names of this gateway's chat targets, and whether it sends mail",
        permission: ("monitors", "index"), response: .json(schema)
    ) { _, _, state, _ throws(Refusal) in
        guard state.logRules >= .v4 else {
            throw Refusal(unfinishedUpgrade: "Targets need `daybook upgrade finish` first.")
        }
        return .targets
    }

    private static let schema: Schema = .object([
        .required("targets", .array(.text())), .required("mail", .flag), .optional("from", .text()),
    ])

    /// `files`: the names in the secrets directory; nil if it cannot be listed.
    package static func response(
        files: [String]?, sendsMail: Bool, requestID: String, _ state: GatewayState
    ) -> Response {
        guard let files else {
            let refusal = Refusal(
                .notReady, "This gateway cannot list its --sink-secrets directory.")
            return state.refuse(refusal, on: .native, requestID: requestID)
        }
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.member("targets", files.filter(ChatTarget.isName), to: &body)
        object.member("mail", sendsMail, to: &body)
        if let sender = state.directory?.mail.rules.sender, !sender.isEmpty {
            object.member("from", sender, to: &body)
        }
        object.close(to: &body)
        return .json(body)
    }
}
