import Bytes
import Records
import Testing

@testable import Ledger

/// Each test begins under rules 5, with a role that two groups give.
@Suite struct LostAccessTests {
    private var bench: SignInBench = .init()

    init() {
        let row = RoleMapping(value: "temps", role: SignInBench.owner)
        bench.run(.setProvider(SignInBench.provider { $0.mapping.append(row) }))
    }

    @Test(arguments: [LogRules.v5, .v6])
    mutating func `a paused session returns only under the old rules`(rules: LogRules) throws {
        let session = try bench.signIn("ada", "ada@example.com", ["it"]).session
        bench.update(session.user) { $0.records = [] }
        bench.rules = rules
        bench.update(session.user) { $0.records = .employee }
        #expect(bench.standing(session.id) == (rules == .v5 ? .usable : .unknown))
    }

    @Test mutating func `a link with unknown groups loses a role with any of its rows`() throws {
        let ada = try bench.signIn("ada", "ada@example.com", ["it", "staff"]).session.user
        bench.rules = .v6
        let bob = try bench.signIn("bob", "bob@example.com", ["it"]).session.user
        let whole = bench.directory.whole
        bench.directory = try Directory(whole: whole.span)
        bench.run(.setProvider(SignInBench.provider()))
        #expect(bench.directory.user(ada)?.mappedRoles == [SignInBench.viewer])
        #expect(bench.directory.user(bob)?.mappedRoles == [SignInBench.owner])
    }

    @Test mutating func `a session ends with the last role that its record gives`() throws {
        bench.rules = .v6
        let user = bench.addUser("ada@example.com")
        let made = bench.logIn(user)
        let session = try #require(made)
        for application in bench.directory.applications {
            #expect(bench.standing(session) == .usable)
            bench.run(.deleteRole(RoleAssignment(application: application.slug, role: "employee")))
        }
        #expect(bench.standing(session) == .unknown)
    }

    @Test mutating func `redaction keeps the mark, and drops the groups`() throws {
        bench.rules = .v6
        let signIn = try bench.plan("ada", "ada@example.com", ["temps"])
        var command = DirectoryCommand(
            request: Identifier(high: 1, low: 1), author: bench.author,
            change: .directory(.signIn(signIn)))
        command.endsLostAccess = true
        var bytes: [UInt8] = []
        command.redacted.append(to: &bytes)
        var cursor = ByteCursor(0..<bytes.count)
        let read = try DirectoryCommand(&cursor, bytes.span)
        #expect(read == command.redacted && read.endsLostAccess)
        #expect(!String(decoding: bytes, as: UTF8.self).contains("temps"))
    }
}
