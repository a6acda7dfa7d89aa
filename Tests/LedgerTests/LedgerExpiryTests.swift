import Bytes
import Testing

@testable import Ledger
@testable import Records

/// Two nodes apply the same entries, and only one of them has dropped the expired rows.
struct LedgerExpiryTests {
    private static let id: [UInt8] = Array("a".utf8)

    private static func order(_ policy: CompactionPolicy) -> DirectoryCommand {
        let short = ApplicationPeriod(slug: "x", number: 1, microseconds: 100)
        let order = CompactionOrder(
            policy: policy, keptMicroseconds: 500, sealsFirst: false, applications: [short])
        return DirectoryCommand(
            request: Identifier(high: 1, low: 1), author: TokenID(1), change: .compact(order))
    }

    private static func state(_ ledger: Ledger) -> [UInt8] {
        var bytes: [UInt8] = []
        ledger.appendState(to: &bytes)
        return bytes
    }

    /// After two revisions of `id` and an order. The second ledger has no rows of them.
    private func nodes(_ policy: CompactionPolicy) throws -> ([Ledger], TestLog) {
        var (ledger, log): (Ledger, TestLog) = try TestLog.begin()
        try ledger.apply(log.events([("a", "one", 1), ("a", "two", 2)]))
        try ledger.apply(log.directory(Self.order(policy)))
        let bytes: [UInt8] = Self.state(ledger)
        var cursor = ByteCursor(0..<bytes.count)
        let swapped = try Ledger(
            state: &cursor, bytes.span, seed: RevisionKey.Seed(7), archive: TestArchive())
        #expect(cursor.remaining == 0)
        return ([ledger, swapped], log)
    }

    private func erasure(of events: [UInt64], _ ledger: Ledger, _ log: inout TestLog) -> Entry {
        var body: [UInt8] = []
        RecordEncoder.appendAdministration(
            action: "erase", subject: "s", details: Array("{}".utf8), application: "",
            writtenBy: "w", to: &body)
        var erasure = Erasure(
            request: Identifier(high: 1, low: 2), author: TokenID(1),
            closedMark: ledger.mark(of: Self.id), uniqueID: Self.id, reason: "r")
        erasure.events = events.map { Sequence($0) }
        ControlPayload.erase(erasure).append(to: &body)
        return log.entry(.erase, body, recordCount: 1)
    }

    @Test(arguments: [UInt32(1), 3])
    func `both take the revision that the leader has decided`(revision: UInt32) throws {
        var (ledgers, log): ([Ledger], TestLog) = try nodes(.expire)
        let bound: Timestamp? = log.last?.timestamp.advanced(byMicroseconds: -100)
        let entry: Entry = log.events([("a", "three", revision)])
        for offset in ledgers.indices {
            try ledgers[offset].apply(entry)
            #expect(ledgers[offset].expiryBound == bound)
            #expect(try ledgers[offset].judge("a", "four") == .append(revision + 1))
        }
        #expect(Self.state(ledgers[0]) == Self.state(ledgers[1]))
    }

    @Test func `without an expiry a wrong revision still stops the node`() throws {
        var (ledgers, log): ([Ledger], TestLog) = try nodes(.newerThan)
        let entry: Entry = log.events([("a", "three", 3)])
        #expect(throws: Ledger.Defect.self) { try ledgers[1].apply(entry) }
        // Unless it applies old entries again, on an archive that a later expiry has changed.
        ledgers[1].startedAfterExpiry = true
        for offset in ledgers.indices { try ledgers[offset].apply(entry) }
        #expect(Self.state(ledgers[0]) == Self.state(ledgers[1]))
    }

    @Test(arguments: [[UInt64(0), 1, 3], [3]])
    func `an erasure hides what it lists, whichever rows a node has`(events: [UInt64]) throws {
        var (ledgers, log): ([Ledger], TestLog) = try nodes(.expire)
        let entries: [Entry] = [
            log.events([("a", "three", 3)]), erasure(of: events, ledgers[0], &log),
        ]
        for offset in ledgers.indices {
            for entry in entries { try ledgers[offset].apply(entry) }
            #expect(ledgers[offset].erased(Self.id)?.sequences.map(\.value) == events)
        }
        #expect(Self.state(ledgers[0]) == Self.state(ledgers[1]))
    }

    @Test func `an erasure cannot list an event that does not exist yet`() throws {
        var (ledgers, log): ([Ledger], TestLog) = try nodes(.expire)
        let entry: Entry = erasure(of: [0, 3], ledgers[0], &log)
        #expect(throws: Ledger.Defect.self) { try ledgers[0].apply(entry) }
    }
}
