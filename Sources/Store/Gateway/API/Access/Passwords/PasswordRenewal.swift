import Ledger
import Records

/// A user's change of their own password. It needs the current one, so that whoever finds a session
/// cannot take over the user.
package struct PasswordRenewal: Sendable {
    let user: UserID
    /// The new one.
    let password: [UInt8]
    let salt: [UInt8]
    let command: CommandPlan
    let attempt: LoginAttempt

    /// The user whose password the credential may change.
    static func user(of credential: Credential, _ state: GatewayState) throws(Refusal) -> UserRow {
        guard let session = credential.session, let user = state.directory?.user(session.user)
        else {
            throw Refusal(.permissionDenied, "Only a session changes its user's password.")
        }
        if user.needsProvider { throw Refusal(signIn: .noPassword) }
        return user
    }

    /// Validates the parameters, counts the attempt, and has the current password hashed.
    static func plan(
        _ request: inout Request, _ bytes: Span<UInt8>, _ state: GatewayState,
        _ limits: inout RateLimits
    ) throws(Refusal) -> RequestPlan {
        let user: UserRow = try Self.user(of: request.credential, state)
        let current: String = request.parameters.text(.password) ?? ""
        let password: String = UserParameters.newPassword(.newPassword, &request.parameters) ?? ""
        request.parameters.readViews()
        try request.parameters.validate()
        // The request is planned again after the wait, and must count as one attempt.
        if WaitingSessionUses.isDue(request.credential, at: request.time, state) {
            return .awaitUse(request.credential.id)
        }
        let attempt: LoginAttempt = try LoginAttempt.count(
            user.email, user: user.id, application: request.credential.application, of: request,
            &limits)
        var command: CommandPlan = DirectoryPlan.command(
            .directory(.updateUser(UserChange(id: user.id))), subject: user.id.description,
            &request, bytes, state)
        // The views would show a session that has ended.
        command.views = Views()
        let renewal = PasswordRenewal(
            user: user.id, password: Array(password.utf8), salt: request.entropy().salt,
            command: command, attempt: attempt)
        return .hash(.verifying(current, against: user.password, for: .renewal(renewal), state))
    }

    /// The work of hashing the new password, if one of `hashes` is the user's current one.
    func verify(
        _ hashes: [PasswordHash], at now: Instant, _ state: GatewayState, _ limits: inout RateLimits
    ) throws(Refusal) -> PasswordWork {
        guard let stored = state.directory?.user(user)?.password,
            hashes.contains(where: stored.matches)
        else {
            throw Refusal.judging([
                ParameterFault("password", .unrecognized, "the present password")
            ])
        }
        limits.loginSucceeded(attempt, at: now)
        return .setting(password, salt: salt, in: command)
    }
}
