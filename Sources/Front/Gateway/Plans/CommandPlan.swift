import JSON
import Ledger
package import Records

/// A command for the leader, and what its answer shows.
package struct CommandPlan: Sendable {
    /// What the answer shows besides what the cluster says.
    package enum Reveal: Sendable {
        case nothing
        /// A new token's text, which is shown once.
        case token(String)
        case login(LoginResponse, token: String)
        case role(RoleAssignment, WidenedAccess)
        case application(String, WidenedAccess)
        case notification(UInt64)
        case rules
        /// Makes the body from the number of erased records, and the index of the newest erasure.
        case erasedRecords(@Sendable (UInt64, LogIndex) -> [UInt8])
        /// A monitor, with its due times after this time.
        case monitor(String, at: Timestamp, warning: String? = nil)
        /// The tokens that a user made, as far as they work at this time.
        case tokens(madeBy: UserID, at: Timestamp)
    }

    package let command: DirectoryCommand
    /// Empty if the request is too long for a record, which `RequestPlan.validated` refuses.
    package var record: [UInt8]
    package var reveal = Reveal.nothing
    package let surface: Route.Surface
    /// What is answered once the command is on record; nil: its own outcome.
    package var then: RequestPlan?
    package var views = Views()
    /// Whether it may owe mail that its answer waits for.
    package var owesMail = false
    /// Mail that it owed could not be handed over yet.
    package var isMailLate = false
    /// The response's `access_changes`, as JSON.
    var accessChanges: [UInt8]?

    /// The same with the password of its user.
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
    /// A command for the leader in the credential's name, with the administrative event that records
    /// it. `details` is a JSON object without secrets. `then` replaces the command's own response.
    mutating func command(
        _ change: DirectoryCommand.Change, auditedAs action: String, subject: String,
        details: [UInt8] = AuditRecord.noDetails, _ bytes: Span<UInt8>,
        reveal: CommandPlan.Reveal = .nothing, views: Views = Views(), then next: RequestPlan? = nil
    ) -> CommandPlan {
        CommandPlan(
            command: DirectoryCommand(
                request: commandID(bytes), author: credential.id, change: change),
            record: AuditRecord.encode(action, subject, details, by: credential), reveal: reveal,
            surface: route.surface, then: next, views: views)
    }
}
