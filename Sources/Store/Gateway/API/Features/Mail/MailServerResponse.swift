import JSON
import Ledger
import Records

/// Responses about the mail server.
package enum MailServerResponse {
    static let schema: Schema = .named(
        "MailServer",
        .object([
            .required("configured", .flag), .optional("server", .text()),
            .optional("from", .text()),
            .optional("user", .text()), .optional("password_readable", .flag),
            .optional("insecure_plain", .flag), .optional("flags_server", .text()),
            .optional("flags_from", .text()), .optional("problem", .text()),
            .optional("last_delivery", LastDeliveryJSON.schema),
        ]))

    package static func settings(_ state: GatewayState) -> Response {
        var object: JSONObject = ["configured": state.directory?.mailServer != nil]
        if let server = state.directory?.mailServer {
            object += ["server": server.address, "from": server.sender]
            if let login = server.login {
                let isReadable = !server.isUnreadable(with: state.targetSite.key)
                object += ["user": login.user, "password_readable": isReadable]
            }
            object.add("insecure_plain", server.allowsPlain)
        }
        if let name = state.mailSite.flagsServer {
            let sender = state.mailSender
            object += ["flags_server": name, "flags_from": sender.isEmpty ? nil : sender]
        }
        let last = state.directory?.targets.lastMail
        object += [
            "problem": state.mailProblem,
            "last_delivery": last.map {
                LastDeliveryJSON.json(at: $0.time, error: $0.outcome.error)
            },
        ]
        return .json(object)
    }

    /// `error`: nil if the server accepted the mail.
    package static func tested(error: String?) -> Response {
        .json(["ok": error == nil, "text": error ?? "the mail server accepted the test message"])
    }
}
