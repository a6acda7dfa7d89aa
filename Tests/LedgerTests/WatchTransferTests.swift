import Bytes
import Records
import Testing

@testable import Ledger

/// Edits of the rules, against the same edit of a plain list.
@Suite struct WatchTransferTests {
    /// The result that logs depend on, computed without indexes or shared texts.
    private struct ListTransfer {
        var watches: [AlertWatch]
        var losses: [MailChange] = []
        private var overflow: [MailChange] = []

        init(
            _ old: [AlertWatch], from before: MailRules, to after: MailRules, limit: Int,
            reportsLimit: Bool
        ) {
            var handled: [String] = after.alerts.map(\.text)
            let added: [AlertRule] = after.alerts.filter { (rule: AlertRule) -> Bool in
                rule.delay != nil && !before.alerts.contains { $0.text == rule.text }
            }
            watches = old.filter { handled.contains($0.rule) }
            for (offset, rule) in before.alerts.enumerated() where !handled.contains(rule.text) {
                handled.append(rule.text)
                var lost: UInt32 = 0
                for watch in old where watch.rule == rule.text {
                    let matching: [AlertRule] = added.filter {
                        $0.isKnown(toMatch: watch.event, matchedBy: rule)
                    }
                    let placed: [Bool] = matching.map {
                        place(watch, from: rule, to: $0, limit: limit)
                    }
                    if matching.isEmpty || !reportsLimit && !placed.contains(true) { lost += 1 }
                }
                let name: String = "alert \(offset + 1) of the previous rules"
                if lost > 0 { losses.append(.watchesDropped(rule: name, count: lost)) }
            }
            if reportsLimit { losses += overflow.prefix(1) }
            watches = watches.enumerated()
                .sorted { ($0.element.endsAt, $0.offset) < ($1.element.endsAt, $1.offset) }
                .map(\.element)
        }

        private mutating func place(
            _ watch: AlertWatch, from old: AlertRule, to rule: AlertRule, limit: Int
        ) -> Bool {
            let id: String = watch.event.uniqueID
            if watches.contains(where: {
                $0.rule == rule.text && $0.event.uniqueID.hasSameBytes(as: id)
            }) {
                return true
            }
            var event: AlertedEvent = watch.event
            event.rule = rule.text.cut(toBytes: AlertedEvent.textBytes)
            guard watches.count < limit else {
                let reason: String =
                    "the edited rules need more than the limit of \(limit) watches (one for each "
                    + "run and rule)"
                overflow.append(
                    .notWatched(rule: event.rule, sequence: event.sequence, reason: reason))
                return false
            }
            let shift = Int64((rule.delay ?? 0) - (old.delay ?? 0))
            watches.append(
                AlertWatch(
                    endsAt: Timestamp(microseconds: watch.endsAt.microseconds + shift),
                    event: event, recipients: rule.recipients, rule: rule.text))
            return true
        }
    }

    /// Both spellings of an accent; a field that events do not keep; more than alerts quote.
    private static let conditions: [String] = [
        "host_name is \"h0\"", "host_name contains \"h\"", "script_name is \"s1\"",
        "file_name is \"\u{FC}\"", "file_name is \"u\u{308}\"",
        "notes contains \"\(String(repeating: "x", count: 250))\"",
    ]

    private func watch(
        run id: String, sequence: Int, rule: AlertRule, second: Int
    ) throws -> AlertWatch {
        var bytes: [UInt8] = []
        bytes.append(counted: rule.text.cut(toBytes: AlertedEvent.textBytes))
        bytes.append(littleEndian: UInt64(sequence))
        bytes.append(littleEndian: UInt32(1))
        for text in ["planox2", id, "s\(sequence % 3)", "h\(sequence % 2)", "", ""] {
            bytes.append(counted: text)
        }
        var cursor = ByteCursor(0..<bytes.count)
        return AlertWatch(
            endsAt: Timestamp(microseconds: Int64(second * 1_000_000 + (rule.delay ?? 0))),
            event: try AlertedEvent(&cursor, bytes.span), recipients: rule.recipients,
            rule: rule.text)
    }

    /// Strings that are equal can have other bytes.
    private func bytes(_ watches: [AlertWatch]) -> [UInt8] {
        var bytes: [UInt8] = []
        for watch in watches {
            bytes.append(littleEndian: watch.endsAt.microseconds)
            watch.event.append(to: &bytes)
            bytes.append(texts: watch.recipients + [watch.rule])
        }
        return bytes
    }

