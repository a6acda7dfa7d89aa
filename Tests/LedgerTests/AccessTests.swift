import Bytes
import Records
import Testing

@testable import Ledger

/// Permission tests on a directory that was raised from rules without owners.
@Suite struct AccessTests {
    static let root = TokenID(1)

    static func role(_ application: String, _ slug: String) -> RoleAssignment {
        RoleAssignment(application: application, role: slug)
    }

    /// A directory with `changes` from before owners, after the raise.
    private static func raised(_ changes: [DirectoryChange]) -> Directory {
        DirectoryTests.founded(changes + [.knowOwners])
    }

    /// Carries out a change, which must fit.
    private static func make(_ change: DirectoryCommand.Change, in directory: inout Directory) {
        let fits = directory.apply(change, at: DirectoryTests.time(1))
        precondition(fits, "\(change)")
    }

    private static func objection(
        _ directory: Directory, _ change: DirectoryCommand.Change, by author: TokenID = root,
        for application: String = "planox2"
    ) -> DirectoryObjection? {
        do throws(DirectoryObjection) {
            try directory.judge(
                change, author: author, application: application, at: DirectoryTests.time(1))
            return nil
        } catch {
            return error
        }
    }

    private static func person(
        _ id: UInt64, _ records: PersonRecords, _ roles: [RoleAssignment] = []
    ) -> [DirectoryChange] {
        [
            .createUser(
                DirectoryTests.user(id, "\(id)@example.com") {
                    $0.records = records
                    $0.roles = roles
                }),
            .createSession(DirectoryTests.session(id + 100, of: id)),
        ]
    }

    private static func registration(of id: UInt64) -> DirectoryCommand.Change {
        var change = UserChange(id: UserID(id))
        change.firstName = "Ada"
        change.records = .client
        return .directory(.registerClient(change))
    }

    // MARK: Registering

    @Test func `a suspended administrator does not let herself in again`() throws {
        var new = Self.raised(
            Self.person(11, .employee, [Self.role("planox2", "administrator")]))
        var suspension = UserChange(id: UserID(11))
        suspension.records = []
        #expect(Self.objection(new, .directory(.updateUser(suspension))) == nil)
        Self.make(.directory(.updateUser(suspension)), in: &new)
        let session = TokenID(111)
        #expect(Self.objection(new, Self.registration(of: 11), by: session) == .keptOut)
        #expect(new.authority(of: session, application: "")?.permissions == [])
        #expect(new.administrators.isEmpty)
    }

