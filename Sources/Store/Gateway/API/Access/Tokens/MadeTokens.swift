import JSON
import Ledger
import Records

/// The tokens that a user or a host made. Those that outlast their maker are listed when it goes.
enum MadeTokens {
    static let member: Schema.Member = .optional("active_tokens", listSchema)
    static let endedMember: Schema.Member = .optional("ended_tokens", listSchema)

    private static let listSchema: Schema = .array(
        .named(
            "MadeToken",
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

    /// The command's `active_tokens`; nil unless it shows them, and its author may list tokens
    /// anywhere.
    static func active(after command: CommandPlan, _ state: GatewayState) -> [JSONObject]? {
        guard case .tokens(let user, let time) = command.reveal, let directory = state.directory,
            let scope = scope(of: command.command.author, state)
        else { return nil }
        let rows: [TokenRow] = tokens(of: [user], in: directory).filter {
            scope.sees($0.application) && directory.standing(of: $0.id, at: time) == .usable
        }
        return rows.map(json)
    }

    /// The own tokens of a removed host as `ended_tokens`, and the working ones that they made as
    /// `active_tokens`, as far as `author` may list them.
    static func members(
        ofHostTokens ids: [TokenID], for author: TokenID, at time: Timestamp, _ state: GatewayState
    ) -> JSONObject {
        guard !ids.isEmpty, let directory = state.directory, let scope = scope(of: author, state)
        else { return [:] }
        let own: [TokenRow] = ids.compactMap(directory.token)
        let made: [TokenRow] = withDescendants(own, in: directory).dropFirst(own.count).filter {
            scope.sees($0.application) && directory.standing(of: $0.id, at: time) == .usable
        }
        let ended = own.filter { scope.sees($0.application) }
        return ["ended_tokens": ended.map(json), "active_tokens": made.map(json)]
    }

    /// nil if the author may list tokens nowhere.
    private static func scope(of author: TokenID, _ state: GatewayState) -> DirectoryScope? {
        guard let reader = state.directory?.authority(of: author, application: "") else {
            return nil
        }
        let scope = DirectoryScope(of: reader, "tokens", state)
        switch scope {
        case .cluster: return reader.permits("tokens", "index") ? scope : nil
        case .applications(let slugs): return slugs.isEmpty ? nil : scope
        }
    }

    private static func json(_ row: TokenRow) -> JSONObject {
        [
            "id": row.id.description, "name": row.name, "kind": row.kind.slug,
            "application": row.application,
        ]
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
        let made = directory.tokens.filter { user(whoMade: $0).map(users.contains) ?? false }
        return withDescendants(made, in: directory)
    }

    private static func withDescendants(_ first: [TokenRow], in directory: Directory) -> [TokenRow]
    {
        var found: [TokenRow] = first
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
