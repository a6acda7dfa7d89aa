import Bytes
import Records
import Testing

@testable import Ledger

@Suite struct SubscriptionResetTests {
    private static let id = SubscriptionID("copy", of: "planox2")

    private func directory(wantsRemovals: Bool) -> Directory {
        let row = SubscriptionRow(
            name: "copy", application: "planox2", reach: .own, filters: [], term: "", maker: "1",
            position: .zero, pagesHaveRemovals: wantsRemovals)
        return DirectoryTests.founded([.knowOwners, .createSubscription(row)])
    }

    /// Claims and acknowledgements are made, delayed, repeated and reordered around resets.
    @Test(arguments: 0..<200 as Range<UInt64>)
    func `no lease change from before a reset has an effect after it`(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        var directory = directory(wantsRemovals: false)
        var sent: [(change: LeaseChange, resets: Int)] = []
        var resets = 0
        for step in 1...60 as ClosedRange<Int64> {
            let time = Timestamp(microseconds: 1 << 60 + step)
            let before = try #require(directory.subscription(Self.id))
            let position = Sequence(random.next() % 100)
            if random.next() % 6 == 0 {
                let fits = directory.apply(
                    .directory(.resetSubscription(Self.id, to: position)), at: time)
                let row = try #require(directory.subscription(Self.id))
                #expect(fits && row.position == position && row.readUntil == .absent)
                #expect(row.generation != before.generation)
                var bytes: [UInt8] = []
                row.append(to: &bytes)
                var cursor = ByteCursor(0..<bytes.count)
                #expect(try SubscriptionRow(&cursor, bytes.span) == row)
                resets += 1
                continue
            }
            let reader = Identifier(high: 1, low: random.next() % 2)
            let change =
                random.next() % 3 == 0
                ? before.lease.acknowledgement(before: position)
                : before.lease.change(.hold, by: reader, position: position)
            sent.append((change, resets))
            let arriving = sent[Int(random.next() % UInt64(sent.count))]
            _ = directory.apply(.directory(.leases([arriving.change])), at: time)
            let after = try #require(directory.subscription(Self.id))
            if arriving.resets < resets {
                #expect(after == before)
            } else if arriving.change.action == .acknowledge {
                #expect(after.position == max(before.position, arriving.change.position))
                #expect(after.reader == before.reader && after.readUntil == before.readUntil)
            } else if arriving.change.holder == before.reader {
                #expect(after.position == max(before.position, arriving.change.position))
            }
        }
    }

    @Test(arguments: [false, true])
    func `a reader of removals only moves back, and keeps its restart rows`(wantsRemovals: Bool)
        throws
    {
        var directory = directory(wantsRemovals: wantsRemovals)
        let time = Timestamp(microseconds: 1 << 60)
        func objection(_ position: UInt64, as application: String = "planox2")
            -> DirectoryObjection?
        {
            do throws(DirectoryObjection) {
                try directory.judge(
                    .directory(.resetSubscription(Self.id, to: Sequence(position))),
                    author: DirectoryTests.administrator, application: application, at: time)
                return nil
            } catch { return error }
        }
        #expect(objection(1) == (wantsRemovals ? .skipsRemovals : nil))
        #expect(objection(0) == nil && objection(0, as: "planoorder") == .unknownSubscription)
        let began = directory.subscription(Self.id)?.copyBeganAt
        _ = directory.apply(.directory(.resetSubscription(Self.id, to: .zero)), at: time)
        #expect(directory.subscription(Self.id)?.copyBeganAt == began)
        #expect(directory.subscription(Self.id)?.hasRestarted == false)
    }

    @Test func `a restart begins a new copy, and only the newest rules know it`() throws {
        var directory = directory(wantsRemovals: true)
        let time = Timestamp(microseconds: 1 << 60)
        let lease = try #require(directory.subscription(Self.id)).lease
        let restart = DirectoryChange.resetSubscription(Self.id, to: .zero, beginsCopy: true)
        for change in [restart, .leases([lease.acknowledgement(before: Sequence(3))])] {
            var bytes: [UInt8] = []
            DirectoryCommand.Change.directory(change).append(to: &bytes)
            var cursor = ByteCursor(0..<bytes.count)
            let read = try DirectoryCommand.Change(&cursor, bytes.span)
            #expect(read == .directory(change))
            #expect(LogRules.v9.admits(readerChange: read))
            #expect(!LogRules.v8.admits(readerChange: read))
            _ = directory.apply(read, at: time)
        }
        let row = try #require(directory.subscription(Self.id))
        #expect(row.hasRestarted && row.copyBeganAt == time && row.position == .zero)
    }
}
