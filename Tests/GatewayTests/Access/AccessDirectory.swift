import Crypto
import Records

@testable import Gateway
@testable import Ledger

/// Whom the table of Tests/access.txt asks: a kind of credential, by the name that it has there.
struct AccessCredential: Sendable {
    let name: String
    let words: String
    /// nil: none is sent.
    var bearer: String?
    /// Asks a gateway that has heard no leader for too long.
    var meetsSilence = false
}

/// A cluster's directory with all of them, and with those whom they act upon.
enum AccessDirectory {
    static let password = "the present one"

    /// Users that others act upon.
    static let somebody = UserID(50)
    static let clerk = UserID(51)
    static let chief = UserID(52)
    /// Tokens and sessions that others act upon.
    static let imports = TokenID(60)
    static let orders = TokenID(61)
    static let backup = TokenID(62)
    static let session = TokenID(63)
    static let chiefSession = TokenID(64)

    static let credentials: [AccessCredential] =
        [
            AccessCredential(name: "none", words: "no token at all"),
            AccessCredential(
                name: "wrong", words: "a token with another secret",
                bearer: TokenText(kind: .application, id: TokenID(4), secret: secret(99)).text),
        ] + tokens.map(\.credential) + people.map(\.credential) + [
            AccessCredential(
                name: "expired", words: "a session of the employee, unused for too long",
                bearer: TokenText(kind: .session, id: TokenID(199), secret: secret(199)).text),
            AccessCredential(
                name: "silence", words: "as root, at a gateway that has heard no leader for 11 s",
                bearer: tokens[0].credential.bearer, meetsSilence: true),
        ]

    // MARK: Tokens

    struct Token: Sendable {
        let credential: AccessCredential
        let row: TokenRow
    }

    static let tokens = [
        token(1, "root", "an administrator's token with *", .administrator, "", ["*"]),
        token(
            2, "operator",
            "an administrator's token with cluster/backup, members/index and tokens/*",
            .administrator, "", ["cluster/backup", "members/index", "tokens/*"]),
        token(
            3, "exporter", "an administrator's token with audit_events_fmp/* and events/*",
            .administrator, "", ["audit_events_fmp/*", "events/*"]),
        token(4, "app", "a token of planox2 as it is made by default", .application, "planox2"),
        token(
            5, "app-all", "the same with reach all", .application, "planox2", reach: .all),
        token(6, "app-star", "a token of planox2 with *", .application, "planox2", ["*"]),
        token(7, "other-app", "a token of planoorder by default", .application, "planoorder"),
        token(8, "revoked", "a revoked token of planox2", .application, "planox2", isOver: true),
    ]

    private static func token(
        _ id: UInt64, _ name: String, _ words: String, _ kind: TokenKind, _ application: String,
        _ permissions: [String]? = nil, reach: Reach? = nil, isOver: Bool = false
    ) -> Token {
        let first = Directory.rolesWithReach(of: application).first {
            $0.slug == Directory.tokenRole
        }
        var row = TokenRow(
            id: TokenID(id), kind: kind, application: application, name: name,
            permissions: permissions ?? first?.permissions ?? [],
            secretDigest: SHA256().hash(secret(id)), createdAt: TestGateway.start,
            revokedAt: isOver ? TestGateway.start : nil)
        row.reach = reach ?? (kind == .administrator ? .all : .own)
        let text = TokenText(kind: kind, id: row.id, secret: secret(id)).text
        return Token(
            credential: AccessCredential(name: name, words: words, bearer: text), row: row)
    }

    // MARK: People

    struct Person: Sendable {
        let credential: AccessCredential
        let user: UserRow
        let session: SessionRow
    }

    static let people = [
        person(10, "client", "a user with the record client", .client),
        person(11, "employee", "a user with the record employee", .employee),
        person(12, "liaison", "a user with the record liaison", .liaison),
        person(
            13, "app-admin", "a client with the role planox2/administrator", .client,
            role: "planox2/administrator"),
        person(
            14, "other-admin", "a client with the role planoorder/administrator, logged in there",
            .client, role: "planoorder/administrator", in: "planoorder"),
        person(
            15, "cluster-admin", "a client who administers the cluster", .client,
            standing: .administersCluster),
        person(
            16, "support",
            "a client with a role of planox2: users/index, users/read, users/update, tokens/index, "
                + "tokens/revoke, sessions/delete; reach own",
            .client, role: "planox2/support"),
        person(
            17, "auditor",
            "a client with a role of planox2: audit_events_fmp/*, events/replay, administration/replay; "
                + "reach all",
            .client, role: "planox2/auditor"),
        person(
            18, "newcomer", "a user who never had a record", [], standing: .mayRegister),
        person(19, "kept-out", "a user who was made without a record on purpose", []),
        person(
            20, "suspended",
            "an administrator of planox2 whose records somebody took", [],
            role: "planox2/administrator"),
    ]

