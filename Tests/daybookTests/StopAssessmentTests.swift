import CommandLine
import Diagnosis
import JSON
import Testing

@testable import StoreCommands

/// `daybook doctor --can-stop` in states that a running cluster passes through too quickly.
struct StopAssessmentTests {
    /// Node 1 leads. `changes` replaces members of nodes; a nil value leaves the member out.
    private func view(
        voters: Int = 3, uptime: Int = 9_000, root: String = "",
        _ changes: [Int: [String: String?]] = [:]
    ) throws -> ClusterView {
        let nodes = (1...voters).map { id in
            let usual: [String: String?] = [
                "id": "\(id)", "member": "\"voter\"", "reachable": "true", "term": "2",
                "answers_leader": "true", "hears": "\((1...voters).filter { $0 != id })",
                "applied": "50", "last_index": "50", "disk_total_bytes": "9",
                "uptime_ms": "\(uptime)", "compaction": "{\"swapped_through\":7}",
            ]
            let members = usual.merging(changes[id] ?? [:]) { $1 }
            let pairs = members.compactMap { name, value in value.map { "\"\(name)\":\($0)" } }
            return "{" + pairs.sorted().joined(separator: ",") + "}"
        }
        let text =
            "{\(root)\"leader\":1,\"serves\":true,\"critical_nodes\":[],"
            + "\"compaction\":{\"done_through\":7},\"nodes\":[\(nodes.joined(separator: ","))]}"
        return ClusterView(try JSONAnswer(Array(text.utf8)))
    }

    /// The verdict and the names of the reasons, at the end of a watch that began well.
    private func result(_ target: UInt64, _ last: ClusterView) throws -> [String] {
        let voters = last.nodes.count
        let history = StopAssessment.History(
            first: try view(voters: voters, uptime: 5_000),
            previous: try view(voters: voters, uptime: 8_750))
        let assessment = StopAssessment(target, in: last, history: history)
        return [assessment.verdict.rawValue] + assessment.reasons.map(\.name)
    }

    @Test func `a node or gateway of protocol 9 rules out a rolling upgrade`() throws {
        let oldNode = try view([3: ["protocol": "9"]])
        let oldGateway = try view(root: #""upgrade":{"rules":7,"newest_rules":7},"#)
        for view in [oldNode, oldGateway] {
            #expect(try result(2, view) == ["no", "release-too-old"])
            let text = StopCheck.text(StopAssessment(2, in: view, history: nil))
            #expect(text.contains("stop all servers"))
        }
        #expect(try result(2, view([3: ["protocol": "10"]])) == ["yes"])
    }

    @Test func `any node of a healthy cluster can be stopped`() throws {
        for target: UInt64 in 1...3 { #expect(try result(target, view()) == ["yes"]) }
    }

    @Test(arguments: [
        ("uptime_ms", "8750", "node-unsteady"), ("uptime_ms", "200", "node-unsteady"),
        ("applied", "49", "node-lags"), ("term", "1", "node-lags"),
        ("lag_entries", "1", "node-lags"),
        ("takeover", "{}", "node-lags"), ("disk_went_back", "true", "disk-went-back"),
        ("compaction", "{\"swapped_through\":6}", "compaction-missing"),
    ])
    func `a voter that is stale or not level does not count`(
        name: String, value: String, reason: String
    ) throws {
        let last = try view([3: [name: value]])
        #expect(try result(2, last) == ["no", reason])
        #expect(try result(3, last) == ["yes"])
    }

    @Test func `a change of members or an election ends the check`() throws {
        let changing = try view(root: "\"members_changing\":true,")
        #expect(try result(2, changing) == ["no", "members-changing"])
        #expect(try result(2, view([2: ["member": "\"learner\""]])) == ["no", "members-changing"])
        #expect(try result(2, view([1: ["term": "3"]])) == ["unknown", "leader-changed"])
    }

    @Test func `the only good copy of an entry keeps its node running`() throws {
        func damaged(_ ranges: String...) throws -> ClusterView {
            var changes: [Int: [String: String?]] = [:]
            for (index, text) in ranges.enumerated() {
                changes[index + 1] = ["damaged_entries": "\"\(text)\""]
            }
            return try view(changes)
        }
        #expect(try result(3, damaged("1-9", "5-20", "")) == ["no", "only-copy"])
        #expect(try result(3, damaged("1-9", "5-20", "1-8")) == ["no", "only-copy"])
        #expect(try result(3, damaged("1-9", "10-20", "")) == ["yes"])
        #expect(try result(3, damaged("1-9", "5-20", "1-9")) == ["yes"], "nobody has them")
    }

    @Test func `links that older nodes do not report matter only when the leader stops`() throws {
        let older: [String: String?] = ["hears": "[1]", "uptime_ms": nil]
        let last = try view([2: older, 3: older])
        #expect(try result(2, last) == ["yes"])
        #expect(try result(1, last) == ["unknown", "link-unknown"])
    }

    @Test func `five voters can do without two, and not without three`() throws {
        let down: [String: String?] = ["reachable": "false", "answers_leader": "false"]
        #expect(try result(2, view(voters: 5, [5: down])) == ["yes"])
        let last = try view(voters: 5, [4: down, 5: down])
        #expect(try result(2, last) == ["no", "node-silent", "node-silent"])
        let cut = try view(voters: 5, [3: ["hears": "[1,2]", "does_not_hear": "[4,5]"], 5: down])
        #expect(try result(1, cut) == ["no", "node-silent", "link-down"])
    }
}
