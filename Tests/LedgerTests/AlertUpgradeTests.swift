import Bytes
import Crypto
import Records
import Testing

@testable import Ledger

/// Tests of what `MailReport.upgradeAlerts` changes, and that nothing changes without it.
@Suite struct AlertUpgradeTests {
    private static let errors: String = "alert = host_name is \"h\" -> slack:ops\n"
    private static let hung: String =
        "alert = file_name is \"f\" and no stop_time after 1 h -> slack:ops\n"

    /// A ledger, its log, and a directory that follows as a gateway's does.
    private struct Store {
        var ledger: Ledger
        var log: TestLog
        var follower: Directory
        var revisions: [String: UInt32] = [:]

        var book: MailBook { ledger.directory.mail }

        init(_ rules: String, isUpgraded: Bool = true) throws {
            (ledger, log) = try TestLog.begin()
            follower = ledger.directory
            try set(rules)
            if isUpgraded { try report([.upgradeAlerts]) }
        }

        private func command(_ change: MailChange) -> DirectoryCommand {
            DirectoryCommand(
                request: Identifier(high: 5, low: 5), author: TokenID(1),
                change: .directory(.mail(change)))
        }

        mutating func set(_ rules: String) throws {
            let rules: DirectoryCommand = command(.rules("from = a@example.com\n" + rules))
            try ledger.apply(log.directory(rules))
        }

        mutating func report(_ reports: [MailReport]) throws {
            var body: [UInt8] = []
            command(.reports(reports)).append(to: &body)
            try ledger.apply(log.entry(.directory, body))
        }

        mutating func wait(seconds: Int64) throws {
            let time: Int64 = ledger.lastTimestamp.microseconds + seconds * 1_000_000
            try ledger.apply(log.entry(.noOperation, time: time))
        }

        /// Events of the host `h` and the file `f`.
        mutating func post(
            _ ids: [String], script: String = "s", start: Int64 = 0, stops: Bool = false
        ) throws {
            var body: [UInt8] = []
            for id in ids {
                let values: [UInt8] = Array("hf\(id)\(script)".utf8)
                var parameters = EventParameters()
                (parameters.hostName, parameters.fileName) = (0..<1, 1..<2)
                parameters.uniqueID = 2..<(2 + id.utf8.count)
                parameters.scriptName = (2 + id.utf8.count)..<values.count
                parameters.startedAt = Timestamp(microseconds: start)
                if stops {
                    parameters.stopTime = 0..<1
                    parameters.stoppedAt = Timestamp(microseconds: start + 1)
                }
                var record: [UInt8] = []
                RecordEncoder.append(
                    parameters, values: values, application: Array("planox2".utf8),
                    writtenBy: Array("w".utf8), hash: SHA256(), to: &record)
                revisions[id, default: 0] += 1
                RecordEncoder.decide(
                    revision: Revision(revisions[id] ?? 1),
                    salts: KeyStream(key: [UInt8](repeating: 1, count: 32)), at: 0, in: &record)
                body += record
            }
            try ledger.apply(log.entry(.events, body, recordCount: ids.count))
            try wait(seconds: 1)
        }

        /// The state survives a restart, and gateways have the same directory.
        mutating func validate() throws {
            for change in ledger.takeChanges() {
                var bytes: [UInt8] = []
                change.change.append(to: &bytes)
                var cursor = ByteCursor(0..<bytes.count)
                let sent = try DirectoryCommand.Change(&cursor, bytes.span)
                let fits: Bool = follower.apply(sent, at: change.time)
                #expect(fits)
            }
            #expect(follower == ledger.directory)
            let whole: [UInt8] = ledger.directory.whole
            let told = try Directory(whole: whole.span)
            #expect(told == ledger.directory)
            var bytes: [UInt8] = []
            ledger.appendState(to: &bytes)
            var cursor = ByteCursor(0..<bytes.count)
            let read = try Ledger(
                state: &cursor, bytes.span, seed: RevisionKey.Seed(1), archive: TestArchive())
            #expect(cursor.remaining == 0)
            #expect(read.alerts == ledger.alerts && read.directory == ledger.directory)
        }

