import Delivery
import HTTPWire
import Ledger
import PeerWire
import Records

/// Routes of the mail server's settings. No response has the password, and no error quotes it.
enum MailServerRoutes {
    static let all: [Route] = [show, set, delete, test]

    static let show: Route = .init(
        [.get, .head], "/v1/mail", summary: "Show the mail server's settings and its last result",
        permission: permission, response: .json(MailServerResponse.schema)
    ) { request, _, _, _ throws(Refusal) in
        try ProviderRoutes.requireAdministrator(request)
        return .mail(.show)
    }

    static let set: Route = .init(
        [.put], "/v1/mail",
        summary: "Set up the mail server, or change the settings that are given",
        permission: permission, body: .parameters, parameters: MailServerRequest.parameters,
        options: .destructive, response: .json(MailServerResponse.schema), extraStatuses: [409]
    ) { request, bytes, state, _ throws(Refusal) in
        // The permission is not enough: whoever names the server reads the mail of all applications.
        try ProviderRoutes.requireAdministrator(request)
        try request.readBody(bytes)
        let asked = try MailServerRequest(
            &request.parameters, replacing: state.directory?.mailServer)
        let random = request.entropy().secret
        guard let server = asked.settings(key: state.targetSite.key, random: random) else {
            // A new key is safe if the password that is replaced is the only stored secret.
            return .findTargetKey(
                isNew: state.directory?.targets.keyID == nil && state.directory?.provider == nil,
                otherwise: TargetResponse.noKey(request.id, state))
        }
        return .command(
            request.command(
                .directory(.setMailServer(server)), auditedAs: "mail/set", subject: "", bytes,
                then: .mail(.show)))
    }

    static let delete: Route = .init(
        [.delete], "/v1/mail", summary: "Remove the stored mail server", permission: permission,
        options: .destructive, response: .json(MailServerResponse.schema)
    ) { request, bytes, state, _ throws(Refusal) in
        try ProviderRoutes.requireAdministrator(request)
        return .command(
            request.command(
                .directory(.setMailServer(nil)), auditedAs: "mail/delete", subject: "", bytes,
                then: .mail(.show)))
    }

    static let test: Route = .init(
        [.post], "/v1/mail/test",
        summary: "Send a test mail from this gateway, and wait for the mail server's reply",
        permission: permission, body: .parameters,
        parameters: [.required(.email, .email), .optional(.from, MailServerRequest.text)],
        options: .unrecorded, response: .json(TargetResponse.testSchema)
    ) { request, bytes, state, _ throws(Refusal) in
        try ProviderRoutes.requireAdministrator(request)
        try request.readBody(bytes)
        let recipient = request.parameters.text(.email)
        if let recipient, !MailRules.isAddress(recipient) || !MailAddress.isValid(recipient) {
            request.parameters.fault(.email, .unrecognized, "one mail address")
        }
        let sender = MailServerRequest.sender(&request.parameters)
        if sender == nil, state.sendsMail, state.mailSender.isEmpty {
            request.parameters.fault(.from, .missing, "mail needs a sender")
        }
        try request.parameters.validateInDeclaredOrder()
        return .mail(.test(recipient: recipient ?? "", sender: sender ?? ""))
    }

    private static let permission: Route.Permission = ("cluster", "settings")
}

/// A request that needs the gateway's mail settings as they are when it is carried out.
package enum MailPlan: Sendable {
    case show
    /// An empty `sender` stands for the usual one.
    case test(recipient: String, sender: String)
}
