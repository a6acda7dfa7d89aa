import Bytes
import JSON
import Records
import Testing

@testable import Delivery
@testable import Ledger

@Suite struct NoticeTextTests {
    private typealias Samples = NoticeSamples

    private static let failure: String = #"[{"outcome":"failed","message":"Record is in use"}]"#

    private static func text(
        _ items: [IncidentNotice.Item], records: [[UInt8]] = [Samples.record(), Samples.record()]
    ) throws -> MailText {
        MailText(
            Samples.order(items), user: nil, console: Samples.console,
            context: try Samples.context(records))
    }

    private static func body(
        _ items: [IncidentNotice.Item], kind: Sink.Kind, _ context: NoticeContext, copies: Int = 1
    ) throws -> [UInt8] {
        ChatEncoder.request(
            Array(repeating: Samples.mail(7, items), count: copies), kind: kind,
            try SinkSecret("https://hooks.example.com/x", of: kind),
            cluster: Identifier(high: 1, low: 2),
            console: "https://example.com/\(String(repeating: "c", count: 360))/", context: context,
            at: Samples.start
        ).body
    }

    @Test func `a mail says what, since when, where and what is usual`() throws {
        let item: IncidentNotice.Item = Samples.item {
            ($0.count, $0.usualMicroseconds) = (3, 45_000_000)
        }
        #expect(
            try Self.text([item]).body == """
                Nightly import failed on fm1
                  What: 3 runs in a row failed.
                  Since: 2026-11-24 03:11:25+00:00 (UTC)
                  Where: host fm1, file Invoices, application planox2
                  Usual: a run takes 45 s
                  Monitor: nightly, incident 1
                  Open the run: https://daybook.example.com/console/#/event/run%2f1

                Open the monitors: https://daybook.example.com/console/#/monitors

                """)
    }

    @Test(arguments: [ScriptProblem.overdue, .hung, .failing])
    func `a missing event is not blamed on the job while the disks are full`(
        _ problem: ScriptProblem
    ) throws {
        var context = try Samples.context([Samples.record()])
        context.areDisksFull = true
        let order = Samples.order([Samples.item(problem)])
        let body = MailText(order, user: nil, console: nil, context: context).body
        #expect(body.contains("own disks are full") == (problem != .failing))
    }

    @Test(arguments: [ScriptProblem.overdue, .hung, .failing], [false, true])
    func `a message names damage that may hide a run`(_ problem: ScriptProblem, hasDamage: Bool)
        throws
    {
        var context = try Samples.context([Samples.record()])
        context.hasDamage = hasDamage
        let order = Samples.order([Samples.item(problem)])
        let body = MailText(order, user: nil, console: nil, context: context).body
        #expect(body.contains("events are damaged") == hasDamage)
    }

    @Test func `subjects differ by problem and news`() throws {
        let cases: [(item: IncidentNotice.Item, subject: String)] = [
            (Samples.item(.overdue), "Nightly import did not run"),
            (Samples.item(.hung), "Nightly import hangs on fm1"),
            (Samples.item(.slower), "Nightly import took too long on fm1"),
            (Samples.item(.slower) { $0.recentMicroseconds = 1 }, "Nightly import is slower"),
            (Samples.item(news: .reminder), "Reminder: Nightly import failed on fm1"),
            (Samples.item(news: .closed, ending: .recovered), "Recovered: Nightly import on fm1"),
            (
                Samples.item(news: .passed, ending: .recovered),
                "Nightly import failed on fm1, and has recovered"
            ),
            (Samples.item(.hung, ending: .dismissed), "Dismissed: Nightly import hung on fm1"),
            (Samples.item(.overdue, ending: .withdrawn), "Withdrawn: Nightly import did not run"),
            (
                Samples.item(ending: .monitorChanged),
                "Monitor changed: Nightly import failed on fm1"
            ),
            (
                Samples.item(.overdue, news: .passed, ending: .withdrawn) { $0.dueAt = nil },
                "No longer watched: Nightly import"
            ),
            (Samples.item(news: .test), "Test of the monitor nightly"),
        ]
        for (item, subject) in cases { #expect(try Self.text([item]).subject == subject) }
    }

    @Test func `a recovery claims no more than its run shows`() throws {
        let hung: IncidentNotice.Item = Samples.item(.hung, news: .closed, ending: .recovered)
        let failed: MailText = try Self.text(
            [hung], records: [Samples.record(), Samples.record(notes: Self.failure)])
        #expect(failed.subject == "Ended with a failed run: Nightly import hung on fm1")
        let item: IncidentNotice.Item = Samples.item(news: .closed, ending: .recovered)
        let host: MailText = try Self.text(
            [item], records: [Samples.record(), Samples.record(host: "fm2")])
        #expect(host.subject == "Ended by a good run on fm2: Nightly import failed on fm1")
        let script: MailText = try Self.text(
            [item], records: [Samples.record(), Samples.record(script: "Other")])
        #expect(script.subject == "Recovered: monitor nightly")
    }

    @Test func `a removed run is told from one that could not be read`() throws {
        let removed: MailText = try Self.text([Samples.item()], records: [])
        let unread = MailText(Samples.order([Samples.item()]), user: nil)
        #expect(removed.subject == "Monitor nightly: a script failed")
        #expect(removed.body.contains("was erased") && !removed.body.contains("#/event"))
        #expect(unread.body.contains("could not be read") && !unread.body.contains("erased"))
    }

    @Test(arguments: [false, true])
    func `the reason always goes out, and the last lines of output on request`(isRequested: Bool)
        throws
    {
        let item: IncidentNotice.Item = Samples.item(includesNotes: isRequested)
        let output = (1...400).map { "\($0)\\n" }.joined() + "No space left\\n"
        let notes = #"[{"outcome":"failed","message":"Record is in use","output":"\#(output)"}]"#
        let records: [[UInt8]] = [Samples.record(notes: notes)]
        var texts: [String] = [try Self.text([item], records: records).body]
        for kind in [Sink.Kind.slack, .teams, .json] {
            let body: [UInt8] = try Self.body([item], kind: kind, try Samples.context(records))
            texts.append(String(decoding: body, as: UTF8.self))
        }
        for text in texts {
            #expect(
                text.contains("Record is in use") && text.contains("No space left") == isRequested)
        }
        #expect(texts[0].contains("\n  | 400\n  | No space left\n") == isRequested)
    }

    @Test func `a summary's subject has the news of each kind`() throws {
        let items: [IncidentNotice.Item] = (1...4).map { (number: UInt64) in
            Samples.item(ending: number == 4 ? .dismissed : nil, subject: number) {
                $0.run = Sequence(number)
            }
        }
        #expect(
            try Self.text(items, records: ["a", "b", "c", "d"].map { Samples.record(script: $0) })
                .subject
                == "fm1: 3 jobs failed; Dismissed: d failed on fm1")
    }

    @Test func `a subject leaves out the end of a problem that is back`() throws {
        let items = [Samples.item(news: .closed, ending: .dismissed), Samples.item()]
        #expect(try Self.text(items).subject == "Nightly import failed on fm1")
    }

    @Test func `a job's incidents share one entry, whose fields do not repeat its title`() throws {
        let items = [
            Samples.item(.hung, news: .closed, ending: .recovered, subject: 3), Samples.item(),
            Samples.item(subject: 2),
        ]
        let context = try Samples.context([
            Samples.record(notes: Self.failure), Samples.record(notes: Self.failure),
        ])
        let text = NoticeText(IncidentNotice(sender: "", items), context, console: nil)
        #expect(text.subject == "Nightly import failed on fm1")
        #expect(
            text.chatEntries.map { $0.fields.map(\.name) } == [
                ["Failure", "Since", "Where", "Monitor"]
            ])
        #expect(text.mailBody.contains("incident 1; nightly, incident 2; nightly, incident 3"))
    }

    @Test func `a list on a phone has each job's reason and time`() throws {
        let items = (1...2).map { number in
            Samples.item(subject: number) { $0.run = Sequence(number) }
        }
        let context = try Samples.context(
            ["a", "b"].map { Samples.record(script: $0, notes: Self.failure) })
        let body = String(decoding: try Self.body(items, kind: .ntfy, context), as: UTF8.self)
        #expect(
            body.hasSuffix(
                "b failed on fm1\nFailure: Record is in use\nSince: 2026-11-24 03:11:25+00:00 (UTC)"
            ))
    }

    @Test func `Daybook's own problem has a short title, whole sentences and the host's time`()
        throws
    {
        let sentence = String(repeating: "word ", count: 30) + "end."
        let finding = LastingFinding(
            .init(kind: "k"), problem: "Daybook failed: \(sentence)",
            meaning: "\(sentence) \(sentence)", command: "", since: Samples.start)
        var context = NoticeContext()
        context.hostOffset = { _ in 3_600 }
        let notice = try #require(FindingNotice([.init(finding)], to: "ntfy:a", sender: ""))
        let entry = FindingNoticeText(notice, context, console: nil).chatEntries(for: .ntfy)[0]
        #expect(entry.title == "Daybook: The server failed.")
        #expect(
            entry.fields.map(\.value) == [
                sentence, sentence, sentence, "2026-11-24 04:11:25+01:00",
            ])
    }

    @Test func `a summary counts what it does not list`() throws {
        let items: [IncidentNotice.Item] = (1...30).map { (number: UInt64) -> IncidentNotice.Item in
            Samples.item(ending: number > 25 ? .recovered : nil, subject: number)
        }
        let text: MailText = try Self.text(items)
        #expect(
            text.subject == "Nightly import failed on fm1, and 10 more incidents")
        #expect(text.body.contains("\nNot listed here: 5 open incidents, 5 ended\n"))
        let entries: [ChatEntry] = NoticeText(
            IncidentNotice(sender: "", items), NoticeContext(), console: nil
        ).chatEntries
        #expect(entries.count == ChatEntry.limit)
        #expect(entries[0].fields.map(\.value) == ["16 open incidents, 5 ended"])
    }

    @Test(arguments: ["\"", "&", "\u{0}\n", "ü@"])
    func `the largest messages stay within the services' limits`(piece: String) throws {
        let name = String(repeating: piece, count: 60)
        var notes: [UInt8] = Array(#"[{"outcome":"failed","message":"#.utf8)
        JSONWriter.append(String(repeating: piece, count: 2_000), to: &notes)
        let record: [UInt8] = Samples.record(
            script: name, host: name, notes: String(decoding: notes, as: UTF8.self) + "}]")
        let context: NoticeContext = try Samples.context([record, record])
        for problem in ScriptProblem.allCases {
            let item: IncidentNotice.Item = Samples.item(
                problem, news: .passed, ending: .recovered, includesNotes: true
            ) {
                ($0.count, $0.usualMicroseconds, $0.limitMicroseconds) = (.max, .max, .max)
                $0.dueAt = Timestamp(microseconds: .max)
            }
            let fieldCount: Int = IncidentText(item, context).fields.count
            let teams: [UInt8] = try Self.body([item], kind: .teams, context, copies: 10)
            let json: [UInt8] = try Self.body([item], kind: .json, context)
            var document = JSONDocument()
            try document.parse(teams.span)
            try document.parse(json.span)
            #expect(fieldCount <= 9 && teams.count <= TeamsEncoder.messageBytes)
            let mail = MailText(Samples.order([item]), user: nil, context: context)
            #expect(mail.body.utf8.count { $0 < 0x20 } == fieldCount + 1)
        }
    }

    @Test func `a start that nobody could read gives way to the time of the incident`() throws {
        let text: MailText = try Self.text(
            [Samples.item()], records: [Samples.record(startedAt: .absent)])
        #expect(text.body.contains("Noticed: 2026-11-24 03:16:25+00:00 (UTC)"))
    }

    @Test func `a monitor's sender comes before that of the rules`() throws {
        let text: MailText = try Self.text([Samples.item()])
        func letter(_ rules: MailRules, from: String) throws -> MailLetter {
            try MailLetter(name: "m", recipient: "a@b.c", text: text, rules: rules, from: from)
        }
        let rules = try MailRules("from = Rules <rules@b.c>")
        #expect(try letter(rules, from: "").sender == "rules@b.c")
        let own: MailLetter = try letter(rules, from: "own@b.c")
        #expect(own.sender == "own@b.c" && own.senderName.isEmpty)
        #expect(try letter(MailRules.none, from: "Ops <own@b.c>").senderName == "Ops")
        #expect(throws: MailFailure.self) { try letter(MailRules.none, from: "") }
    }
}