        var alerted: [AlertedEvent] {
            book.owed.compactMap {
                if case .alert(let event) = $0.order.subject { event } else { nil }
            }
        }
    }

    private func ids(_ prefix: String, _ count: Int) -> [String] {
        (0..<count).map { "\(prefix)-\($0)" }
    }

    @Test func `a state has no section of alerts before the upgrade`() throws {
        var store = try Store(Self.hung + Self.errors, isUpgraded: false)
        try store.post(["a"], stops: true)
        var bytes: [UInt8] = []
        store.ledger.appendAlertSection(to: &bytes)
        #expect(bytes.isEmpty && store.ledger.neededAlertUpgrade == .countRuns)
        try store.report([.countRuns])
        #expect(store.ledger.neededAlertUpgrade == nil && store.book.hasUpgradedAlerts)
        try store.validate()
    }

    @Test(arguments: [false, true])
    func `a noisy script leaves the others their alerts`(isUpgraded: Bool) throws {
        var store = try Store(Self.errors, isUpgraded: isUpgraded)
        try store.post(ids("poll", 150), script: "Poll")
        try store.post(ids("pay", 20), script: "Payroll")
        #expect(store.alerted.count { $0.scriptName == "Poll" } == 100)
        #expect(store.alerted.count { $0.scriptName == "Payroll" } == (isUpgraded ? 20 : 0))
        #expect(store.book.notifications.map(\.state) == [.heldBack])
        try store.validate()
        try store.wait(seconds: 600)
        try store.post(["again"], script: "Poll")
        #expect(store.alerted.last?.uniqueID == "again")
    }

    @Test func `a rule's quota is bounded, and keeps room for first alerts`() {
        var quota = AlertQuota(rule: "r", at: Timestamp(microseconds: 1))
        var verdicts: [AlertQuota.Verdict] = []
        for number in 0..<1_000 as Range<UInt64> {
            verdicts.append(quota.take(script: number % 10))
        }
        #expect(verdicts.count { $0 == .owe } == Int(AlertLimits.unrestricted))
        for number in 10..<1_000 as Range<UInt64> { verdicts.append(quota.take(script: number)) }
        #expect(verdicts.count { $0 == .owe } == Int(AlertLimits.ofRule))
        #expect(verdicts.count { $0 != .owe && $0 != .refuse(reason: nil) } == 1)
    }

    @Test(arguments: [false, true])
    func `a start that follows its stop is not watched`(isUpgraded: Bool) throws {
        var store = try Store(Self.hung, isUpgraded: isUpgraded)
        try store.post(["late", "reused"], stops: true)
        try store.post(["late"])
        try store.post(["reused"], start: 5)
        let watched: [String] = store.ledger.alerts.watches.sorted().map(\.event.uniqueID)
        #expect(watched == (isUpgraded ? ["reused"] : ["late", "reused"]))
        try store.validate()
    }

    @Test(arguments: [false, true])
    func `a run counts once for all its rules only after the report`(countsRuns: Bool) throws {
        let rules: [String] = (1...10).map { Self.hung.replacing("1 h", with: "\($0) h") }
        var store = try Store(rules.joined())
        if countsRuns { try store.report([.countRuns]) }
        try store.post(ids("run", 1_001))
        let expected: WatchUsage =
            countsRuns
            ? WatchUsage(runs: 1_001, watches: 10_010, watchLimit: 100_000)
            : WatchUsage(runs: 1_000, watches: 10_000, watchLimit: 10_000)
        #expect(store.ledger.watchUsage == expected)
        #expect(store.book.notifications.map(\.state) == (countsRuns ? [] : [.heldBack]))
        try store.validate()
    }

    @Test func `stops are bounded, and an erasure removes its own`() throws {
        var stops = RecentStops()
        let (count, time): (UInt64, Timestamp) = (UInt64(AlertLimits.stops), .absent)
        for id in 0..<(2 * count) { stops.insert(id: id, startedAt: time) }
        #expect(stops.contains(id: count, startedAt: time))
        #expect(!stops.contains(id: count - 1, startedAt: time))
        var store = try Store(Self.hung)
        let before: Alerts = store.ledger.alerts
        try store.post(["a"], stops: true)
        #expect(store.ledger.alerts != before)
        store.ledger.eraseMail(about: Array("a".utf8), at: store.ledger.lastTimestamp)
        #expect(store.ledger.alerts == before)
    }

