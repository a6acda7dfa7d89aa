import Bytes
import Testing

@testable import Ledger
@testable import Records

@Suite struct RetentionSettingTests {
    private static func setting(_ periods: [(String, UInt64)]) -> RetentionSetting {
        let applications: [ApplicationPeriod] = periods.map {
            ApplicationPeriod(slug: $0.0, number: 1, microseconds: $0.1)
        }
        return RetentionSetting(
            order: CompactionOrder(
                policy: .expire, keptMicroseconds: 9, sealsFirst: true, applications: applications),
            intervalMicroseconds: 7)
    }

    private static func command(_ number: UInt64, _ setting: RetentionSetting?) -> DirectoryCommand
    {
        DirectoryCommand(
            request: Identifier(high: 3, low: number), author: TokenID(1),
            change: .setRetention(setting))
    }

    private func reloaded(_ ledger: Ledger) throws -> Ledger {
        var bytes: [UInt8] = []
        ledger.appendState(to: &bytes)
        var cursor = ByteCursor(0..<bytes.count)
        let read = try Ledger(
            state: &cursor, bytes.span, seed: RevisionKey.Seed(1), archive: TestArchive())
        #expect(cursor.remaining == 0)
        return read
    }

    @Test func `the setting survives a state table, and a restore suspends it`() throws {
        var (ledger, log) = try TestLog.begin(rules: .v4)
        let seal: Entry = log.entry(.seal)
        try ledger.apply(seal)
        let setting: RetentionSetting = Self.setting([("a", 2), ("b", 9)])
        try ledger.apply(log.directory(Self.command(1, setting)))
        let stored: RetentionSettingState = try #require(ledger.retentionSetting)
        #expect(stored.setting == setting && !stored.isSuspended)
        var restored: Ledger = try reloaded(ledger)
        #expect(restored.retentionSetting == stored)

        restored.found(TestLog.genesis, on: seal.header, segmentCount: 1, keepsTokens: true)
        let suspended: RetentionSettingState = try #require(try reloaded(restored).retentionSetting)
        #expect(suspended.isSuspended && suspended.index == seal.header.index)

        try ledger.apply(log.directory(Self.command(2, nil)))
        #expect(try reloaded(ledger).retentionSetting == nil)
    }

    @Test func `older rules have no setting`() throws {
        var (ledger, log) = try TestLog.begin(rules: .v3)
        let entry: Entry = log.directory(Self.command(1, Self.setting([])))
        #expect(throws: Ledger.Defect.self) { try ledger.apply(entry) }
    }

    @Test func `periods that are longer, repeated or unsorted are not decoded`() {
        let cases: [[(String, UInt64)]] = [
            [("a", 10)], [("a", 1), ("a", 2)], [("b", 1), ("a", 1)],
        ]
        for periods in cases {
            var bytes: [UInt8] = []
            Self.setting(periods).append(to: &bytes)
            var cursor = ByteCursor(0..<bytes.count)
            #expect(throws: ByteDefect.self) { _ = try RetentionSetting(&cursor, bytes.span) }
        }
    }
}
