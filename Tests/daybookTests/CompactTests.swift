import Diagnosis
import JSON
import Replica
import Testing

@testable import ClientCommands
@testable import CommandLine
@testable import daybook

struct CompactTests {
    private func state(
        run: String =
            "{\"id\":7,\"policy\":\"latest\",\"state\":\"completed\",\"done_segments\":3}",
        leader: String = "1", pending: Int = 0, nodes: String
    ) throws -> ClusterState {
        let text =
            "{\"leader\":\(leader),\"compaction\":{\"run\":\(run),\"done_through\":9,"
            + "\"pending_erasures\":\(pending)},\"serves\":true,\"nodes\":[\(nodes)]}"
        return ClusterState(view: ClusterView(try JSONAnswer(Array(text.utf8))))
    }

    private func node(
        swapped: Int = 9, settled: Bool = true, reachable: Bool = true, run: Int = 7,
        before: Int = 100
    ) -> String {
        "{\"id\":1,\"applied\":12,\"reachable\":\(reachable),"
            + "\"compaction\":{\"run\":\(run),\"swapped_through\":\(swapped),"
            + "\"settled\":\(settled),\"events_compacted\":5,\"events_erased\":0,"
            + "\"bytes_before\":\(before),\"bytes_after\":40}}"
    }

    @Test func `a run is over when the log says so and every node that answers shows it`() throws {
        let good = node()
        #expect(try state(nodes: good).isOver(run: "7"))
        #expect(try state(nodes: good).isOver(run: "6"))
        #expect(try !state(nodes: good).isOver(run: "8"))
        #expect(try !state(run: "null", nodes: good).isOver(run: "7"))
        #expect(try !state(leader: "null", nodes: good).isOver(run: "7"))
        #expect(try !state(nodes: good + "," + node(swapped: 8)).isOver(run: "7"))
        #expect(try !state(nodes: good + "," + node(settled: false)).isOver(run: "7"))
        #expect(
            try state(nodes: good + "," + node(swapped: 0, reachable: false)).isOver(run: "7"))
        let underWay = "{\"id\":7,\"state\":\"under-way\"}"
        #expect(try !state(run: underWay, nodes: good).isOver(run: "7"))
    }

    @Test func `an erasure is over when none is pending`() throws {
        #expect(try state(nodes: node()).hasErased)
        #expect(try !state(pending: 1, nodes: node()).hasErased)
        #expect(try !state(nodes: node(settled: false)).hasErased)
    }

    @Test func `a status from before the erasure does not count`() throws {
        #expect(try state(nodes: node()).includes(entry: 12))
        #expect(try !state(nodes: node()).includes(entry: 13))
    }

    @Test func `the summary is the word of the node that has seen most of the run`() throws {
        let nodes = [node(before: 60), node(before: 100), node(run: 6, before: 900)]
        let cluster = try state(nodes: nodes.joined(separator: ","))
        let summary = RunSummary(run: "7", cluster)
        #expect(summary.state == "completed")
        #expect(
            summary.text(.init())
                == "compaction completed (policy latest): 3 segments, 5 revisions compacted away, "
                + "0 erased, 100 bytes became 40\n")
        #expect(
            summary.json == "{\"run\":7,\"policy\":\"latest\",\"state\":\"completed\","
                + "\"segments\":3,\"events_compacted\":5,\"events_erased\":0,"
                + "\"bytes_before\":100,\"bytes_after\":40,\"events_expired\":0,"
                + "\"checked_nodes\":[1,1,1],\"unchecked_nodes\":[]}\n")
        #expect(RunSummary(run: "6", cluster).state == "followed by another")
    }

    @Test func `the summary names the nodes that took no part because of their clocks`() throws {
        let withheld =
            "{\"id\":2,\"reachable\":true,\"compaction\":{\"run\":7,\"clock_ahead_ms\":-90000}}"
        let summary = RunSummary(run: "7", try state(nodes: node() + "," + withheld))
        let sentence = "node 2 took no part: its clock was 90 s behind the log's time"
        #expect(summary.text(.init()).hasSuffix("\n\(sentence)\n"))
        #expect(summary.json.hasSuffix(",\"because\":\"\(sentence)\"}\n"))
    }

    @Test func `the status says how far the log is ahead of a clock`() throws {
        for (ahead, isTold) in [("999", false), ("1000", true)] {
            let body =
                "{\"serves\":true,\"nodes\":[{\"id\":3,\"reachable\":true,\"log_ahead_ms\":\(ahead)}]}"
            let text = try StatusCommand.describe(ClusterView(JSONAnswer(Array(body.utf8)))).text
            #expect(text.contains("The log's time is 1 s ahead") == isTold)
        }
    }

    @Test func `pages of an estimate add up`() throws {
        var sum = EstimateSum()
        for first in [1, 9] {
            try sum.add(
                try JSONAnswer(
                    Array(
                        ("{\"segments\":[{\"first_index\":\(first),\"generation\":0,"
                            + "\"events_kept\":4,\"events_compacted\":2,\"events_erased\":1,"
                            + "\"bytes_before\":50,\"bytes_after\":20}],"
                            + "\"effect\":{\"segment_bytes\":-30},\"next\":null}").utf8)))
        }
        #expect(
            sum.summary(policy: "latest", .init()).hasPrefix(
                "2 segments: 6 revisions would go (all events remain), and 8 would stay, counting Daybook's own records; nothing was changed\n"
            ))
        #expect(sum.effect.segmentBytes == -60)
        #expect(sum.json("latest").contains("\"events_gone\":6,\"bytes_before\":100"))
    }

    @Test func `a schedule is minutes, hours or days`() throws {
        func schedule(_ words: String...) throws -> UInt64? {
            let flags = ServerCommandTable.commands[1].flags
            let arguments = try Arguments(
                ["--data", "d"] + words, flags: flags, environment: { _ in nil })
            return try ServerCommands.schedule(arguments)?.periodMicroseconds
        }
        #expect(try schedule() == nil)
        #expect(try schedule("--compact-every", "30m") == 1_800_000_000)
        #expect(try schedule("--compact-every", "1h30m") == 5_400_000_000)
        #expect(try schedule("--compact-every", "24h") == 86_400_000_000)
        #expect(try schedule("--compact-every", "7d", "--compact-policy", "newer-than:3") != nil)
        for wrong in ["", "24", "h", "0h", "-1h", "1w", "100001d"] {
            #expect(throws: UsageError.self) { try schedule("--compact-every=\(wrong)") }
        }
        #expect(throws: UsageError.self) { try schedule("--compact-policy", "all") }
    }
}
