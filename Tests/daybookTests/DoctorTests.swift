import Bytes
import Diagnosis
import JSON
import Records
import Testing

@testable import ClientCommands
@testable import CommandLine

/// Tests of the problems that `daybook doctor` finds in a cluster's state.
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
    /// The gateway's response has to show the same findings.
    private func findings(
        second: String = "", others: String = "", root: String = "", serves: Bool = true
    ) throws -> [Finding] {
        func node(_ id: Int, _ more: String) -> String {
            Self.object(
                more,
                [
                    ("id", "\(id)"), ("address", "\"10.0.0.\(id):7401\""), ("reachable", "true"),
                    ("protocol", "11"), ("log_bytes", "1000000"), ("disk_free_bytes", "1000000000"),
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
        let view = ClusterView(try JSONAnswer(Array(text.utf8)))
        let shown = ClusterView(
            try JSONAnswer(ClusterExamination(view, now: now).response.jsonBytes))
        let found = ClusterExamination(shown, flags: " --to http://g:7400", now: now).findings
        #expect(shown.findings.map(\.name) == found.map(\.name))
        #expect(shown.findings.map(\.problem) == found.map(\.problem))
        return found
    }

    @Test(arguments: [10, 90]) func `a certificate is named weeks ahead`(days: Int) throws {
        let found = try findings(
            root:
                #""certificates":[{"holder":"a","expires_at":"2027-01-01T00:00:00.000000Z","days_left":\#(days)}],"#
        )
        let expected = days == 10 ? ["The certificate of a runs out on 2027-01-01."] : []
        #expect(found.map(\.problem) == expected)
    }

    @Test func `a cluster without trouble has no findings`() throws {
        #expect(try findings().isEmpty)
    }

    private static func node(_ members: String) -> (String, String, String) {
        (members + ",", "", "")
    }
    private static func root(_ members: String) -> (String, String, String) {
        ("", "", members + ",")
    }
    private static let unreadForWeeks: String =
        #"{"name":"copy","oldest_unread_at":"\#(weeksAgo)"}"#
    private static func sink(_ members: String) -> (String, String, String) {
        root(#""sinks":[{"name":"siem",\#(members)}]"#)
    }
    private static func listed(_ kind: FindingKind) -> (String, String, String) {
        root(#""setup_findings":[{"finding":"\#(kind.rawValue)"}]"#)
    }
    private static func backup(_ members: String) -> (String, String, String) {
        root(
            #""backups":{"destinations":[{"succeeded_at":"2026-12-01T00:00:00.000000Z",\#(members)}]}"#
        )
    }

    private static let weeksAgo = "2026-12-01T19:00:00.000000Z"
    private static let noLeader = #""leader":null,"serves":false,"#
    private static let key = #""has_log_key":true,"log_key_id":"a","signed_events":5,"#
    private static let invited: String =
        #""member":"learner","invited":true,"reachable":false,"incarnation":null,"#
    private static let hostWithoutSettings: String = #""clients":{"hosts":[{"node":2,"setup":{}}]}"#

    private static func run(_ members: String) -> (String, String, String) {
        root(#""compaction":{"run":{\#(members)}}"#)
    }

    private static func late(_ kind: FindingKind) -> (String, String, String) {
        if kind == .backupLate { return backup(#""late_at":"2026-12-03T00:00:00.000000Z""#) }
        let copy = #"{"since":"\#(weeksAgo)","lacks_since":"\#(weeksAgo)","age_seconds":1731600}"#
        return root(#""backups":{"copies":[\#(copy)]}"#)
    }

    private static func senders(isKnown: Bool) -> String {
        isKnown
            ? #""failing_senders":[{"application":"a","count":10}]"#
            : #""unknown_senders":[{"address":"10.0.0.9","count":10}]"#
    }

    /// The members of the second node, of the others, and of the root that show a kind of trouble.
    private static func trouble(_ kind: FindingKind) -> (String, String, String) {
        switch kind {
        case .noMajority: ("", #""reachable":false,"#, noLeader)
        case .noLeader: ("", "", noLeader)
        case .leaderNotServing: root(#""serves":false"#)
        case .leaderUnreached: (#""reachable":false,"#, "", noLeader + #""unreached_leader":2,"#)
        case .nodeSilent: node(#""reachable":false"#)
        case .nodeCutOff: node(#""answers_leader":false"#)
        case .nodeStalled: node(#""stalled":true"#)
        case .nodeTakingOver: node(#""takeover":{"fetched_bytes":1,"total_bytes":9}"#)
        case .nodeLags: node(#""lag_entries":5000"#)
        case .linkDown: node(#""does_not_hear":[3]"#)
        case .voterMissing: node(#""member":"learner""#)
        case .learnerWaiting: ("", invited, "")
        case .hostUnusable: root(#""clients":{"hosts":[{"node":2,"state":"name-missing"}]}"#)
        case .sharedNameIncomplete: root(#""clients":{"only_listed":1}"#)
        case .hostExcluded: root(#""host_excluded":"removed""#)
        case .clusterReplaced: node(#""reachable":false,"restored_as_new_cluster":true"#)
        case .oldClusterRuns: node(#""old_hosts":[{"id":1,"address":"10.0.1.1"}]"#)
        case .hostNotJoined, .volumeReplaced, .volumeTemporary, .httpsIncomplete: listed(kind)
        case .settingsDiffer: root(#""shared_settings":["A"],"# + hostWithoutSettings)
        case .diskWentBack: node(#""disk_went_back":true"#)
        case .damageUnmended: (#""damaged_entries":"5-9","#, #""damaged_entries":"1-6","#, "")
        case .damageUnderRepair: node(#""damaged_entries":"5-9""#)
        case .diskDamages: node(#""repaired_chunks":2"#)
        case .filesAltered: node(#""alteration":"event 5 differs""#)
        case .eventsDiffered: node(#""differed_from":5"#)
        case .logDiverged: node(#""answers_leader":false,"refused_disks":[1,3]"#)
        case .logSetAside: node(#""set_aside":[{"path":"a","by":"repair"}]"#)
        case .erasureUnfinished: node(#""set_aside":[{"path":"a","may_hold_erased":true}]"#)
        case .witnessConflict: root(#""witnesses":[{"name":"w","conflict_events":9}]"#)
        case .witnessFailing: root(#""witnesses":[{"name":"w","failures":3}]"#)
        case .logKeyMissing: (#""has_log_key":false,"#, key, "")
        case .logKeysDiffer: (#""has_log_key":true,"log_key_id":"b","#, key, "")
        case .signingStalled: (key, key + #""signing_stalled":true,"#, "")
        case .diskFull: node(#""disk_low":true"#)
        case .roomNeeded: node(#""needs_room":{"for":"erasure","bytes":9}"#)
        case .diskFills: node(#""days_left":4,"space":{"growth_seconds":86400}"#)
        case .clockApart: node(#""clock_ahead_ms":-5000"#)
        case .logAhead: ("", #""log_ahead_ms":5000,"#, "")
        case .certificateRunsOut: root(#""certificates":[{"holder":"a","days_left":3}]"#)
        case .backupMissing: root(#""backups":{},"retention":{"oldest_event":{"sequence":1}}"#)
        case .backupFailed: backup(#""failure":"full""#)
        case .backupLate, .copyLate: late(kind)
        case .compactionFailed: run(#""policy":"latest","state":"no-majority","segments":3"#)
        case .compactionHeldUp: run(#""waited_for":[{"unread_since":"\#(weeksAgo)"}]"#)
        case .retentionSuspended: root(#""retention":{"suspended_by":"restore"}"#)
        case .erasuresPending: root(#""erasures_wait_since":"2026-12-21T19:00:00.000000Z""#)
        case .mailFailing: root(#""last_mail_error":"the mail server refused the login""#)
        case .mailStuck: root(#""mail":{"owed":3,"oldest_owed_at":"2026-12-21T19:00:00.000000Z"}"#)
        case .notificationsUnread: root(#""mail":{"owed":0,"unread_notifications":2}"#)
        case .monitorUnevaluated: root(#""alerting":{"monitor_problem":"It cannot work."}"#)
        case .messageRefused: root(#""alerting":{"refusing_targets":[{"name":"a","error":"b"}]}"#)
        case .targetFailing: root(#""alerting":{"failing_targets":[{"name":"a","error":"b"}]}"#)
        case .sinkSkipped: sink(#""state":"delivering","behind":0,"skipped":2"#)
        case .sinkPaused, .sinkWaiting: sink(#""state":"\#(kind.sinkState)","behind":4"#)
        case .sinkFailing: sink(#""state":"failing","behind":4,"reason":"503""#)
        case .subscriptionOverdue: root(#""overdue_subscriptions":[\#(unreadForWeeks)]"#)
        case .gatewayLacksLibcurl: root(#""gateway_library_error":"no libcurl""#)
        case .targetUnreadable: root(#""unreadable_targets":["ops"]"#)
        case .tokensOfAbsentUsers: root(#""tokens_of_absent_users":{"count":1,"first":["1"]}"#)
        case .revokedTokenTried: root(#""revoked_tokens_tried":{"count":1,"first":["fm1"]}"#)
        case .eventsRefused, .senderUnknown: root(senders(isKnown: kind == .eventsRefused))
        case .signInFailing: root(#""sign_in_error":"invalid_client""#)
        case .releaseOlder: node(#""protocol":10"#)
        case .upgradeUnfinished: root(#""upgrade":{"rules":2,"newest_rules":3,"waits_for":[]}"#)
        case .addressUnrecorded: node(#""reaches_elsewhere":[{"id":3,"address":"10.0.0.9:7401"}]"#)
        case .settingDoubtful: root(#""doubted_settings":[{"message":"m","command":"daybook x"}]"#)
        }
    }

    @Test(arguments: FindingKind.allCases)
    func `each kind of trouble is found, and nothing else`(kind: FindingKind) throws {
        let (second, others, root) = Self.trouble(kind)
        let found = try findings(second: second, others: others, root: root)
        let alsoSilent = kind == .noMajority ? ["node-silent"] : []
        #expect(Set(found.map(\.name)) == Set([kind.rawValue] + alsoSilent))
    }

    @Test(arguments: FindingKind.allCases)
    func `advice for a container names nothing of systemd or the package`(kind: FindingKind) throws
    {
        let (second, others, root) = Self.trouble(kind)
        let container = #""serve":true,"installation":{"container":true,"host_list":true},"#
        let found = try findings(second: second, others: others, root: root + container)
        #expect(!found.isEmpty)
        for text in found.map({ $0.meaning + " " + $0.command }) {
            for word in [
                "systemctl", "journalctl -u", ".conf", "daybook host", "cron", "sudo",
            ] {
                #expect(!text.contains(word), "\(text)")
            }
        }
    }

    @Test func `mail that is owed for a moment, and a sink that has all, are no trouble`() throws {
        let mail = "\"mail\":{\"owed\":3,\"oldest_owed_at\":\"2026-12-21T19:59:00.000000Z\"},"
        let sink = "\"sinks\":[{\"name\":\"siem\",\"state\":\"waiting\",\"behind\":0}],"
        #expect(try findings(root: mail + sink).isEmpty)
    }

    @Test func `a replaced cluster without a majority advises starting nothing`() throws {
        let found = try findings(
            second: #""reachable":false,"restored_as_new_cluster":true,"#,
            others: #""reachable":false,"#, root: Self.noLeader + #""clients":{"only_listed":2},"#)
        #expect(found.map(\.name) == ["cluster-replaced"])
    }

    @Test(arguments: ["10.0.1.1", "127.0.0.1", "::1", ""])
    func `no command stops an old host whose address may be the new one's`(address: String) throws {
        let found = try findings(
            second: #""old_hosts":[{"id":1,"address":"\#(address)"}],"#,
            root: #""serve":true,"installation":{"packaged":true},"#)
        #expect(found.map(\.command.isEmpty) == [address != "10.0.1.1"])
    }

    @Test func `mail that a mute holds is not stuck`() throws {
        let mail = #""mail":{"owed":1,"oldest_owed_at":"2026-12-21T19:00:00.000000Z","#
        #expect(try findings(root: mail + #""oldest_unmuted_at":null},"#).isEmpty)
    }

    @Test func `advice for one process names its service, and no node's address`() throws {
        let found: [Finding] = try findings(
            second: #""lag_entries":5000,"#, others: #""last_index":6000,"#,
            root: #""one_process":true,"#)
        #expect(found.map(\.command) == ["journalctl -u daybook-serve -n 50"])
        #expect(found.map(\.problem) == ["Node 2 lacks the last 5000 entries of the log."])
    }

    @Test func `advice for one process names its directory, and no gateway's service`() throws {
        let found: [Finding] = try findings(
            second: #""damaged_entries":"8-20","#,
            root: #""one_process":true,"witnesses":[{"name":"w","failures":3}],"#)
        let commands: [String] = found.map(\.command)
        #expect(commands.contains("daybook segment verify --data /var/lib/daybook"))
        #expect(commands.contains("journalctl -u daybook-serve -g witness"))
    }

    @Test func `a terminal is told plainly of messages that were not sent`() throws {
        let body: String =
            #"{"serves":true,"nodes":[],"mail":{"owed":1,"oldest_owed_at":"2026-12-21T19:00:00.000000Z"}}"#
        let text: String = try StatusCommand.describe(
            ClusterView(JSONAnswer(Array(body.utf8))), form: .brief
        ).text
        #expect(text.contains("not sent yet: 1 email or chat message, waiting since"))
    }

    @Test(arguments: [
        ("TLS: certificate is not yet valid", true, "timedatectl"),
        ("node 5 answers there", true, "journalctl -u daybook-node -n 50"),
        ("Connection refused", false, "systemctl restart daybook-node"),
    ])
    func `the link's error chooses the remedy`(error: String, isRefused: Bool, command: String)
        throws
    {
        let found = try findings(
            second: #""reachable":false,"link_error":"\#(error)","link_refused":\#(isRefused),"#)
        #expect(found.map(\.command) == [command])
        #expect(found.allSatisfy { ($0.problem + $0.meaning).contains(error) })
    }

    @Test func `how many nodes may be lost is said`() throws {
        let one = try #require(try findings(second: "\"reachable\":false,").first)
        #expect(one.meaning.contains("If one more node fails, writes stop"))
        let none = try findings(
            second: "", others: "\"reachable\":false,", root: "\"leader\":null,", serves: false)
        #expect(none.map(\.name) == ["no-majority", "node-silent", "node-silent"])
    }

    @Test func `the advice for a stopped node also holds without systemd`() throws {
        let found = try findings(
            others: "\"reachable\":false,", root: "\"leader\":null,", serves: false)
        let advised = found.filter { $0.meaning.contains("If you started Daybook by hand") }
        #expect(advised.map(\.name) == ["no-majority", "node-silent", "node-silent"])
    }

    @Test func `an entry that is damaged on every node cannot be mended`() throws {
        let found = try findings(
            second: "\"damaged_entries\":\"8-20\",", others: "\"damaged_entries\":\"1-9\",")
        #expect(found.map(\.name) == Array(repeating: "damage-unmended", count: 3))
    }

    @Test func `a disk that fills up is told of when its history is known`() throws {
        func space(_ seconds: Int) -> String {
            #""days_left":5,"space":{"growth_seconds":\#(seconds)},"#
        }
        #expect(try findings(second: space(600)).isEmpty)
        #expect(
            try findings(second: space(86_400)).first?.problem.contains("full in 5 days") == true)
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

extension FindingKind {
    /// The state of a sink that has this finding, such as "paused".
    fileprivate var sinkState: Substring { rawValue.dropFirst("sink-".count) }
}