    private func drawRules(after old: MailRules, _ random: inout RandomSource) throws -> MailRules {
        var texts: [String] = []
        for rule in old.alerts where random.below(3) == 0 {
            let respelled: String = rule.text.replacing("\u{FC}", with: "u\u{308}")
            texts.append(random.below(2) == 0 ? rule.text : respelled)
        }
        for _ in 0...random.below(4) {
            var parts: [String] = []
            for _ in 0..<random.below(3) {
                parts.append(Self.conditions[random.below(Self.conditions.count)])
            }
            parts.append(
                random.below(8) == 0
                    ? "longer than 1 s" : "no stop_time after \(1 + random.below(3)) s")
            let text: String = parts.joined(separator: " and ") + " -> slack:t\(random.below(2))"
            texts += [String](repeating: text, count: random.below(6) == 0 ? 2 : 1)
        }
        return try MailRules(texts.map { "alert = \($0)\n" }.joined())
    }

    @Test(arguments: [false, true], 1...4 as ClosedRange<UInt64>)
    func `edits give the bytes and reports of a plain list`(reportsLimit: Bool, seed: UInt64) throws
    {
        var random = RandomSource(seed: seed)
        var (table, rules): (WatchTable, MailRules) = (WatchTable(), MailRules.none)
        for round in 0..<60 {
            for number in 0..<6 {
                let id: String = "\(random.below(5))" + ["\u{FC}", "u\u{308}"][random.below(2)]
                for rule in rules.alerts where rule.delay != nil && random.below(3) > 0 {
                    guard !table.rules(watching: id, .v4).contains(rule.text) else { continue }
                    let second: Int = random.below(3)
                    table.insert(
                        try watch(run: id, sequence: 6 * round + number, rule: rule, second: second)
                    )
                }
            }
            let edited: MailRules = try drawRules(after: rules, &random)
            let limit: Int = 5 + random.below(40)
            let expected = ListTransfer(
                table.sorted(), from: rules, to: edited, limit: limit, reportsLimit: reportsLimit)
            let transfer = WatchTransfer(
                &table, from: rules, to: edited, limit: limit, reportsLimit: reportsLimit)
            rules = edited
            try #require(transfer.losses == expected.losses)
            try #require(bytes(table.sorted()) == bytes(expected.watches))
            #expect(table.count == expected.watches.count)
            #expect(table.runCount == WatchTable(expected.watches).runCount)
            var drained: WatchTable = table
            var ended: [AlertWatch] = []
            while let first = drained.popFirst(endedBy: Timestamp(microseconds: .max)) {
                ended.append(first)
            }
            try #require(ended == expected.watches)
        }
    }

    @Test func `an edit's indexing and comparing grow with the runs, not with their watches`()
        throws
    {
        func rules(_ condition: String, hours: ClosedRange<Int>) -> String {
            hours.map { "alert = \(condition)no stop_time after \($0) h -> slack:ops\n" }.joined()
        }
        let runCount: Int = 500
        let before = try MailRules(rules("", hours: 1...10))
        let after = try MailRules(
            rules("host_name contains \"h\" and ", hours: 11...19) + rules("", hours: 20...20)
                + rules("host_name is \"other\" and ", hours: 1...2))
        var table = WatchTable()
        for run in 0..<runCount {
            for rule in before.alerts {
                table.insert(try watch(run: "\(run)", sequence: run, rule: rule, second: run))
            }
        }
        let visits: Int = table.visitCount
        let transfer = WatchTransfer(
            &table, from: before, to: after, limit: 10 * runCount, reportsLimit: true)
        #expect(transfer.losses.isEmpty && table.count == 10 * runCount)
        #expect(table.visitCount - visits <= 3 * runCount)
        #expect(transfer.comparisonCount == 11 * runCount)
        #expect(table.runs.allSatisfy { $0.events.count == 1 })
    }

    @Test func `a run keeps no more revisions than it has watches`() throws {
        let rules: [AlertRule] = try MailRules(
            ["1 s", "1 d"].map { "alert = no stop_time after \($0) -> slack:ops\n" }.joined()
        ).alerts
        var table = WatchTable([
            try watch(run: "a", sequence: 0, rule: rules[1], second: 0)
        ])
        for sequence in 1...20 {
            let short: AlertWatch = try watch(
                run: "a", sequence: sequence, rule: rules[0], second: sequence)
            table.insert(short)
            let ended: AlertWatch? = table.popFirst(endedBy: short.endsAt)
            #expect(ended == short)
        }
        #expect(table.runs.map(\.events.count) == [2])
        #expect(table.sorted().map(\.event.sequence.value) == [0])
    }
}
