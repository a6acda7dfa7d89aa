import Records
import Testing

@testable import Ledger

@Suite struct NarrowingTests {
    private func directory() -> Directory {
        var directory = Directory()
        directory.beginWithOwners()
        return directory
    }

    @Test(arguments: [
        (["events/*"], ["events/replay", "users/read"], ["events/replay"]),
        (["events/replay", "events/export"], ["events/export"], ["events/export"]),
        (["*"], ["events/replay", "holds/create"], ["events/replay"]),
        (["events/replay"], ["users/read"], []),
    ])
    func `a role keeps what both of its states allow`(
        earlier: [String], later: [String], kept: [String]
    ) {
        let role = { RoleRow(application: "planox2", slug: "clerk", name: "", permissions: $0) }
        let name = RoleAssignment(application: "planox2", role: "clerk")
        #expect(
            directory().narrowing(role(earlier), to: role(later))
                == .updateRole(name, name: nil, permissions: kept))
        #expect(directory().narrowing(role(kept), to: role(later)) == nil)
    }

    @Test func `a user who was kept out cannot register again`() {
        let later = UserRow(id: UserID(1), email: "ada@example.com")
        var earlier = later
        earlier.standing = .mayRegister
        #expect(directory().narrowing(earlier, to: later)?.records == [])
        #expect(directory().narrowing(later, to: earlier) == nil)
    }

    @Test func `a link to another account ends, and a hash at a higher cost does not`() {
        func user(cost: PasswordHash.Cost, account: String) -> UserRow {
            var row = UserRow(id: UserID(1), email: "ada@example.com")
            row.password = PasswordHash(
                cost: cost, salt: Array(1...16), digest: Array(repeating: cost.p, count: 32))
            row.link = ProviderLink(
                identity: ProviderIdentity(issuer: "https://id.example.com", subject: account),
                roles: [], signedInAt: .absent)
            return row
        }
        let earlier = user(cost: .legacy, account: "a")
        #expect(earlier.lockingOut(unlessLike: user(cost: .current, account: "a")) == nil)
        #expect(earlier.lockingOut(unlessLike: user(cost: .legacy, account: "b"))?.password != nil)
    }
}