    @Test func `registering gives the record of a client and nothing else`() throws {
        var new = Self.raised([])
        var row = DirectoryTests.user(12, "12@example.com")
        row.standing = .mayRegister
        for change in [
            DirectoryChange.createUser(row), .createSession(DirectoryTests.session(112, of: 12)),
        ] {
            Self.make(.directory(change), in: &new)
        }
        #expect(Self.objection(new, Self.registration(of: 12), by: TokenID(112)) == nil)
        var more = UserChange(id: UserID(12))
        more.records = [.client, .employee]
        #expect(
            Self.objection(new, .directory(.registerClient(more)), by: TokenID(112)) == .permission)
        more.records = .client
        more.roles = [Self.role("planox2", "administrator")]
        #expect(
            Self.objection(new, .directory(.registerClient(more)), by: TokenID(112)) == .permission)
        Self.make(Self.registration(of: 12), in: &new)
        #expect(new.user(UserID(12))?.standing == [])
    }

    @Test func `of earlier users without a record those with roles stay out`() {
        let new = Self.raised(
            Self.person(13, []) + Self.person(14, [], [Self.role("planox2", "employee")]))
        #expect(Self.objection(new, Self.registration(of: 13), by: TokenID(113)) == nil)
        #expect(Self.objection(new, Self.registration(of: 14), by: TokenID(114)) == .keptOut)
    }

    @Test func `nobody gets by way of a new user what they do not hold`() throws {
        let maker = RoleRow(
            application: "planox2", slug: "maker", name: "", permissions: ["users/create"])
        let new = Self.raised(
            [.createRole(maker)] + Self.person(15, .liaison, [Self.role("planox2", "maker")]))
        // A user who registers as a client may record events, which the maker may not.
        var row = DirectoryTests.user(16, "16@example.com")
        let author = TokenID(115)
        row.standing = .mayRegister
        #expect(Self.objection(new, .directory(.createUser(row)), by: author) == .beyondAuthor)
        row.standing = []
        #expect(Self.objection(new, .directory(.createUser(row)), by: author) == nil)
        row.standing = .administersCluster
        #expect(Self.objection(new, .directory(.createUser(row)), by: author) == .beyondAuthor)
    }

    // MARK: Administrators of an application, and of the cluster

    /// Somebody who became the administrator of planox2 after the rules were raised.
    private static func withAdministrator() -> Directory {
        var new = raised(person(18, .client) + person(19, .employee))
        for change in person(17, .employee, [role("planox2", "administrator")]) {
            make(.directory(change), in: &new)
        }
        return new
    }

    @Test
    func `an application's administrator has nothing of the cluster or of other applications`() {
        let new = Self.withAdministrator()
        let author = TokenID(117)
        var password = UserChange(id: UserID(18))
        password.password = PasswordHash(
            cost: .current, salt: [UInt8](repeating: 1, count: PasswordHash.saltByteCount),
            digest: [UInt8](repeating: 2, count: PasswordHash.digestByteCount))
        var records = UserChange(id: UserID(18))
        records.records = [.client, .employee]
        let other = RoleRow(
            application: "planoorder", slug: "reader", name: "", permissions: ["events/replay"])
        let cluster = RoleRow(
            application: "planox2", slug: "warden", name: "", permissions: ["holds/create"])
        for (change, expected) in [
            (.directory(.updateUser(password)), DirectoryObjection.permission),
            (.directory(.updateUser(records)), .permission),
            (.directory(.deleteUser(UserID(18))), .permission),
            (.directory(.deleteSession(TokenID(118))), .permission),
            (.directory(.deployRoute("events/replay", false)), .permission),
            (.directory(.createApplication(slug: "more", name: "", roles: [])), .permission),
            (.addHold(NamedID(uniqueID: [1]), reason: "x"), .permission),
            (.compact(CompactionOrder(policy: .latest, sealsFirst: false)), .permission),
            (.directory(.createRole(other)), .permission),
            (.directory(.createRole(cluster)), .beyondAuthor),
            (.directory(.renameApplication(slug: "planoorder", name: "x")), .permission),
            (.createToken(Self.token(.administrator, "", ["*"])), .beyondAuthor),
            (.createToken(Self.token(.application, "planoorder", ["*"])), .permission),
        ] as [(DirectoryCommand.Change, DirectoryObjection)] {
            #expect(Self.objection(new, change, by: author) == expected, "\(change)")
        }
    }

    @Test func `an application's administrator has its roles, tokens and its people's roles`() {
        let new = Self.withAdministrator()
        let author = TokenID(117)
        let reader = RoleRow(
            application: "planox2", slug: "reader", name: "", permissions: ["*"], reach: .all)
        var colleague = UserChange(id: UserID(19))
        colleague.roles = [Self.role("planox2", "administrator")]
        for change in [
            .directory(.createRole(reader)), .directory(.updateUser(colleague)),
            .directory(.renameApplication(slug: "planox2", name: "x")),
            .createToken(Self.token(.application, "planox2", ["*"])),
        ] as [DirectoryCommand.Change] {
            #expect(Self.objection(new, change, by: author) == nil, "\(change)")
        }
        colleague.roles = [Self.role("planoorder", "administrator")]
        #expect(
            Self.objection(new, .directory(.updateUser(colleague)), by: author) == .beyondAuthor)
    }

    private static func token(
        _ kind: TokenKind, _ application: String, _ permissions: [String], reach: Reach = .all
    ) -> TokenRow {
        var row = TokenRow(
            id: TokenID(500), kind: kind, application: application, name: "",
            permissions: permissions, secretDigest: DirectoryTests.digest, createdAt: .absent)
        row.reach = reach
        return row
    }

    @Test func `who held everything administers the cluster, and the last one stays`() throws {
        var new = Self.raised(
            Self.person(20, .employee, [Self.role("planoorder", "administrator")])
                + Self.person(21, .client))
        #expect(new.administrators == [UserID(20)])
        let session = try #require(new.authority(of: TokenID(120), application: "planox2"))
        #expect(session.administersCluster)
        #expect(session.reach("events", "replay") == .all)
        // The founder's token is there still, so that the user is not the last.
        var change = UserChange(id: UserID(20))
        change.administersCluster = false
        #expect(Self.objection(new, .directory(.updateUser(change))) == nil)
        #expect(Self.objection(new, .revokeToken(Self.root), by: TokenID(120)) == nil)
        Self.make(.revokeToken(Self.root), in: &new)
        let author = TokenID(120)
        #expect(
            Self.objection(new, .directory(.updateUser(change)), by: author) == .lastAdministrator)
        var raised = UserChange(id: UserID(21))
        raised.administersCluster = true
        #expect(Self.objection(new, .directory(.updateUser(raised)), by: author) == nil)
        Self.make(.directory(.updateUser(raised)), in: &new)
        #expect(Self.objection(new, .directory(.updateUser(change)), by: author) == nil)
    }

    // MARK: Reach

    @Test func `reach is kept where it was, own where it is new, and given by those who have it`() {
        let upgraded = Self.raised(Self.person(22, .employee))
        #expect(
            upgraded.authority(of: TokenID(122), application: "")?.reach("events", "replay") == .all
        )
        var new = Directory()
        new.beginWithOwners()
        new.insert(TestLog.administrator)
        for change in Self.person(22, .employee)
            + Self.person(23, .employee, [Self.role("planox2", "administrator")])
        {
            Self.make(.directory(change), in: &new)
        }
        let employee = new.authority(of: TokenID(122), application: "")
        #expect(employee?.reach("events", "replay") == .own)
        #expect(employee?.reach("audit_events_fmp", "revise") == .own)
        #expect(employee?.reach("administration", "replay") == nil)
        let events = ["events/replay"]
        let own = Self.token(.application, "planox2", events, reach: .own)
        let all = Self.token(.application, "planox2", events)
        #expect(Self.objection(new, .createToken(own), by: TokenID(123)) == nil)
        #expect(Self.objection(new, .createToken(all), by: TokenID(123)) == .beyondAuthor)
        #expect(Self.objection(new, .createToken(all)) == nil)
    }

    @Test func `a new application gives nobody more than its maker holds`() {
        let maker = RoleRow(
            application: "planox2", slug: "founder", name: "",
            permissions: ["applications/create", "audit_events_fmp/create"], reach: .own)
        let new = Self.raised(
            [.createRole(maker)] + Self.person(24, .liaison, [Self.role("planox2", "founder")]))
        func objection(_ permissions: [String]) -> DirectoryObjection? {
            let role = RoleRow(
                application: "more", slug: "client", name: "", permissions: permissions,
                reach: .own)
            return Self.objection(
                new, .directory(.createApplication(slug: "more", name: "", roles: [role])),
                by: TokenID(124))
        }
        #expect(objection(["audit_events_fmp/create"]) == nil)
        #expect(objection(["*"]) == .beyondAuthor)
    }

    // MARK: Sessions

    @Test func `a session lasts only while its user is remembered`() {
        let session = DirectoryTests.session(300, of: 10, remembers: true)
        let old = DirectoryTests.founded([.createSession(session)])
        var new = Self.raised([.createSession(session)])
        #expect(old.standing(of: TokenID(300), at: DirectoryTests.time(24 * 30)) == .usable)
        #expect(new.standing(of: TokenID(300), at: DirectoryTests.time(24 * 30)) == .expired)
        var change = UserChange(id: UserID(10))
        change.remembersMe = true
        Self.make(.directory(.updateUser(change)), in: &new)
        #expect(new.standing(of: TokenID(300), at: DirectoryTests.time(24 * 30)) == .usable)
    }

    @Test func `people end their own sessions and nobody else's`() {
        let new = Self.raised(
            [.createSession(DirectoryTests.session(301, of: 10))] + Self.person(25, .client))
        let author = TokenID(100)
        #expect(Self.objection(new, .directory(.deleteSession(TokenID(301))), by: author) == nil)
        #expect(
            Self.objection(new, .directory(.deleteSession(TokenID(125))), by: author) == .permission
        )
    }

    // MARK: Bytes

    @Test func `commands and directories say it, and what says nothing new is written as ever`()
        throws
    {
        let role = RoleRow(
            application: "planox2", slug: "r", name: "", permissions: ["events/*"], reach: .own)
        let first = RoleRow(
            application: "a", slug: "r", name: "", permissions: ["events/*"], reach: .own)
        var row = Self.token(.application, "planox2", ["*"], reach: .own)
        row.maker = "0123456789abcdef"
        var user = DirectoryTests.user(30, "30@example.com")
        user.standing = [.mayRegister, .administersCluster]
        var change = UserChange(id: UserID(30))
        change.administersCluster = false
        var settings = ApplicationChange(slug: "a")
        (settings.name, settings.timeZone) = ("c", "UTC")
        let changes: [DirectoryCommand.Change] = [
            .createToken(row), .directory(.createRole(role)), .directory(.createUser(user)),
            .directory(.updateUser(change)),
            .directory(
                .updateRole(Self.role("planox2", "r"), name: nil, permissions: nil, reach: .all)),
            .directory(.createApplication(slug: "a", name: "b", roles: [first])),
            .directory(.updateApplication(settings)), .directory(.knowOwners),
        ]
        var directory = DirectoryTests.founded()
        for change in changes {
            var bytes: [UInt8] = []
            change.append(to: &bytes)
            var cursor = ByteCursor(0..<bytes.count)
            #expect(try DirectoryCommand.Change(&cursor, bytes.span) == change)
            #expect(cursor.remaining == 0)
            for count in 0..<bytes.count {
                var cut = ByteCursor(0..<count)
                let read = try? DirectoryCommand.Change(&cut, bytes.span.extracting(0..<count))
                #expect(read == nil || read != change)
            }
            Self.make(change, in: &directory)
        }
        #expect(try Directory(whole: directory.whole.span) == directory)
        var plain: [UInt8] = []
        DirectoryCommand.Change.createToken(Self.token(.application, "planox2", ["*"]))
            .append(to: &plain)
        #expect(plain[0] == 1)
    }
}
