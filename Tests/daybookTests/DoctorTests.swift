import Records
import Testing

@testable import ClientCommands

/// What `daybook doctor` finds in a cluster's state.
struct DoctorTests {
    private static let now = "2026-12-21T20:00:00.000000Z"

    /// An object of `members`, each with a comma behind it, and of those of `usual` that it lacks.
    private static func object(_ members: String, _ usual: [(name: String, value: String)])
        -> String
    {
        let rest = usual.filter { !members.contains("\"\($0.name)\":") }
        return "{" + members + rest.map { "\"\($0.name)\":\($0.value)" }.joined(separator: ",")
            + "}"
    }

    /// Three nodes of which the second is down, lags, or whatever `second` says.
    private func findings(
        second: String = "", others: String = "", root: String = "", serves: Bool = true
    ) throws -> [Finding] {
        func node(_ id: Int, _ more: String) -> String {
            Self.object(
                more,
                [
                    ("id", "\(id)"), ("address", "\"10.0.0.\(id):7401\""), ("reachable", "true"),
                    ("protocol", "5"), ("log_bytes", "1000000"), ("disk_free_bytes", "1000000000"),
                    ("disk_total_bytes", "2000000000"), ("disk_watermark_bytes", "100000000"),
                    ("disk_low", "false"), ("damaged_entries", "\"\""), ("repaired_chunks", "0"),
                    ("repaired_entries", "0"), ("log_ahead_ms", "0"), ("member", "\"voter\""),
                    ("disk_went_back", "false"), ("lag_entries", "0"),
                ])
        }
        let text = Self.object(
            root,
            [
                ("leader", "1"), ("serves", "\(serves)"), ("next_sequence", "1000"),
                ("compaction", "{\"run\":null,\"pending_erasures\":0}"), ("sinks", "[]"),
                ("upgrade", "{\"rules\":3,\"newest_rules\":3,\"waits_for\":[]}"),
                ("mail", "{\"owed\":0,\"oldest_owed_at\":null,\"unread_notifications\":0}"),
                ("nodes", "[\(node(1, others)),\(node(2, second)),\(node(3, others))]"),
            ])
        let now = try #require(EventTimes.moment(Self.now))
        var examination = ClusterExamination(
            try JSONAnswer(Array(text.utf8)), flags: " --to http://g:7400", now: now)
        examination.look()
        return examination.findings
    }

    @Test(arguments: [10, 90]) func `a certificate is named weeks ahead`(days: Int) throws {
        let found = try findings(
            root:
                #""certificates":[{"holder":"a","expires_at":"2027-01-01","days_left":\#(days)}],"#)
        let expected = days == 10 ? ["The certificate of a runs out on 2027-01-01."] : []
        #expect(found.map(\.problem) == expected)
    }

    @Test func `a cluster without trouble has no findings`() throws {
        #expect(try findings().isEmpty)
    }

    @Test(arguments: [
        ("\"reachable\":false,", "node-silent"), ("\"disk_went_back\":true,", "disk-went-back"),
        ("\"lag_entries\":5000,", "node-lags"), ("\"disk_low\":true,", "disk-full"),
        ("\"takeover\":{\"fetched_bytes\":1,\"total_bytes\":9},", "node-taking-over"),
        ("\"damaged_entries\":\"5-9\",", "damage-under-repair"),
        ("\"repaired_chunks\":2,", "disk-damages"), ("\"clock_ahead_ms\":-5000,", "clock-apart"),
        ("\"protocol\":4,", "release-older"),
    ])
    func `trouble of one node is found, with a command that helps`(
        member: String, name: String
    ) throws {
        let found = try findings(second: member)
        #expect(found.map(\.name) == [name])
        #expect(found.first?.node == "2")
    }

    @Test(arguments: [
        (
            "\"compaction\":{\"run\":{\"id\":7,\"policy\":\"latest\",\"state\":\"no-majority\","
                + "\"segments\":3,\"done_segments\":1}},", "compaction-failed"
        ),
        ("\"mail\":{\"owed\":3,\"oldest_owed_at\":\"2026-12-21T19:00:00.000000Z\"},", "mail-stuck"),
        ("\"mail\":{\"owed\":0,\"unread_notifications\":2},", "notifications-unread"),
        (
            "\"sinks\":[{\"name\":\"siem\",\"state\":\"failing\",\"behind\":4,\"reason\":\"503\"}],",
            "sink-failing"
        ),
        ("\"upgrade\":{\"rules\":2,\"newest_rules\":3,\"waits_for\":[]},", "upgrade-unfinished"),
        (
            "\"doubted_settings\":[{\"message\":\"m\",\"command\":\"daybook application update a\"}],",
            "setting-doubtful"
        ),
    ])
    func `trouble of the cluster is found`(member: String, name: String) throws {
        #expect(try findings(root: member).map(\.name) == [name])
    }

    @Test func `mail that is owed for a moment, and a sink that has all, are no trouble`() throws {
        let mail = "\"mail\":{\"owed\":3,\"oldest_owed_at\":\"2026-12-21T19:59:00.000000Z\"},"
        let sink = "\"sinks\":[{\"name\":\"siem\",\"state\":\"waiting\",\"behind\":0}],"
        #expect(try findings(root: mail + sink).isEmpty)
    }

    @Test func `how many nodes may be lost is said`() throws {
        let one = try #require(try findings(second: "\"reachable\":false,").first)
        #expect(one.meaning.contains("If one more node fails, writes stop"))
        let none = try findings(
            second: "", others: "\"reachable\":false,", root: "\"leader\":null,", serves: false)
        #expect(none.map(\.name) == ["no-majority", "node-silent", "node-silent"])
    }

    @Test func `an entry that is damaged on every node cannot be mended`() throws {
        let found = try findings(
            second: "\"damaged_entries\":\"8-20\",", others: "\"damaged_entries\":\"1-9\",")
        #expect(found.map(\.name) == Array(repeating: "damage-unmended", count: 3))
    }

    @Test func `a disk that fills up is told of when its history is known`() throws {
        let answer = try JSONAnswer(
            Array(
                ("{\"next_sequence\":1000,\"nodes\":[{\"id\":1,\"reachable\":true,\"log_bytes\":1000000,"
                    + "\"disk_free_bytes\":11000000,\"disk_total_bytes\":1,\"disk_watermark_bytes\":1000000}]}")
                    .utf8))
        let now = try #require(EventTimes.moment(Self.now))
        var examination = ClusterExamination(answer, flags: "", now: now)
        examination.look(atGrowth: nil)
        examination.look(atGrowth: 100)
        #expect(examination.findings.isEmpty)
        // 2,000 events a day of 1,000 bytes each, and room for 10,000.
        examination.look(atGrowth: 2_000)
        #expect(examination.findings.map(\.name) == ["disk-fills"])
        #expect(examination.findings[0].problem.contains("full in 5 days"))
    }

    @Test func `words are quoted as a shell reads them`() {
        #expect(ShellWord.quoted("http://a:7400,http://b:7400") == "http://a:7400,http://b:7400")
        #expect(ShellWord.quoted("it's here") == "'it'\\''s here'")
        #expect(ShellWord.quoted("") == "''")
    }

    @Test func `ranges of entries are read and compared`() {
        #expect(EntryRanges("").isEmpty)
        #expect(EntryRanges("1-8 20-30").overlaps(EntryRanges("30-31")))
        #expect(!EntryRanges("1-8 20-30").overlaps(EntryRanges("9-19")))
    }
}
