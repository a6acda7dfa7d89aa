import Ledger
import Records

/// How a login's answer shows the session.
package struct LoginResponse: Sendable {
    let redirect: String?
    let view: ViewDetail
    let views: RequestedViews

    /// Shows the new session with its token.
    func response(
        to reply: CommandAnswer, token: String, requestID: String, _ state: GatewayState
    ) throws(Refusal) -> Response {
        guard case .session(let id) = reply else { throw Refusal(.applicationCrash) }
        guard let directory = state.directory, let session = directory.session(id),
            let user = directory.user(session.user),
            let authority = directory.authority(of: id, application: "")
        else { throw Refusal(.invalidToken, "The session was ended meanwhile.") }
        let text: [UInt8] = Array(token.utf8)
        if user.records.isEmpty { throw Authorization.missingRecord(session, text: text, state) }
        let credential = Credential(authority, session: session, text: text)
        return Envelope.response(
            SessionJSON.json(session, text: text, application: "", isFull: view == .full, state),
            message: "Logged in.", views: Views(views, of: credential, state), redirect: redirect,
            requestID: requestID)
    }
}
