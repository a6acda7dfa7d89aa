package import JSON
import Ledger
package import Records

/// A command for the leader, and how to build the response to it.
package struct CommandPlan: Sendable {
    /// Data that the response includes besides the cluster's result.
    package enum Reveal: Sendable {
        case nothing
        /// A new token's text, which is shown once.
        case token(String)
        case login(LoginResponse, token: String)
        case role(RoleAssignment, WidenedAccess)
        case application(String, WidenedAccess)
        case notification(UInt64)
        case rules
        /// A closure that builds the response body from the number of erased records and the log
        /// index of the newest erasure.
        case erasedRecords(@Sendable (UInt64, LogIndex) -> JSONObject)
        /// The named monitor, with the times after `at` when its job is due.
        case monitor(String, at: Timestamp, warning: String? = nil)
        /// The tokens that the user created and that are still valid at the time `at`.
        case tokens(madeBy: UserID, at: Timestamp)
    }

    package let command: DirectoryCommand
    /// The encoded administrative event. Empty if the request is too long for a record, which
    /// `RequestPlan.validated` refuses.
    package var record: [UInt8]
    package var reveal = Reveal.nothing
    package let surface: Route.Surface
    /// The plan to run once the command is committed; nil to respond with the command's outcome.
    package var then: RequestPlan?
    package var views = Views()
    /// Whether the command may queue mail that the response must wait for.
    package var owesMail = false
    /// Whether the command's mail could not be sent yet.
    package var isMailLate = false
    /// The response's `access_changes`.
    var accessChanges: JSONObject?

    /// A copy of this plan that also sets the user's password hash.
    func with(_ hash: PasswordHash) -> CommandPlan {
        let change: DirectoryChange
        switch command.change {
        case .directory(.createUser(var row)):
            row.password = hash
            change = .createUser(row)
        case .directory(.updateUser(var patch)):
            patch.password = hash
            change = .updateUser(patch)
        default: preconditionFailure("\(command.change) has no password")
        }
        return CommandPlan(
            command: DirectoryCommand(
                request: command.request, author: command.author, change: .directory(change)),
            record: record, reveal: reveal, surface: surface, views: views,
            accessChanges: accessChanges)
    }
}

extension Request {
    /// Builds a command for the leader on behalf of the request's credential, with the event that
    /// audits it. `details` is a JSON object without secrets. `next`, if given, runs after the
    /// commit in place of the default response.
    mutating func command(
        _ change: DirectoryCommand.Change, auditedAs action: String, subject: String,
        details: any JSONValue = JSONObject([:]), _ bytes: Span<UInt8>,
        reveal: CommandPlan.Reveal = .nothing, views: Views = Views(), then next: RequestPlan? = nil
    ) -> CommandPlan {
        CommandPlan(
            command: DirectoryCommand(
                request: commandID(bytes), author: credential.id, change: change),
            record: AuditRecord.encode(action, subject, details, by: credential), reveal: reveal,
            surface: route.surface, then: next, views: views)
    }
}
