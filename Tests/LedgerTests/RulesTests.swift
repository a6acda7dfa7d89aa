import Bytes
import Records
import Testing

@testable import Ledger

/// The rules of the log: every version, from every older one.
struct RulesTests {
    static let steps = LogRules.allCases.flatMap { old in
        LogRules.allCases.filter { $0 > old }.map { (old, $0) }
    }

    static func upgrade(_ log: inout TestLog, to version: UInt32) -> Entry {
        var body: [UInt8] = []
        RecordEncoder.appendAdministration(
            action: "cluster/upgrade", subject: "", details: Array("{}".utf8), application: "",
            writtenBy: "w", to: &body)
        ControlPayload.upgrade(applyRules: version).append(to: &body)
        return log.entry(.upgrade, body, recordCount: 1)
    }

    @Test(arguments: LogRules.allCases)
    func `the genesis sets the rules, and a state is read again as they write it`(
        version: LogRules
    ) throws {
        let (ledger, _) = try TestLog.begin(rules: version)
        #expect(ledger.rules == RulesInForce(version, since: LogIndex(1)))
        var bytes: [UInt8] = []
        ledger.appendState(to: &bytes)
        var cursor = ByteCursor(0..<bytes.count)
        let read = try Ledger(
            state: &cursor, bytes.span, format: ledger.stateFormat, seed: RevisionKey.Seed(1),
            archive: TestArchive())
        try cursor.finish()
        #expect(read.rules == ledger.rules)
    }

    @Test func `by the format of a state an older release sees that it does not know the rules`() {
        let formats = LogRules.allCases.map { StateFormat(of: $0) }
        #expect(zip(formats, formats.dropFirst()).allSatisfy { $0 < $1 })
        #expect(formats.last == .current)
    }

    @Test(arguments: steps)
    func `an entry raises the rules, has a sequence, and does not lower them again`(
        old: LogRules, new: LogRules
    ) throws {
        var (ledger, log) = try TestLog.begin(rules: old)
        try ledger.apply(Self.upgrade(&log, to: new.rawValue))
        let raised = RulesInForce(new, since: LogIndex(2))
        #expect(ledger.rules == raised)
        #expect(ledger.nextSequence == Sequence(1))
        try ledger.apply(Self.upgrade(&log, to: old.rawValue))
        try ledger.apply(Self.upgrade(&log, to: new.rawValue))
        #expect(ledger.rules == raised)
    }

    @Test(arguments: LogRules.allCases.filter { $0 >= .v3 })
    func `a salvaged login saves remember_me only if the applied one did`(rules: LogRules) throws {
        var (applied, log) = try TestLog.begin(rules: rules)
        var (salvaged, _) = try TestLog.begin(rules: rules)
        let changes: [DirectoryChange] = [
            .createUser(DirectoryTests.user(10, "ann@example.com")),
            .createSession(DirectoryTests.session(110, of: 10, remembers: true)),
        ]
        for (number, change) in changes.enumerated() {
            let command = DirectoryCommand(
                request: Identifier(high: 0, low: UInt64(number + 1)),
                author: DirectoryTests.administrator, change: .directory(change))
            let entry = log.directory(command)
            try applied.apply(entry)
            let fits = salvaged.salvage(command, at: entry.header)
            #expect(fits)
        }
        for ledger in [applied, salvaged] {
            #expect(ledger.directory.user(UserID(10))?.remembersMe == (rules >= .v7))
        }
    }

    @Test func `a log that has lost its genesis is salvaged under rules 6`() {
        var ledger = Ledger(seed: RevisionKey.Seed(1))
        ledger.beginWithoutGenesis(origin: Identifier(high: 1, low: 2))
        #expect(ledger.rules.version == .v6)
    }

    @Test func `rules of a later release stop the node, wherever they stand`() throws {
        let later = LogRules.newest.rawValue + 1
        var (ledger, log) = try TestLog.begin()
        let entry = Self.upgrade(&log, to: later)
        #expect(throws: Ledger.Defect.rules(LogIndex(2), later)) { try ledger.apply(entry) }
        #expect(ledger.applied == LogIndex(1))

        var body: [UInt8] = []
        TestLog.genesis.append(to: &body)
        body.put(littleEndian: later, at: Identifier.encodedSize)
        let genesis = Entry(
            kind: .genesis, term: .zero, after: nil, timestamp: Timestamp(microseconds: 0),
            body: body)
        var empty = Ledger(seed: RevisionKey.Seed(1))
        #expect(throws: Ledger.Defect.rules(LogIndex(1), later)) { try empty.apply(genesis) }
    }

    @Test func `an upgrade without its event is malformed`() throws {
        var (ledger, log) = try TestLog.begin(rules: .v1)
        var body: [UInt8] = []
        ControlPayload.upgrade(applyRules: 2).append(to: &body)
        let entry = log.entry(.upgrade, body)
        #expect(throws: Ledger.Defect.self) { try ledger.apply(entry) }
    }
}
