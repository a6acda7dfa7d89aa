import Diagnosis
import Records
import Testing

@testable import ClientCommands

/// The words in which the Cluster tab and `daybook status` describe a cluster.
struct ClusterSummaryTests {
    /// Node 1 leads, and all three nodes have the 100 entries of the log.
    private static func healthy() -> ClusterView {
        var view = ClusterView()
        (view.leader, view.serves, view.survivesNodeLoss) = (1, true, true)
        (view.commit, view.nextSequence) = (100, 80)
        view.nodes = (UInt64(1)...3).map { id in
            var node = NodeView()
            (node.id, node.isReachable, node.membership) = (id, true, "voter")
            (node.lastIndex, node.applied, node.nextSequence) = (100, 100, 80)
            (node.lagEntries, node.answersLeader, node.commit) = (0, true, 100)
            return node
        }
        return view
    }

    private static func response(_ change: (inout ClusterView) -> Void) -> ClusterView {
        var view = healthy()
        change(&view)
        return ClusterExamination(view, now: Timestamp(microseconds: 0)).response
    }

    private static func stop(_ index: Int, in view: inout ClusterView) {
        (view.nodes[index].isReachable, view.nodes[index].answersLeader) = (false, false)
    }

    @Test func `the headline names what keeps events from being accepted`() {
        let cases: [(String, (inout ClusterView) -> Void)] = [
            ("Accepting events, with no known problem", { _ in }),
            ("Accepting events, but node 3 is down", { Self.stop(2, in: &$0) }),
            (
                "Accepting events, but 1 problem needs attention",
                { $0.nodes[2].answersLeader = false }
            ),
            ("Not accepting events: the disks are full", { $0.reportsFullDisks = true }),
            (
                "Not accepting events: the nodes have not chosen a leader",
                { ($0.leader, $0.serves) = (nil, false) }
            ),
            (
                "Not accepting events: this server cannot reach node 1, which leads the cluster",
                {
                    ($0.leader, $0.serves, $0.unreachedLeader) = (nil, false, 1)
                    Self.stop(0, in: &$0)
                }
            ),
            (
                "Not accepting events: this server reaches no node",
                { view in
                    (view.leader, view.serves) = (nil, false)
                    for index in 0..<3 { Self.stop(index, in: &view) }
                }
            ),
        ]
        for (headline, change) in cases {
            let view = Self.response(change)
            #expect(view.summary?.headline == headline)
            #expect(StatusCommand.describe(view, form: .brief).text.hasPrefix(headline + ".\n"))
        }
    }

    @Test func `listed hosts have names, and one finding each`() {
        let view = Self.response { view in
            var installation = Installation()
            installation.hasHostList = true
            (view.reportedInstallation, view.isServe) = (installation, true)
            (view.leader, view.serves, view.restoreAdvice) = (nil, false, "The copies.")
            for (index, name) in ["db1", "db3", "db2"].enumerated() {
                view.nodes[index].address = "\(name).example.com:7401"
            }
            for index in [1, 2] {
                Self.stop(index, in: &view)
                view.nodes[index].volume = NodeView.emptyVolume
            }
            view.setupFindings = [SetupFindings.notJoined("db2.example.com", reason: "It waits.")]
        }
        #expect(view.summary?.headline == "Not accepting events: db3 and db2 have empty volumes")
        #expect(view.nodes.map(\.summary?.name) == ["db1", "db3", "db2"])
        #expect(view.nodes.map(\.summary?.state) == ["Running", "Empty", "Empty"])
        #expect(view.findings.map(\.kind) == [.noMajority, .hostNotJoined, .hostNotJoined])
        let meaning = view.findings[0].meaning
        #expect(!meaning.contains("safe") && meaning.hasSuffix("The copies."))
    }

    @Test func `the outlook says what another loss would mean`() {
        let cases: [(String, (inout ClusterView) -> Void)] = [
            ("If any one node fails, Daybook still accepts events.", { _ in }),
            (
                "If node 1 or 2 fails",
                { ($0.survivesNodeLoss, $0.criticalNodes) = (false, [1, 2]) }
            ),
            ("it is unknown whether", { $0.survivesNodeLoss = nil }),
            ("Whether clients can use each host is unchecked", { $0.isServe = true }),
            (
                "clients may be unable",
                {
                    $0.clients = ClientsView()
                    $0.clients?.state = .failing
                }
            ),
        ]
        for (words, change) in cases {
            let outlook = Self.response(change).summary?.outlook ?? ""
            #expect(outlook.indices.contains { outlook[$0...].hasPrefix(words) }, "\(outlook)")
        }
    }

    @Test func `a position counts only if the serving leader has confirmed it`() {
        let cases: [(String, UInt64?, (inout ClusterView) -> Void)] = [
            ("Has all events", 80, { _ in }),
            // A follower has reported a later commit than the leader.
            ("Has all events", 80, { $0.commit = 101 }),
            ("Has missed no event", 80, { Self.stop(2, in: &$0) }),
            ("Position unknown", nil, { $0.nodes[2].lagEntries = .some(nil) }),
            ("Position unknown", nil, { $0.serves = false }),
            // The disk hangs, and the node goes on in memory.
            ("30 log entries behind", nil, { $0.nodes[2].lagEntries = 30 }),
            (
                "30 log entries behind", 55,
                {
                    ($0.nodes[2].lagEntries, $0.nodes[2].applied, $0.nodes[2].nextSequence) = (
                        30, 70, 55
                    )
                }
            ),
        ]
        for (position, sequence, change) in cases {
            let node = Self.response(change).nodes[2]
            #expect(node.summary?.position == position)
            #expect(node.confirmedSequence == sequence)
            #expect(node.isPositionKnown == (position != "Position unknown"))
        }
    }

    @Test func `without a leader no compaction is under way`() {
        let view = Self.response {
            ($0.leader, $0.serves, $0.compaction) = (nil, false, CompactionView())
            $0.compaction?.run = CompactionView.Run()
            $0.compaction?.run?.state = "under-way"
        }
        let lines = StatusCommand.describe(view).text.split(separator: "\n")
        #expect(
            lines.count { $0.hasPrefix("compaction") && $0.hasSuffix("no leader confirms it") } == 1
        )
        let brief = StatusCommand.describe(view, form: .brief).text.split(separator: "\n")
        #expect(!brief.contains { $0.hasPrefix("compaction") })
    }
}
