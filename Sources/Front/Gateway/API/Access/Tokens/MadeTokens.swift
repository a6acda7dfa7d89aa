import JSON
import Ledger
import Records

/// The tokens that a user or a host made. Those that outlast their maker are listed when it goes.
enum MadeTokens {
    static let member: Schema.Member = .optional("active_tokens", listSchema)
    static let endedMember: Schema.Member = .optional("ended_tokens", listSchema)

    private static let listSchema: Schema = .array(
        .object([
            .required("id", .id), .required("name", .text()), .required("kind", .text()),
            .required("application", .text()),
        ]))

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
            let scope = scope(of: command.command.author, state)
        else { return }
        output.removeLast()
        JSONWriter.appendRaw(",\"active_tokens\":", to: &output)
        let rows: [TokenRow] = tokens(of: [user], in: directory).filter {
            scope.sees($0.application) && directory.standing(of: $0.id, at: time) == .usable
        }
        append(rows, to: &output)
        output.append(UInt8(ascii: "}"))
    }

    /// Adds the own tokens of a removed host as `ended_tokens`, and the working ones that they made as
    /// `active_tokens`, as far as `author` may list them.
    static func addMembers(
        ofHostTokens ids: [TokenID], for author: TokenID, at time: Timestamp, _ state: GatewayState,
        _ object: inout JSONObjectWriter, to output: inout [UInt8]
    ) {
        guard !ids.isEmpty, let directory = state.directory, let scope = scope(of: author, state)
        else { return }
        let own: [TokenRow] = ids.compactMap(directory.token)
        let made: [TokenRow] = withDescendants(own, in: directory).dropFirst(own.count).filter {
            scope.sees($0.application) && directory.standing(of: $0.id, at: time) == .usable
        }
        object.name("ended_tokens", to: &output)
        append(own.filter { scope.sees($0.application) }, to: &output)
        object.name("active_tokens", to: &output)
        append(made, to: &output)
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

    private static func append(_ rows: [TokenRow], to output: inout [UInt8]) {
        var array = JSONArrayWriter(to: &output)
        for row in rows {
            array.element(to: &output)
            var object = JSONObjectWriter(to: &output)
            object.member("id", row.id.description, to: &output)
            object.member("name", row.name, to: &output)
            object.member("kind", row.kind.slug, to: &output)
            object.member("application", row.application, to: &output)
            object.close(to: &output)
        }
        array.close(to: &output)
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
