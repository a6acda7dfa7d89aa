import Bytes
import Records
import Testing

@testable import Ledger

/// Tests of a subscription's current reader and position.
@Suite struct SubscriptionTests {
    private static let id = SubscriptionID("siem", of: "planox2")
    private static let (first, second) = (
        Identifier(high: 1, low: 1), Identifier(high: 2, low: 2)
    )

    private static func row(_ name: String, application: String = "planox2") -> SubscriptionRow {
        SubscriptionRow(
            name: name, application: application, reach: .own, filters: ["running"],
            term: "x", maker: "1", position: Sequence(7))
    }

    private static func time(_ seconds: Int64) -> Timestamp {
        Timestamp(microseconds: seconds * 1_000_000)
    }

    private static func directory() -> Directory {
        var directory = DirectoryTests.founded([.knowOwners, .createSubscription(row("siem"))])
        precondition(directory.subscription("siem", of: "planox2")?.position == Sequence(7))
        directory.version = 0
        return directory
    }

    private func use(
        _ reader: Identifier, _ position: UInt64 = 0, at seconds: Int64,
        in directory: inout Directory
    ) -> (position: UInt64?, reader: Identifier?) {
        let use = SubscriptionUse(
            subscription: Self.id, reader: reader, position: Sequence(position))
        let fits = directory.apply(.directory(.useSubscriptions([use])), at: Self.time(seconds))
        #expect(fits)
        let row = directory.subscription(Self.id)
        return (row?.position.value, row?.reader)
    }

    @Test(arguments: 0..<8)
    func `the setting for removals survives encoding and needs rules 6`(parts: Int) throws {
        var row = Self.row("copy")
        if parts & 1 != 0 { row.sink = Sink(.json, address: "") }
        row.pagesHaveRemovals = parts & 2 != 0
        if parts & 4 != 0 { row.copyBeganAt = Self.time(9) }
        var bytes: [UInt8] = []
        row.append(to: &bytes)
        var cursor = ByteCursor(0..<bytes.count)
        let decoded = try SubscriptionRow(&cursor, bytes.span)
        #expect(decoded == row && cursor.remaining == 0)
        #expect(DirectoryChange.createSubscription(row).needsSixthRules == (parts > 1))
    }

    @Test func `one reads at a time, until its lease is over`() {
        var directory = Self.directory()
        #expect(use(Self.first, at: 0, in: &directory) == (7, Self.first))
        #expect(use(Self.first, at: 20, in: &directory) == (7, Self.first))
        #expect(use(Self.second, 90, at: 79, in: &directory) == (7, Self.first))
        #expect(use(Self.first, 12, at: 79, in: &directory) == (12, Self.first))
        #expect(use(Self.second, at: 138, in: &directory) == (12, Self.first))
        #expect(use(Self.second, at: 139, in: &directory) == (12, Self.second))
        // A late report from the previous reader is ignored.
        #expect(use(Self.first, 50, at: 140, in: &directory) == (12, Self.second))
    }

    @Test func `a position never goes back`() {
        var directory = Self.directory()
        #expect(use(Self.first, 30, at: 0, in: &directory) == (30, Self.first))
        #expect(use(Self.first, 20, at: 1, in: &directory) == (30, Self.first))
    }

    @Test func `names are the application's, and go with it`() throws {
        var directory = Self.directory()
        func objection(_ change: DirectoryChange, _ application: String) -> DirectoryObjection? {
            do throws(DirectoryObjection) {
                try directory.judge(
                    .directory(change), author: DirectoryTests.administrator,
                    application: application, at: Self.time(1))
                return nil
            } catch {
                return error
            }
        }
        var other = SubscriptionRow(
            name: "siem", application: "planox2", reach: .own, filters: [],
            term: "", maker: "1", position: .greatest)
        #expect(objection(.createSubscription(other), "planox2") == .exists)
        #expect(objection(.createSubscription(other), "planoorder") == .permission)
        other = SubscriptionRow(
            name: "siem", application: "planoorder", reach: .own,
            filters: [], term: "", maker: "1", position: .greatest)
        #expect(objection(.createSubscription(other), "planoorder") == nil)
        #expect(objection(.deleteSubscription(Self.id), "planoorder") == .unknownSubscription)
        #expect(objection(.deleteSubscription(Self.id), "planox2") == nil)
        let fits = directory.apply(
            .directory(.deleteApplication(slug: "planox2")), at: Self.time(2))
        #expect(fits && directory.subscriptions.isEmpty)
    }
}
