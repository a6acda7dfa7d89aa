import Bytes
import Records
import Sampling
import Testing

@testable import Ledger

/// The indexes of alerts, against plain lists.
@Suite struct WatchTableTests {
    private func watch(_ id: String, rule: String = "r", end: Int) throws -> AlertWatch {
        var bytes: [UInt8] = []
        bytes.append(counted: rule)
        bytes.append(littleEndian: UInt64(1))
        bytes.append(littleEndian: UInt32(1))
        for text in ["planox2", id, "s", "h", "", ""] { bytes.append(counted: text) }
        var cursor = ByteCursor(0..<bytes.count)
        return AlertWatch(
            endsAt: Timestamp(microseconds: Int64(end)),
            event: try AlertedEvent(&cursor, bytes.span), recipients: ["a@b.c"], rule: rule)
    }

    @Test(arguments: [LogRules.v3, .v4], 1...UInt64(sampleSize(3)))
    func `a table behaves as a sorted list`(version: LogRules, seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        var table = WatchTable()
        var list: [AlertWatch] = []
        for step in 0..<800 {
            let id: String = "\(random.below(20))" + ["\u{FC}", "u\u{308}"][random.below(2)]
            let same: (AlertWatch) -> Bool = { version.isSameID($0.event.uniqueID, id) }
            switch random.below(8) {
            case 0:
                table.removeAll(of: id, version)
                list.removeAll(where: same)
            case 1:
                let now = Timestamp(microseconds: Int64(step / 10))
                let isOver: Bool = list.first.map { $0.endsAt <= now } ?? false
                let expected: AlertWatch? = isOver ? list.removeFirst() : nil
                let found: AlertWatch? = table.popFirst(endedBy: now)
                #expect(found == expected)
            default:
                let new: AlertWatch = try watch(
                    id, rule: "r\(step)", end: step / 10 + random.below(10))
                table.insert(new)
                list.insert(new, at: list.firstIndex { $0.endsAt > new.endsAt } ?? list.count)
            }
            let rules: [String] = table.rules(watching: id, version)
            try #require(rules.sorted() == list.filter(same).map(\.rule).sorted())
            guard step % 20 == 0 else { continue }
            try #require(table.sorted() == list && table == WatchTable(list))
            try #require(table.runCount == Set(list.map { Array($0.event.uniqueID.utf8) }).count)
        }
    }

    /// With `areSpellings` all ids are equal as strings.
    @Test(arguments: [false, true])
    func `a start, a stop and an end visit one path of the heap`(areSpellings: Bool) throws {
        let ids: [String] = (0..<4_096).map { (number: Int) -> String in
            guard areSpellings else { return "\(number)" }
            return (0..<12).map { number >> $0 & 1 == 0 ? "\u{FC}" : "u\u{308}" }.joined()
        }
        var table = WatchTable(try ids.map { try watch($0, end: 2) })
        for id in ids.suffix(20) {
            let before: Int = table.visitCount
            let rules: [String] = table.rules(watching: id, .v4)
            table.insert(try watch(id, rule: "sooner", end: 1))
            let ended: AlertWatch? = table.popFirst(endedBy: Timestamp(microseconds: 1))
            table.removeAll(of: id, .v4)
            #expect(rules == ["r"] && ended?.rule == "sooner")
            #expect(table.visitCount - before <= 120)
        }
        #expect(table.runCount == ids.count - 20)
    }

    @Test func `an edit moves no more watches than the limit, and counts the others`() throws {
        let rule: String = "alert = no stop_time after 1 h -> slack:ops\n"
        let before = try MailRules(rule)
        let after = try MailRules(
            ["2", "2", "3"].map { rule.replacing("1", with: $0) }.joined())
        let old: [AlertWatch] = try ["a", "b", "c"].map {
            try watch($0, rule: before.alerts[0].text, end: 1)
        }
        var (table, reportedTable): (WatchTable, WatchTable) = (WatchTable(old), WatchTable(old))
        let transfer = WatchTransfer(
            &table, from: before, to: after, limit: 3, reportsLimit: false)
        #expect(table.sorted().map(\.event.uniqueID) == ["a", "b", "a"])
        #expect(
            transfer.losses == [.watchesDropped(rule: "alert 1 of the previous rules", count: 1)])

        let reported = WatchTransfer(
            &reportedTable, from: before, to: after, limit: 3, reportsLimit: true)
        #expect(reportedTable == table && reported.losses.count == 1)
        guard case .notWatched(_, _, let reason)? = reported.losses.first else {
            Issue.record("the limit is not reported: \(reported.losses)")
            return
        }
        #expect(reason.contains("the limit of 3 watches"))
    }

    @Test func `erased stops leave no trace, however many there were`() throws {
        var stops = RecentStops()
        var expected = RecentStops()
        for number in 0..<Int64(4 * AlertLimits.stops + 10) {
            let (id, time): (UInt64, Timestamp) = (
                UInt64(number / 2), Timestamp(microseconds: number)
            )
            stops.insert(id: id, startedAt: time)
            if id % 1_000 == 0 {
                expected.insert(id: id, startedAt: time)
            } else if number % 2 == 1 {
                stops.remove(id: id)
            }
        }
        var (bytes, expectedBytes): ([UInt8], [UInt8]) = ([], [])
        stops.append(to: &bytes)
        expected.append(to: &expectedBytes)
        #expect(bytes == expectedBytes)
        #expect(stops.contains(id: 0, startedAt: Timestamp(microseconds: 1)))
        #expect(!stops.contains(id: 1, startedAt: Timestamp(microseconds: 2)))
    }
}
