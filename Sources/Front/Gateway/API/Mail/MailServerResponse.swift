import JSON
import Ledger
import Records

/// Responses about the mail server.
package enum MailServerResponse {
    static let schema: Schema = .object([
        .required("configured", .flag), .optional("server", .text()), .optional("from", .text()),
        .optional("user", .text()), .optional("password_readable", .flag),
        .optional("insecure_plain", .flag), .optional("flags_server", .text()),
        .optional("flags_from", .text()), .optional("problem", .text()),
        .optional("last_delivery", LastDeliveryJSON.schema),
    ])

    package static func settings(_ state: GatewayState) -> Response {
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.member("configured", state.directory?.mailServer != nil, to: &body)
        if let server = state.directory?.mailServer {
            object.member("server", server.address, to: &body)
            object.member("from", server.sender, to: &body)
            if let login = server.login {
                object.member("user", login.user, to: &body)
                let isReadable = !server.isUnreadable(with: state.targetSite.key)
                object.member("password_readable", isReadable, to: &body)
            }
            object.member("insecure_plain", server.allowsPlain, to: &body)
        }
        if let name = state.mailSite.flagsServer {
            object.member("flags_server", name, to: &body)
            let sender = state.mailSender
            if !sender.isEmpty { object.member("flags_from", sender, to: &body) }
        }
        if let problem = state.mailProblem { object.member("problem", problem, to: &body) }
        if let last = state.directory?.targets.lastMail {
            LastDeliveryJSON.add(at: last.time, error: last.outcome.error, in: &object, to: &body)
        }
        object.close(to: &body)
        return .json(body)
    }

    /// `error`: nil if the server accepted the mail.
    package static func tested(error: String?) -> Response {
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.member("ok", error == nil, to: &body)
        object.member("text", error ?? "the mail server accepted the test message", to: &body)
        object.close(to: &body)
        return .json(body)
    }
}