    private static func person(
        _ id: UInt64, _ name: String, _ words: String, _ records: PersonRecords,
        role: String? = nil, in application: String = "planox2",
        standing: UserRow.Standing = []
    ) -> Person {
        var user = user(id, "\(name)@example.com", records, role: role)
        user.standing = standing
        let session = session(TokenID(100 + id), of: user.id, in: application)
        let text = TokenText(kind: .session, id: session.id, secret: secret(100 + id)).text
        return Person(
            credential: AccessCredential(
                name: name, words: words + "; a session", bearer: text),
            user: user, session: session)
    }

    private static func user(
        _ id: UInt64, _ email: String, _ records: PersonRecords, role: String? = nil
    ) -> UserRow {
        var user = UserRow(id: UserID(id), email: email)
        user.records = records
        let salt = [UInt8](repeating: UInt8(id), count: PasswordHash.saltByteCount)
        user.password = PasswordHash(
            cost: .current, salt: salt, digest: digest(Array(password.utf8), salt))
        if let parts = role?.split(separator: "/") {
            user.roles = [RoleAssignment(application: String(parts[0]), role: String(parts[1]))]
        }
        return user
    }

    private static func session(
        _ id: TokenID, of user: UserID, in application: String = "planox2"
    ) -> SessionRow {
        SessionRow(
            id: id, user: user, application: application,
            secretDigest: SHA256().hash(secret(id.value)), remembersMe: nil)
    }

    private static func secret(_ byte: UInt64) -> [UInt8] {
        [UInt8](repeating: UInt8(byte), count: TokenText.secretByteCount)
    }

    /// In place of the slow hash of a password.
    static func digest(_ password: [UInt8], _ salt: [UInt8]) -> [UInt8] {
        SHA256().hash(salt + password)
    }

    // MARK: The whole

    private static let others = [
        token(60, "imports", "", .application, "planox2"),
        token(61, "orders", "", .application, "planoorder"),
        token(62, "backup", "", .administrator, "", ["cluster/backup"]),
    ]

    /// The credential that records the fixture's events: the named token, or else a session.
    static func writer(_ name: String) -> AccessCredential {
        if let token = others.first(where: { $0.row.name == name }) { return token.credential }
        let id = Self.session
        return AccessCredential(
            name: name, words: "",
            bearer: TokenText(kind: .session, id: id, secret: secret(id.value)).text)
    }

    static func directory() -> Directory {
        var directory = Directory()
        directory.beginWithOwners()
        for token in tokens + others { directory.insert(token.row) }
        var chief = user(52, "chief@example.com", .client)
        chief.standing = .administersCluster
        let users =
            people.map(\.user) + [
                user(50, "somebody@example.com", .client),
                user(51, "clerk@example.com", [], role: "planoorder/clerk"), chief,
            ]
        let sessions =
            people.map(\.session) + [
                session(Self.session, of: somebody), session(chiefSession, of: Self.chief),
            ]
        let changes: [DirectoryChange] =
            [
                .createRole(
                    RoleRow(
                        application: "planox2", slug: "support", name: "Support",
                        permissions: [
                            "users/index", "users/read", "users/update", "tokens/index",
                            "tokens/revoke", "sessions/delete",
                        ], reach: .own)),
                .createRole(
                    RoleRow(
                        application: "planox2", slug: "auditor", name: "Auditor",
                        permissions: [
                            "audit_events_fmp/*", "events/replay", "administration/replay",
                        ], reach: .all)),
                .createRole(
                    RoleRow(
                        application: "planoorder", slug: "clerk", name: "Clerk",
                        permissions: ["audit_events_fmp/create"], reach: .own)),
                .createRole(
                    RoleRow(
                        application: "planox2", slug: "unused", name: "Unused",
                        permissions: ["audit_events_fmp/read"], reach: .own)),
                .createApplication(slug: "empty", name: "Empty"),
                .createSubscription(
                    SubscriptionRow(
                        name: "siem", application: "planox2", reach: .all,
                        filters: [], term: "", maker: "0000000000000001", position: .zero)),
                .createSubscription(
                    SubscriptionRow(
                        name: "splunk", application: Sink.application, reach: .all,
                        filters: [], term: "", maker: "0000000000000001", position: .zero,
                        sink: Sink(.splunk, address: "https://example.com"))),
                .monitor(.create(MonitorAccessCases.monitor("everything", of: nil))),
                .monitor(.create(MonitorAccessCases.monitor("planox2", of: "planox2"))),
                .mail(.owe([MailOrder(recipient: "a@b.c", subject: .welcome(somebody))])),
                .mail(.reports([.failed(1, attempt: 1, reason: "no")])),
            ] + users.map(DirectoryChange.createUser)
            + sessions.map { DirectoryChange.createSession($0) }
        for change in changes { make(change, TestGateway.start, in: &directory) }
        make(
            .createSession(session(TokenID(199), of: UserID(11))),
            TestGateway.start.advanced(byMicroseconds: -SessionRules.idleTime), in: &directory)
        return directory
    }

    private static func make(
        _ change: DirectoryChange, _ time: Timestamp, in directory: inout Directory
    ) {
        let fits = directory.apply(.directory(change), at: time)
        precondition(fits, "\(change)")
    }
}
