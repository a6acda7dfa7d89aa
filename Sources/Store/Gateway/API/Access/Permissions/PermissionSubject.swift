import Bytes
import Ledger
import Records

/// The token, user or role that `GET /v1/permissions` is asked about.
struct PermissionSubject {
    enum Kind: String { case token, user, role }

    let kind: Kind
    /// The id; for a role, `application/role`.
    let name: String
    var email: String?
    /// The credential that the subject's requests would have, in the application that is asked
    /// about.
    let credential: Credential
    /// If no application is named: one for each in which the user has a role.
    var perApplication: [Credential]?
    var isRevoked: Bool = false
    /// Whether it is a user without a record, who can become a client without an administrator.
    var mayRegister: Bool = false

    /// The subject that `who` names, or else the caller. Callers may ask about themselves, and about
    /// those whom they may list or read.
    static func find(_ request: Request, _ state: GatewayState) throws(Refusal) -> PermissionSubject
    {
        let reader: Credential = request.credential
        let now: Timestamp = request.time.wall
        let application: String? = request.query.word("application")
        if let application {
            _ = try Authorization.application(application, for: nil, state)
        }
        guard let who = request.query.text("who") else {
            guard let id = reader.authority.user else {
                return try token(reader.id, application, reader, at: now, state)
            }
            return try user(state.directory?.user(id), application, reader, at: now, state)
        }
        let name = String(decoding: who, as: UTF8.self)
        if who.contains(UInt8(ascii: "@")) {
            return try user(state.directory?.user(email: name), application, reader, at: now, state)
        }
        if who.contains(UInt8(ascii: "/")) { return try role(name, reader, state) }
        if let id = UserID(who.span), let row = state.directory?.user(id) {
            return try user(row, application, reader, at: now, state)
        }
        return try token(TokenID(who.span), application, reader, at: now, state)
    }

    private static func token(
        _ id: TokenID?, _ application: String?, _ reader: Credential, at now: Timestamp,
        _ state: GatewayState
    ) throws(Refusal) -> PermissionSubject {
        if id != reader.id { try Authorization.authorize(reader.authority, ("tokens", "index")) }
        guard let id, let directory = state.directory, let row = directory.token(id),
            id == reader.id
                || DirectoryScope(of: reader.authority, "tokens", state).sees(row.application),
            let own = directory.authority(of: id, application: "")
        else { throw unknown }
        try Authorization.require(Credential(own), mayActFor: application ?? row.application)
        let authority: Authority =
            directory.authority(of: id, application: application ?? "") ?? own
        return PermissionSubject(
            kind: .token, name: id.description, credential: Credential(authority),
            isRevoked: directory.standing(of: id, at: now) != .usable)
    }

    private static func user(
        _ row: UserRow?, _ application: String?, _ reader: Credential, at now: Timestamp,
        _ state: GatewayState
    ) throws(Refusal) -> PermissionSubject {
        let isSelf: Bool = row != nil && row?.id == reader.authority.user
        if !isSelf { try Authorization.authorize(reader.authority, ("users", "read")) }
        guard let row, let directory = state.directory,
            isSelf || DirectoryScope.mayRead(row, as: reader.authority, state)
        else { throw unknown }
        let slug: String = application ?? reader.application
        var subject = PermissionSubject(
            kind: .user, name: row.id.description, email: row.email,
            credential: imaginedSession(of: row, in: slug, at: now, directory))
        subject.mayRegister = row.records.isEmpty && !directory.keepsOut(row)
        if slug.isEmpty, !row.standing.contains(.administersCluster) {
            subject.perApplication = directory.applications.map(\.slug)
                .filter { !directory.roles(of: row, in: $0).isEmpty }
                .map { imaginedSession(of: row, in: $0, at: now, directory) }
        }
        return subject
    }

    /// The credential that the user would have after logging in. No request can use it: its id is
    /// nobody's.
    private static func imaginedSession(
        of user: UserRow, in application: String, at now: Timestamp, _ directory: Directory
    ) -> Credential {
        var session = SessionRow(
            id: TokenID(0), user: user.id, application: application, secretDigest: [],
            remembersMe: nil)
        session.createdAt = now
        session.usedAt = now
        let authority: Authority = directory.authority(
            of: user, with: session.id, application: application)
        return Credential(authority, session: session)
    }

    private static func role(
        _ name: String, _ reader: Credential, _ state: GatewayState
    ) throws(Refusal) -> PermissionSubject {
        try Authorization.authorize(reader.authority, ("roles", "index"))
        let parts: [String] = name.split(separator: "/", omittingEmptySubsequences: false)
            .map(String.init)
        guard let directory = state.directory, parts.count == 2,
            let row = directory.role(RoleAssignment(application: parts[0], role: parts[1])),
            DirectoryScope(of: reader.authority, "roles", state).sees(row.application)
        else { throw unknown }
        let authority: Authority = directory.authority(
            of: [row], with: TokenID(0), user: nil, application: row.application)
        return PermissionSubject(kind: .role, name: name, credential: Credential(authority))
    }

    /// Also for a subject that the caller may not see.
    private static let unknown: Refusal = Refusal.judging([
        ParameterFault(
            "who", .unknownID, "a token's or user's id, an e-mail address or application/role")
    ])
}
