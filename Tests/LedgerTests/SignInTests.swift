import Bytes
import Crypto
import Records
import Testing

@testable import Ledger

/// A directory that is changed as a leader would: each command is encoded, judged and applied.
struct SignInBench {
    static let issuer: String = "https://id.example"
    static let viewer: RoleAssignment = .init(application: "planox2", role: "liaison")
    static let owner: RoleAssignment = .init(application: "planoauth", role: "administrator")

    var directory: Directory = .init()
    var rules: LogRules = .v5
    var hour: Int64 = 1
    var author: TokenID = DirectoryTests.administrator
    private var lastID: UInt64 = 1_000

    var now: Timestamp { DirectoryTests.time(hour) }

    init() {
        directory.beginWithOwners()
        directory.insert(TestLog.administrator)
    }

    static func provider(_ change: (inout IdentityProvider) -> Void = { _ in }) -> IdentityProvider
    {
        var provider = IdentityProvider(
            issuer: issuer, clientID: "daybook",
            secret: IdentityProvider.encrypt(
                "secret", issuer: issuer, key: .random(), random: DirectoryTests.digest))
        provider.mapping = [
            RoleMapping(value: "staff", role: viewer), RoleMapping(value: "it", role: owner),
        ]
        change(&provider)
        return provider
    }

    static func password(_ number: UInt8) -> PasswordHash {
        PasswordHash(
            cost: .current, salt: Array(repeating: number, count: 16), digest: DirectoryTests.digest
        )
    }

    mutating func newID() -> UInt64 {
        lastID += 1
        return lastID
    }

    @discardableResult mutating func run(_ change: DirectoryChange) -> DirectoryObjection? {
        run(command: .directory(change))
    }

    mutating func run(command change: DirectoryCommand.Change) -> DirectoryObjection? {
        var bytes: [UInt8] = []
        change.append(to: &bytes)
        var cursor = ByteCursor(0..<bytes.count)
        let read = try? DirectoryCommand.Change(&cursor, bytes.span)
        #expect(read == change && cursor.remaining == 0)
        do { try directory.judge(change, author: author, application: "planox2", at: now) } catch {
            return error
        }
        let ends = rules >= .v6 && directory.leavesLostAccess(change, at: now)
        let fits = directory.apply(change, at: now, endingLostAccess: ends)
        #expect(fits, "\(change)")
        return nil
    }

    @discardableResult
    mutating func update(_ id: UserID, _ edit: (inout UserChange) -> Void) -> DirectoryObjection? {
        var change = UserChange(id: id)
        edit(&change)
        return run(.updateUser(change))
    }

    /// An employee with a password.
    mutating func addUser(_ email: String, _ standing: UserRow.Standing = []) -> UserID {
        var row = UserRow(id: UserID(newID()), email: email)
        (row.password, row.records, row.standing) = (Self.password(1), .employee, standing)
        run(.createUser(row))
        return row.id
    }

    mutating func logIn(_ user: UserID) -> TokenID? {
        let row = DirectoryTests.session(newID(), of: user.value)
        return run(.createSession(row)) == nil ? row.id : nil
    }

    mutating func plan(
        _ subject: String, _ email: String, _ groups: [String], knowsPassword: Bool = false
    ) throws(DirectoryObjection) -> SignIn {
        let identity = ProviderIdentity(issuer: Self.issuer, subject: subject)
        let session = SessionRow(
            id: TokenID(newID()), user: UserID(newID()), application: "",
            secretDigest: DirectoryTests.digest, remembersMe: true)
        var signIn = try directory.signIn(
            ProviderPerson(identity: identity, email: email), values: groups, session: session,
            proven: knowsPassword ? directory.user(email: email)?.password : nil, at: now)
        // Entries of rules 5 have no values.
        if rules < .v6 { signIn.values = nil }
        return signIn
    }

    mutating func signIn(
        _ subject: String, _ email: String, _ groups: [String], knowsPassword: Bool = false
    ) throws(DirectoryObjection) -> SignIn {
        let planned = try plan(subject, email, groups, knowsPassword: knowsPassword)
        if let objection = run(.signIn(planned)) { throw objection }
        return planned
    }

    func standing(_ session: TokenID) -> Directory.Standing {
        directory.standing(of: session, at: now)
    }
}

@Suite struct SignInTests {
    private var bench: SignInBench = .init()

    init() { bench.run(.setProvider(SignInBench.provider())) }

