import Bytes
import Ledger
import Records

/// Whom a question about permissions is about, as if a request came from there.
struct PermissionSubject {
    enum Kind: String { case token, user, role }

    let kind: Kind
    /// The id; of a role `application/role`.
    let name: String
    var email: String?
    /// As it acts for the application that is asked about.
    let credential: Credential
    /// Where none is: as it acts for each in which the user has a role.
    var others: [Credential]?
    /// It was revoked.
    var isOver = false
}

extension GatewayCore {
    /// Whom the query names by `who`; the reader where it names nobody. Everybody may ask about
    /// themselves, and else about those whom the indexes show them.
    func subject(
        _ query: NativeQuery, _ reader: Credential
    ) throws(Refusal) -> PermissionSubject {
        let application = query.text("application").map { String(decoding: $0, as: UTF8.self) }
        if let application, directory?.application(application) == nil {
            throw unknownApplication(.unrecognized, "an application's slug")
        }
        guard let who = query.text("who") else {
            guard let id = reader.authority.user else {
                return try subject(reader.id, application, reader)
            }
            return try subject(directory?.user(id), application, reader)
        }
        let name = String(decoding: who, as: UTF8.self)
        if who.contains(UInt8(ascii: "@")) {
            return try subject(directory?.user(email: name), application, reader)
        }
        if who.contains(UInt8(ascii: "/")) { return try subject(role: name, reader) }
        if let id = UserID(who.span), let user = directory?.user(id) {
            return try subject(user, application, reader)
        }
        return try subject(TokenID(who.span), application, reader)
    }

    private func subject(
        _ id: TokenID?, _ application: String?, _ reader: Credential
    ) throws(Refusal) -> PermissionSubject {
        if id != reader.id { try authorize(reader.authority, ("tokens", "index")) }
        guard let id, let directory, let row = directory.token(id),
            id == reader.id || scope(reader.authority, "tokens").sees(row.application),
            let own = directory.authority(of: id, application: "")
        else { throw Self.unknownSubject }
        try judge(Credential(own), actingFor: application ?? row.application)
        let authority = directory.authority(of: id, application: application ?? "") ?? own
        return PermissionSubject(
            kind: .token, name: id.description, credential: Credential(authority),
            isOver: row.revokedAt != nil)
    }

    private func subject(
        _ user: UserRow?, _ application: String?, _ reader: Credential
    ) throws(Refusal) -> PermissionSubject {
        let isSelf = user != nil && user?.id == reader.authority.user
        if !isSelf { try authorize(reader.authority, ("users", "read")) }
        guard let user, let directory, isSelf || sees(user, reader.authority) else {
            throw Self.unknownSubject
        }
        let slug = application ?? reader.application
        var subject = PermissionSubject(
            kind: .user, name: user.id.description, email: user.email,
            credential: credential(of: user, in: slug, directory))
        if slug.isEmpty, !user.standing.contains(.administersCluster) {
            subject.others = directory.applications.map(\.slug)
                .filter { !directory.roles(of: user, in: $0).isEmpty }
                .map { credential(of: user, in: $0, directory) }
        }
        return subject
    }

    /// A session of the user. No request comes with it: the id is nobody's.
    private func credential(
        of user: UserRow, in application: String, _ directory: Directory
    ) -> Credential {
        var session = SessionRow(
            id: TokenID(0), user: user.id, application: application, secretDigest: [],
            remembersMe: nil)
        session.createdAt = moment.wall
        session.usedAt = moment.wall
        let authority = directory.authority(of: user, with: session.id, application: application)
        return Credential(authority, session: session)
    }

    private func subject(
        role name: String, _ reader: Credential
    ) throws(Refusal) -> PermissionSubject {
        try authorize(reader.authority, ("roles", "index"))
        let parts = name.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        guard let directory, parts.count == 2,
            let role = directory.role(RoleAssignment(application: parts[0], role: parts[1])),
            scope(reader.authority, "roles").sees(role.application)
        else { throw Self.unknownSubject }
        let authority = directory.authority(
            of: [role], with: TokenID(0), user: nil, application: role.application)
        return PermissionSubject(kind: .role, name: name, credential: Credential(authority))
    }

    private static let unknownSubject = Refusal.judging([
        ParameterFault(
            "who", .unknownID, "a token's or user's id, an e-mail address or application/role")
    ])
}
