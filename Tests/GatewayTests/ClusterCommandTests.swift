import Bytes
import Diagnosis
import JSON
import Ledger
import PeerWire
import Records
import Testing

@testable import ClusterClient
@testable import Gateway

struct ClusterCommandTests {
    @Test func `the status names the log's rules, and who keeps it from newer ones`() {
        var client: ClusterClient = .connected()
        client.opened(NodeID(2), speaking: 10...10)
        client.lost(NodeID(3))
        func lead(rules: LogRules) {
            var status = NodeStatus(node: NodeID(1))
            (status.role, status.term, status.serves) = (.leader, Term(1), true)
            status.rules = RulesInForce(rules)
            client.heard(status)
        }
        func upgrade() -> String {
            let body = ClusterStatus.view(
                client.nodes, addresses: [:], clusterID: Identifier(high: 1, low: 2),
                version: "1"
            ).jsonBytes
            let text = String(decoding: body, as: UTF8.self)
            let name = text.ranges(of: "\"upgrade\":").first?.upperBound ?? text.startIndex
            return String(text[name...].prefix { $0 != "}" })
        }
        let newest = LogRules.newest.rawValue
        lead(rules: .v1)
        #expect(
            upgrade() == #"{"rules":1,"since":1,"newest_rules":\#(newest),"waits_for":["#
                + #""Node 2 runs an older release: upgrade it.","#
                + #""Node 3 is not heard: start it, or remove it from the cluster."]"#)
        lead(rules: .newest)
        #expect(
            upgrade() == #"{"rules":\#(newest),"since":1,"newest_rules":\#(newest),"waits_for":["#
                + #""Node 2 runs an older release: upgrade it."]"#, "it is refused")
        client.opened(NodeID(2))
        #expect(
            upgrade() == #"{"rules":\#(newest),"since":1,"newest_rules":\#(newest),"waits_for":[]"#)
    }

    /// Node 1 leads; nodes that are no voters learn.
    @Test(
        arguments: [
            (3, [], false), (3, [2], false), (3, [2, 3], true), (3, [1], true), (2, [2], true),
            (2, [3], false), (1, [2, 3], false),
        ] as [(UInt32, [UInt32], Bool)])
    func `disks are full with that of the leader or those of half of the voters`(
        voters: UInt32, low: [UInt32], areFull: Bool
    ) {
        var client: ClusterClient = .connected()
        for node: UInt32 in 1...3 {
            var status = NodeStatus(node: NodeID(node))
            status.role = node == 1 ? .leader : .follower
            status.storage.disk = DiskSpace(
                free: low.contains(node) ? 1 : 5, total: 9, watermark: 2)
            for id: UInt32 in 1...3 {
                var member = NodeStatus.Member(id: NodeID(id), address: "", durable: .zero)
                if id > voters { member.role = .learner }
                status.members.append(member)
            }
            client.heard(status)
        }
        #expect(ClusterStatus.disksAreFull(client.nodes) == areFull)
    }

    private func post(_ body: String, token: String) -> TestRequest {
        TestRequest(
            target: "/v1/cluster/transfer", headers: [("Authorization", "Bearer \(token)")],
            body: Array(body.utf8))
    }

    @Test func `only administrators move leadership, and say whereto`() throws {
        var gateway = TestGateway()
        let admin = TestGateway.administrator.text
        func code(_ request: TestRequest) -> Int? {
            guard case .respond(let answer) = gateway.admit(request).admission else { return nil }
            return answer.status
        }
        #expect(code(post("{\"node\":2}", token: TestGateway.application.text)) == 403)
        #expect(code(post("", token: admin)) == 400)
        for value in ["\"2\"", "0", "-1", "1.5", "4294967296", "null"] {
            #expect(code(post("{\"node\":\(value)}", token: admin)) == 400, "\(value)")
        }
        guard
            case .cluster(.transfer(to: NodeID(2)), let author) = gateway.admit(
                post("{\"node\":2}", token: admin)
            ).admission
        else {
            Issue.record("not admitted")
            return
        }
        #expect(author == TestGateway.administrator.row.id)
    }

    private func admit(_ path: String, _ body: String?, _ token: String) -> RequestPlan {
        var gateway = TestGateway()
        return gateway.admit(
            TestRequest(
                method: body == nil ? "GET" : "POST", target: "/v1/cluster/members" + path,
                headers: [("Authorization", "Bearer \(token)")], body: Array((body ?? "").utf8))
        ).admission
    }

