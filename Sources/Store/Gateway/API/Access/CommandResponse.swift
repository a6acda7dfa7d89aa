import JSON
package import Ledger
import Records

/// The response to a command of a compatible route that the leader has carried out.
package enum CommandResponse {
    /// The `data` of a command that has no object to show.
    static let changedSchema: Schema = .named(
        "Changed", .object([.required("changed", .constant(true))]))

    /// A reply that does not match the command is an internal error, and none of it is shown.
    package static func done(
        _ reply: CommandAnswer, _ command: CommandPlan, requestID: String, _ state: GatewayState
    ) -> Response {
        do throws(Refusal) {
            if case .login(let login, let token) = command.reveal {
                return try login.response(to: reply, token: token, requestID: requestID, state)
            }
            guard reply.fits(command.command.change) else { throw Refusal(.applicationCrash) }
            let status: Status = command.isMailLate ? .mandrillEmailFailed : .actionSuccessful
            var data = changedObject(reply, command, state)
            data += [
                "active_tokens": MadeTokens.active(after: command, state),
                "access_changes": command.accessChanges,
            ]
            return Envelope.response(
                data, status: status, message: status.message, views: command.views,
                requestID: requestID)
        } catch {
            return state.refuse(error, on: .compatible, requestID: requestID)
        }
    }

    /// The object that the command changed, or the bare reply if it has been deleted since.
    private static func changedObject(
        _ reply: CommandAnswer, _ command: CommandPlan, _ state: GatewayState
    ) -> JSONObject {
        let reveal = command.reveal
        var secret: String?
        if case .token(let text) = reveal { secret = text }
        if case .user(let id) = reply, let user = state.directory?.user(id),
            shows(user, after: command.command, state)
        {
            return UserJSON.json(user, state)
        } else if case .role(let name, let access) = reveal, let role = state.directory?.role(name)
        {
            return RoleJSON.json(role, access)
        } else if case .application(let slug, let access) = reveal,
            let application = state.directory?.application(slug)
        {
            return ApplicationJSON.json(application, access)
        } else if case .notification(let id) = reveal,
            let notification = ShownNotifications.find(id, state)
        {
            return NotificationJSON.json(notification)
        } else if case .rules = reveal, let rules = state.directory?.mail.rules {
            return MailJSON.json(rules)
        } else if case .created(let id) = reply, case .createToken(let row) = command.command.change
        {
            return TokenJSON.created(
                id, kind: row.kind, text: secret, expiresAt: state.directory?.token(id)?.expiresAt)
        } else {
            return RetentionJSON.json(reply, secret: secret)
        }
    }

    /// An update shows a user only to that user, and to those who may read the user.
    private static func shows(
        _ user: UserRow, after command: DirectoryCommand, _ state: GatewayState
    ) -> Bool {
        guard case .directory(.updateUser(let change)) = command.change else { return true }
        // A new password of one's own has ended the session.
        guard let reader = state.directory?.authority(of: command.author, application: "") else {
            return change.password != nil
        }
        return reader.user == user.id || DirectoryScope.mayRead(user, as: reader, state)
    }
}

extension CommandAnswer {
    /// Whether this can be the reply to such a change.
    func fits(_ change: DirectoryCommand.Change) -> Bool {
        switch (self, change) {
        case (.created, .createToken), (.revoked, .revokeToken), (.compacting, .compact),
            (.held, .addHold), (.released, .removeHold), (.erased, .erase),
            (.user, .directory(.createUser)), (.user, .directory(.updateUser)),
            (.user, .directory(.registerClient)), (.session, .directory(.createSession)),
            (.session, .directory(.signIn)):
            true
        case (.changed, .look), (.changed, .setRetention), (.erased, .eraseRecords): true
        case (.changed, .directory(let change)):
            switch change {
            case .createUser, .updateUser, .registerClient, .createSession, .useSessions,
                .useSubscriptions, .leases, .setClock, .setClockErrors:
                false
            default: true
            }
        default: false
        }
    }
}
