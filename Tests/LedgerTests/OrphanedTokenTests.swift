import Bytes
import Testing

@testable import Ledger
@testable import Records

@Suite struct OrphanedTokenTests {
    /// A ledger with the cluster administrator Eve, and a gateway's copy of its directory.
    private struct Bench {
        static let eve: UserID = .init(9)
        static let session: String = Writer.text(TokenID(900), user: eve)

        var ledger: Ledger
        var log: TestLog
        var copy: Directory

        init(rules: LogRules = .newest) throws {
            (ledger, log) = try TestLog.begin(rules: rules)
            copy = ledger.directory
            var eve = UserRow(id: Self.eve, email: "eve@example.com")
            (eve.records, eve.standing) = (.employee, .administersCluster)
            try commit(.directory(.createUser(eve)))
        }

        var active: [UInt64] { ledger.directory.tokenTable.ids(in: .active).map(\.value) }

        mutating func commit(_ change: DirectoryCommand.Change) throws {
            var command = DirectoryCommand(
                request: Identifier(high: 1, low: ledger.applied.value), author: TokenID(1),
                change: change)
            (command.endsLostAccess, command.endsTokens) = (
                true, ledger.rules.version.endsTokensWithMakers
            )
            try apply(log.directory(command))
        }

        mutating func apply(_ entry: Entry) throws {
            try ledger.apply(entry)
            for change in ledger.takeChanges() {
                let fits: Bool = copy.apply(change)
                #expect(fits)
            }
            #expect(copy == ledger.directory)
        }

        mutating func make(
            _ id: UInt64, by maker: String, _ permissions: [String] = ["*"],
            kind: TokenKind = .administrator, name: String = ""
        ) throws {
            var row = TokenRow(
                id: TokenID(id), kind: kind, application: kind == .administrator ? "" : "planox2",
                name: name, permissions: permissions,
                secretDigest: [UInt8](repeating: 2, count: 32), createdAt: .absent)
            row.maker = maker
            try commit(.createToken(row))
        }

        mutating func setAdministers(_ administers: Bool) throws {
            var change = UserChange(id: Self.eve)
            change.administersCluster = administers
            try commit(.directory(.updateUser(change)))
        }
    }

    @Test func `a long chain of replaced tokens still ends with its user`() throws {
        var bench = try Bench()
        try bench.make(10, by: Bench.session)
        for id: UInt64 in 11...110 {
            try bench.make(id, by: "\(TokenID(id - 1))")
            try bench.commit(.revokeToken(TokenID(id - 1)))
        }
        try bench.make(200, by: "\(TokenID(110))", kind: .application)
        #expect(bench.active == [1, 110, 200])
        try bench.setAdministers(false)
        try bench.setAdministers(true)
        #expect(bench.active == [1, 200])
    }

    @Test func `a limited token lasts until its user loses a permission in any application`() throws
    {
        var bench = try Bench()
        for slug in ["planoauth", "planoorder", "planox2"] {
            let role = RoleAssignment(application: slug, role: "employee")
            try bench.commit(
                .directory(.updateRole(role, name: nil, permissions: nil, reach: .all)))
        }
        try bench.make(10, by: Bench.session, ["events/replay"])
        try bench.make(11, by: Bench.session, ["cluster/backup"])
        try bench.setAdministers(false)
        try bench.commit(.directory(.createApplication(slug: "hr", name: "HR")))
        try bench.setAdministers(false)
        #expect(bench.active == [1, 10])
        let role = RoleAssignment(application: "planoorder", role: "employee")
        try bench.commit(.directory(.deleteRole(role)))
        #expect(bench.active == [1])
    }

    @Test func `older rules keep the tokens until the upgrade, which narrows unchanged clients`()
        throws
    {
        var bench = try Bench(rules: .v8)
        try bench.make(10, by: Bench.session)
        try bench.commit(.directory(.deleteUser(Bench.eve)))
        let changed = RoleAssignment(application: "planoorder", role: "client")
        try bench.commit(
            .directory(.updateRole(changed, name: nil, permissions: ["audit_events_fmp/read"])))
        #expect(bench.active == [1, 10])
        var body: [UInt8] = []
        RecordEncoder.appendAdministration(
            action: "cluster/upgrade", subject: "", details: Array("{}".utf8), application: "",
            writtenBy: "w", to: &body)
        WithdrawalMark.set(in: &body)
        ControlPayload.upgrade(applyRules: LogRules.v9.rawValue).append(to: &body)
        let entry: Entry = bench.log.entry(.upgrade, body, recordCount: 1)
        try bench.apply(entry)
        #expect(bench.active == [1])
        let clients: [RoleRow] = bench.ledger.directory.roles.filter { $0.slug == "client" }
        #expect(
            clients.map(\.permissions.last)
                == [Permission.readOwn, "audit_events_fmp/read", Permission.readOwn])
    }

    @Test func `an upgrade without the mark keeps its meaning`() throws {
        var bench = try Bench(rules: .v8)
        try bench.make(10, by: Bench.session)
        try bench.commit(.directory(.deleteUser(Bench.eve)))
        let entry: Entry = RulesTests.upgrade(&bench.log, to: LogRules.v9.rawValue)
        try bench.apply(entry)
        #expect(bench.active == [1, 10] && bench.ledger.directory.wideClientRoles.count == 3)
    }

    @Test func `a user's own tokens are no way in without the user`() throws {
        var bench = try Bench()
        try bench.make(10, by: Bench.session)
        try bench.commit(.revokeToken(TokenID(1)))
        let directory: Directory = bench.ledger.directory
        #expect(throws: DirectoryObjection.lastAdministrator) {
            try directory.judge(
                .directory(.deleteUser(Bench.eve)), author: TokenID(10), application: "",
                at: .absent)
        }
    }

    @Test func `a restore leaves the old hosts' tokens to no host, even if they are dated later`()
        throws
    {
        var bench = try Bench()
        let (node, name) = (NodeID(2), TokenRow.name(resetOn: NodeID(2)))
        try bench.make(10, by: "", name: name)
        try bench.make(11, by: "\(TokenID(10))", name: name)
        #expect(bench.ledger.tokens(ofHost: node).map(\.id.value) == [10])
        #expect(bench.ledger.tokens(ofHost: NodeID(1)).map(\.id.value) == [1])
        let founder = TokenRow(
            id: TokenID(20), kind: .administrator, application: "", name: "", permissions: ["*"],
            secretDigest: [UInt8](repeating: 3, count: 32), createdAt: Timestamp(microseconds: 5))
        let genesis = Genesis(
            clusterID: Identifier(high: 3, low: 4), members: [.single], administrator: founder)
        let seal: EntryHeader = bench.log.entry(.seal).header
        bench.ledger.found(genesis, on: seal, segmentCount: 1, keepsTokens: true)
        bench.copy = bench.ledger.directory
        try bench.make(21, by: "", name: name)
        #expect(bench.ledger.tokens(ofHost: node).map(\.id.value) == [21])
        #expect(bench.ledger.tokens(ofHost: NodeID(1)).map(\.id.value) == [20])
    }
}