    @Test mutating func `a session ends on time, whatever its user prefers`() throws {
        let session = try bench.signIn("ada", "ada@example.com", ["staff"]).session
        bench.update(session.user) { $0.remembersMe = true }
        let end = DirectoryTests.time(13)
        #expect(
            bench.directory.standing(of: session.id, at: end.advanced(byMicroseconds: -1))
                == .usable)
        #expect(bench.directory.standing(of: session.id, at: end) == .expired)
        bench.hour = 13
        bench.run(.setProvider(SignInBench.provider { $0.sessionHours = 168 }))
        #expect(bench.standing(session.id) == .expired)
        let long = try bench.signIn("ada", "ada@example.com", ["staff"]).session
        let row = try #require(bench.directory.session(long.id))
        #expect(bench.directory.expiry(of: row) == DirectoryTests.time(13 + 72))
    }

    @Test mutating func `under rules 5 the last administrator with a password cannot be linked`()
        throws
    {
        let ada = bench.addUser("ada@example.com", .administersCluster)
        let bob = bench.addUser("bob@example.com", .administersCluster)
        let session = bench.logIn(ada)
        bench.author = try #require(session)
        let revoked = bench.run(command: .revokeToken(DirectoryTests.administrator))
        #expect(revoked == nil)
        let linked = try bench.signIn("bob", "bob@example.com", ["it"], knowsPassword: true)
        #expect(linked.session.user == bob)
        var copy = bench
        #expect(throws: DirectoryObjection.lastAdministrator) {
            try copy.signIn("ada", "ada@example.com", ["it"], knowsPassword: true)
        }
        let demoted = bench.update(ada) { $0.administersCluster = false }
        #expect(demoted == .lastAdministrator)
    }

    @Test mutating func `the leader refuses what a gateway decided by an older state`() throws {
        let ada = bench.addUser("ada@example.com")
        let linking = try bench.plan("ada", "ada@example.com", ["staff"], knowsPassword: true)
        bench.update(ada) { $0.password = SignInBench.password(2) }
        var objections = [bench.run(.signIn(linking))]
        let twin = try bench.plan("bob", "bob@example.com", ["staff"])
        let bob = try bench.signIn("bob", "bob@example.com", ["staff"]).session.user
        objections.append(bench.run(.signIn(twin)))
        let beforeMapping = try bench.plan("bob", "bob@example.com", ["it"])
        bench.run(.setProvider(SignInBench.provider()))
        objections.append(bench.run(.signIn(beforeMapping)))
        let beforeSuspension = try bench.plan("bob", "bob@example.com", ["it"])
        bench.update(bob) { $0.records = [] }
        objections.append(bench.run(.signIn(beforeSuspension)))
        #expect(objections == [.emailRegistered] + Array(repeating: .providerChanged, count: 3))
    }

    @Test mutating func `a linked user sets neither a password nor the provider`() throws {
        let session = try bench.signIn("ada", "ada@example.com", ["it", "staff"]).session
        let deletions = [
            bench.run(.deleteRole(SignInBench.viewer)),
            bench.run(.deleteApplication(slug: "planoauth")),
        ]
        #expect(deletions == [.inUse, .inUse])
        bench.author = session.id
        let objections = [
            bench.update(session.user) { $0.password = SignInBench.password(1) },
            bench.run(.setProvider(nil)),
        ]
        #expect(objections == [.noPassword, .permission])
    }

    @Test mutating func `subjects and values are compared as bytes`() throws {
        let (composed, decomposed) = ("\u{E9}", "e\u{301}")
        let provider = SignInBench.provider {
            $0.mapping = [RoleMapping(value: composed, role: SignInBench.viewer)]
        }
        #expect(provider.roles(for: [decomposed]).isEmpty)
        let first = try bench.signIn(composed, "a@example.com", ["staff"])
        let second = try bench.signIn(decomposed, "b@example.com", ["staff"])
        #expect(first.session.user != second.session.user)
    }

    @Test mutating func `redaction leaves neither identity nor secret`() throws {
        let signIn = try bench.signIn("subject-of-ada", "ada@example.com", ["staff"])
        for change in [DirectoryChange.signIn(signIn), .setProvider(bench.directory.provider)] {
            let command = DirectoryCommand(
                request: Identifier(high: 1, low: 1), author: bench.author,
                change: .directory(change))
            let subject = try #require(command.describedUser)
            #expect(bench.directory.subjects.contains(subject))
            #expect(command.redacted.describedUser == nil)
            var bytes: [UInt8] = []
            command.redacted.append(to: &bytes)
            #expect(!String(decoding: bytes, as: UTF8.self).contains("ada"))
        }
    }

    @Test(arguments: 0..<8 as Range<UInt64>)
    mutating func `altered commands are read or refused without a trap`(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        bench.rules = seed % 2 == 0 ? .v5 : .v6
        let signIn = try bench.plan("ada", "ada@example.com", ["staff", "it"])
        var provider = bench.directory.provider
        if bench.rules == .v6 { provider?.carriesLinksSince = bench.now }
        var move = UserChange(id: signIn.session.user)
        move.identity = signIn.person.identity
        for change in [DirectoryChange.signIn(signIn), .setProvider(provider), .updateUser(move)] {
            for _ in 0..<300 {
                var bytes: [UInt8] = []
                DirectoryCommand.Change.directory(change).append(to: &bytes)
                let place = 1 + random.below(bytes.count - 1)
                bytes[place] = UInt8(truncatingIfNeeded: random.next())
                var cursor = ByteCursor(0..<bytes.count)
                guard let read = try? DirectoryCommand.Change(&cursor, bytes.span) else { continue }
                var copy = bench
                _ = copy.run(command: read)
            }
        }
    }
}
