import JSON
import Ledger
import Records

/// The tokens that a user made. They go on working when the user is deleted, suspended or given less access.
enum MadeTokens {
    static let member: Schema.Member = .optional(
        "active_tokens",
        .array(
            .object([
                .required("id", .id), .required("name", .text()), .required("kind", .text()),
                .required("application", .text()),
            ])))

    /// nil if a token made it, or its maker is not known.
    private static func user(whoMade token: TokenRow) -> UserID? {
        let maker = Array(token.maker.utf8)
        return Writer.user(maker.span, 0..<maker.count)
    }

    /// The tokens that the response to `change` shows, if it deletes or suspends a user, or sets a
    /// user's `access`.
    static func reveal(
        of change: DirectoryCommand.Change, setsAccess: Bool, at time: Timestamp
    ) -> CommandPlan.Reveal? {
        switch change {
        case .directory(.deleteUser(let id)): .tokens(madeBy: id, at: time)
        case .directory(.updateUser(let change))
        where setsAccess || change.records?.isEmpty == true:
            .tokens(madeBy: change.id, at: time)
        default: nil
        }
    }

    /// Adds `active_tokens` to the object with which `output` ends, if the command's author may list
    /// tokens anywhere.
    static func addMember(for command: CommandPlan, _ state: GatewayState, to output: inout [UInt8])
    {
        guard case .tokens(let user, let time) = command.reveal, let directory = state.directory,
            let reader = directory.authority(of: command.command.author, application: "")
        else { return }
        let scope = DirectoryScope(of: reader, "tokens", state)
        switch scope {
        case .cluster: guard reader.permits("tokens", "index") else { return }
        case .applications(let slugs): guard !slugs.isEmpty else { return }
        }
        output.removeLast()
        JSONWriter.appendRaw(",\"active_tokens\":", to: &output)
        var array = JSONArrayWriter(to: &output)
        for row in tokens(of: [user], in: directory)
        where scope.sees(row.application) && directory.standing(of: row.id, at: time) == .usable {
            array.element(to: &output)
            var object = JSONObjectWriter(to: &output)
            object.member("id", row.id.description, to: &output)
            object.member("name", row.name, to: &output)
            object.member("kind", row.kind.slug, to: &output)
            object.member("application", row.application, to: &output)
            object.close(to: &output)
        }
        array.close(to: &output)
        output.append(UInt8(ascii: "}"))
    }

    /// The active ones of linked users who are kept out, have no mapped role, or have not signed in for
    /// 30 days.
    static func ofAbsentUsers(in directory: Directory, at time: Timestamp) -> [TokenRow] {
        let limit = time.advanced(byMicroseconds: -30 * Int(CivilTime.microsecondsPerDay))
        let absent = directory.linkedUsers.filter {
            $0.mappedRoles.isEmpty || directory.keepsOut($0) || $0.link?.signedInAt ?? time <= limit
        }
        guard !absent.isEmpty else { return [] }
        return tokens(of: Set(absent.map(\.id)), in: directory).filter {
            directory.standing(of: $0.id, at: time) == .usable
        }
    }

    /// The token's name, with the address of the user who made it.
    static func name(_ token: TokenRow, in directory: Directory) -> String {
        let maker = user(whoMade: token).flatMap { directory.user($0) }
        return AccessStatus.name(token) + (maker.map { " of \($0.email)" } ?? "")
    }

    /// Those that the users made, then those that these made, and so on. Revoked ones are included.
    private static func tokens(of users: Set<UserID>, in directory: Directory) -> [TokenRow] {
        var found = directory.tokens.filter { user(whoMade: $0).map(users.contains) ?? false }
        guard !found.isEmpty else { return [] }
        let byMaker = Dictionary(grouping: directory.tokens, by: \.maker)
        var place = 0
        while place < found.count {
            found += byMaker[found[place].id.description] ?? []
            place += 1
        }
        return found
    }
}