    @Test(arguments: [false, true])
    func `an edited rule keeps its watches, with the new time and recipients`(
        isUpgraded: Bool
    ) throws {
        var store = try Store(Self.hung, isUpgraded: isUpgraded)
        try store.post(["a"])
        try store.wait(seconds: 1_800)
        try store.set(Self.hung.replacing("1 h -> slack:ops", with: "2 h -> b@example.com"))
        try store.validate()
        try store.wait(seconds: 5_390)
        #expect(store.book.owed.isEmpty)
        try store.wait(seconds: 10)
        #expect(store.book.owed.map(\.order.recipient) == (isUpgraded ? ["b@example.com"] : []))
        #expect(store.alerted.allSatisfy { $0.rule.contains("2 h") })
        #expect(store.book.notifications.isEmpty)
    }

    @Test(
        arguments: [
            ("", ["a", "b"]), ("file_name is \"f\" and script_name is \"ONE\" and ", ["a"]),
            ("host_name contains \"h\" and ", ["a", "b"]), ("file_name contains \"f\" and ", []),
            ("notes contains \"x\" and ", []),
        ] as [(String, [String])])
    func `a watch moves to a rule that is known to match, or is counted`(
        conditions: String, kept: [String]
    ) throws {
        // Two rules watch each event, which the new one must do once.
        var store = try Store(Self.hung + Self.hung.replacing("1 h", with: "2 h"))
        try store.post(["a"], script: "one")
        try store.post(["b"], script: "two")
        try store.set("alert = \(conditions)no stop_time after 3 h -> slack:ops")
        #expect(store.ledger.alerts.watches.sorted().map(\.event.uniqueID) == kept)
        let losses: [Notification] = store.book.notifications
        #expect(losses.map(\.state) == (kept.count == 2 ? [] : [.watchesDropped, .watchesDropped]))
        #expect(losses.allSatisfy { $0.reason.hasSuffix(": \(2 - kept.count)") })
        try store.validate()
        try store.post(["a", "b"], stops: true)
        #expect(store.ledger.alerts.watches.isEmpty)
    }

    @Test func `alerts that wait for one target crowd out neither mail nor other targets`() throws {
        var store = try Store(Self.errors)
        try store.post(["a"])
        let subject: MailSubject = try #require(store.book.owed.first).order.subject
        var book = MailBook()
        for recipient in ["slack:dead", "a@example.com", "teams:alive"] {
            for _ in 0..<1_100 {
                book.owe(MailOrder(recipient: recipient, subject: subject), at: .absent)
            }
        }
        #expect(book.owed.count == MailLimits.owed + 2 * AlertLimits.owedToTarget)
        #expect(
            book.notifications.map(\.recipient) == ["slack:dead", "a@example.com", "teams:alive"])
    }

    @Test func `only a target with owed alerts can be leased or paused`() throws {
        var store = try Store(Self.errors)
        try store.post(["a"])
        let until: Timestamp = store.ledger.lastTimestamp.advanced(byMicroseconds: 60_000_000)
        try store.report([
            .targetBusy("ops", until: until), .targetBusy("other", until: until),
            .targetBusy("ops", until: Timestamp(microseconds: .max)),
        ])
        #expect(store.book.targetPauses == [TargetPause(name: "ops", until: until)])
        #expect(store.ledger.directory.lease(of: .chat("other")) == nil)
        let claim: LeaseChange = store.book.leaseRecord(ofTarget: "ops")
            .change(.hold, by: Identifier(high: 1, low: 1))
        var body: [UInt8] = []
        DirectoryCommand(
            request: Identifier(high: 0, low: 0), author: TokenID(0),
            change: .directory(.leases([claim]))
        ).append(to: &body)
        try store.ledger.apply(store.log.entry(.directory, body))
        #expect(store.ledger.directory.heldLeases(at: until).map(\.subject) == [.chat("ops")])
        try store.validate()
    }
}