    @Test(
        arguments: [
            ("", nil, ClusterCommand.Action.members),
            (
                "", "{\"node\":4,\"address\":\"n4.example:7401\"}",
                .change(.add(NodeID(4), address: "n4.example:7401"))
            ),
            (
                "/move", "{\"node\":4,\"address\":\"n4.example:7402\"}",
                .change(.move(NodeID(4), address: "n4.example:7402"))
            ),
            ("/promote", "{\"node\":4}", .change(.promote(NodeID(4)))),
            ("/remove", "{\"node\":4}", .change(.remove(NodeID(4)))),
        ] as [(String, String?, ClusterCommand.Action)])
    func `only administrators ask for members and change them`(
        path: String, body: String?, action: ClusterCommand.Action
    ) {
        guard case .cluster(action, _) = admit(path, body, TestGateway.administrator.text) else {
            Issue.record("not admitted: \(path)")
            return
        }
        guard case .respond(let answer) = admit(path, body, TestGateway.application.text) else {
            Issue.record("admitted: \(path)")
            return
        }
        #expect(answer.status == 403)
    }

    @Test(arguments: [
        "{\"node\":4}", "{\"address\":\"a:1\"}", "{\"node\":4,\"address\":\"a\"}",
        "{\"node\":4,\"address\":\":1\"}", "{\"node\":4,\"address\":\"a:0\"}",
        "{\"node\":4,\"address\":\"a:70000\"}", "{\"node\":4,\"address\":\"a b:1\"}",
        "{\"node\":4,\"address\":\"a:1,b:1\"}", "{\"node\":4,\"address\":7}",
    ])
    func `an address that cannot be one is refused before anybody tries it`(body: String) {
        guard case .respond(let answer) = admit("", body, TestGateway.administrator.text) else {
            Issue.record("admitted: \(body)")
            return
        }
        #expect(answer.status == 400)
    }

    static let members: MemberReport = {
        var learner = NodeStatus.Member(id: NodeID(4), address: "n4:1", durable: LogIndex(3))
        learner.role = .learner
        learner.incarnation = Identifier(high: 1, low: 0)
        return MemberReport(
            index: LogIndex(7), lastIndex: LogIndex(9),
            members: [.init(id: NodeID(1), address: "n1:1", durable: LogIndex(9)), learner])
    }()

    static let answers: [(ClusterReply.Outcome, status: Int, contains: String)] = [
        (.leads(NodeID(2), Term(5)), 200, "{\"leader\":2,\"term\":5,\"already\":true}"),
        (
            .sealed(through: LogIndex(8), next: Sequence(5)), 200,
            "{\"sealed_through\":8,\"next_sequence\":5}"
        ),
        (.refused(.notAllowed, detail: "d"), 403, "permission-denied"),
        (.refused(.unknownMember, detail: "d"), 404, "unknown-member"),
        (.refused(.underWay, detail: "d"), 409, "under-way"),
        (.refused(.unreachable, detail: "d"), 409, "member-unreachable"),
        (.refused(.lagging, detail: "d"), 409, "member-lags"),
        (.refused(.abandoned, detail: "d"), 409, "transfer-abandoned"),
        (.refused(.alreadyMember, detail: "d"), 409, "already-member"),
        (.refused(.lastVoter, detail: "d"), 409, "last-voter"),
        (.refused(.losesQuorum, detail: "d"), 409, "would-lose-quorum"),
        (.refused(.full, detail: "d"), 409, "too-many-members"),
        (.refused(.tooManyCopies, detail: "d"), 409, "too-many-copies"),
        (.refused(.beyondLog, detail: "d"), 409, "beyond-the-log"),
        (.members(members), 200, "{\"entry\":7,\"voters\":1,\"members\":[{\"id\":1,"),
        (
            .members(members), 200,
            "\"member\":\"learner\",\"incarnation\":\"01000000000000000000000000000000\","
                + "\"disk_went_back\":false,\"reachable\":false,\"durable_index\":3,\"lag_entries\":6"
        ),
        (.none, 503, "not-ready"), (.unknown, 503, "may have been begun"),
    ]

    @Test(arguments: answers.indices)
    func `every end of a transfer has its answer`(place: Int) {
        let (outcome, status, text) = Self.answers[place]
        let answer = ClusterResponse.response(
            outcome, wasSo: true, requestID: "r", TestGateway().core.state)
        #expect(answer.status == status)
        #expect(String(decoding: answer.body, as: UTF8.self).contains(text))
    }

    @Test func `every outcome of a fetch has its response`() {
        func response(_ fetched: Fetched?) -> Response {
            ClusterResponse.response(
                fetched, to: .manifest, requestID: "r", TestGateway().core.state)
        }
        let found: Response = response(Fetched(id: 1, outcome: .found, bytes: [1, 2]))
        #expect(found.status == 200 && found.body == [1, 2])
        #expect(response(Fetched(id: 1, outcome: .absent)).status == 404)
        #expect(response(Fetched(id: 1, outcome: .damaged)).status == 409)
        #expect(response(nil).status == 503)
    }
}
