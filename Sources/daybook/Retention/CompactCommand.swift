import Bytes
import JSON
import Linux
import Records

/// `daybook compact`: a run of compactions over the whole log, or what one would do.
enum CompactCommand {
    static let commands: [Command] = [
        Command(
            words: ["compact"],
            summary: "remove the revisions that a retention policy does not keep",
            details: """
                Compacts everything recorded so far, on all nodes. A removed revision leaves a
                stub, so a repeated post is still recognized as a duplicate. Requires an
                administrator token.
                """,
            flags: Flag.connection + [
                .value("policy", "POLICY", "latest (default) or newer-than:DAYS"),
                .toggle("dry-run", "show what would be removed, and change nothing"), .waitForNodes,
                .json,
            ],
            examples: [
                "daybook compact --dry-run --token-file admin-token",
                "daybook compact --wait", "daybook compact --policy newer-than:365 --wait --json",
            ], isDestructive: { !$0.isSet("dry-run") }, run: run)
    ]

    static func run(_ arguments: Arguments) throws -> ExitCode {
        let policy = arguments.value("policy") ?? "latest"
        guard CompactionOrder(policy, sealsFirst: true) != nil else {
            throw UsageError("--policy must be latest or newer-than:DAYS, not \"\(policy)\"")
        }
        let client = try HTTPClient(arguments)
        if arguments.isSet("dry-run") { return try estimate(policy, client, arguments) }
        LaggingReaders.warn(client)
        let answer = try JSONAnswer(
            try client.answer(to: IdempotentRequest.post("/v1/compactions", [("policy", policy)])))
        let run = answer.text("run", answer.document.root)
        guard arguments.isSet("wait") else {
            StandardStream.output.write(
                arguments.isSet("json")
                    ? String(decoding: answer.bytes, as: UTF8.self) + "\n"
                    : "run \(run) has begun; `daybook status` shows how far it is\n")
            return .done
        }
        let result = try Settling.wait(client) { state in state.isOver(run: run) }
        let summary = RunSummary(run: run, result)
        StandardStream.output.write(arguments.isSet("json") ? summary.json : summary.text)
        return summary.state == "completed" ? .done : .refused
    }

    /// Asks for one page after the other.
    private static func estimate(
        _ policy: String, _ client: HTTPClient, _ arguments: Arguments
    ) throws -> ExitCode {
        var total = EstimateSum()
        var next: String? = "0"
        var pages = PageWatch()
        while let place = next {
            var body: [UInt8] = []
            var object = JSONObjectWriter(to: &body)
            object.member("policy", policy, to: &body)
            object.member("dry_run", true, to: &body)
            object.member("from", UInt64(place) ?? 0, to: &body)
            object.close(to: &body)
            let answer = try JSONAnswer(
                try client.answer(to: IdempotentRequest.post("/v1/compactions", body)))
            total.add(answer)
            let following = answer.text("next", answer.document.root)
            next = following == "-" ? nil : following
            try pages.advance(to: next)
        }
        StandardStream.output.write(
            arguments.isSet("json") ? total.json(policy) : total.text)
        warnOfObstacles(policy, client)
        LaggingReaders.warn(client)
        return .done
    }

    private static func warnOfObstacles(_ policy: String, _ client: HTTPClient) {
        guard let body = try? client.answer(to: HTTPRequest(target: "/v1/cluster")),
            let status = try? JSONAnswer(body)
        else { return }
        let isByAge: Bool = CompactionOrder(policy, sealsFirst: true)?.policy == .newerThan
        for warning in CompactionObstacles(status: status).dryRunWarnings(isByAge: isByAge) {
            StandardStream.error.write("warning: \(warning)\n")
        }
    }
}

/// What all pages of an estimate come to.
struct EstimateSum {
    private var rows: [String] = []
    private(set) var kept: UInt64 = 0
    private(set) var gone: UInt64 = 0
    private(set) var before: UInt64 = 0
    private(set) var after: UInt64 = 0
    private var table = Table([
        ("SEGMENT", .right), ("GENERATION", .right), ("STAY", .right), ("GO", .right),
        ("BYTES", .right), ("BYTES AFTER", .right),
    ])

    init() {}

    mutating func add(_ answer: JSONAnswer) {
        for segment in answer.elements("segments", answer.document.root) {
            func number(_ name: StaticString) -> UInt64 {
                UInt64(answer.text(name, segment)) ?? 0
            }
            rows.append(answer.raw(segment))
            let goes = number("events_compacted").saturatingAdd(number("events_erased"))
            kept = kept.saturatingAdd(number("events_kept"))
            gone = gone.saturatingAdd(goes)
            before = before.saturatingAdd(number("bytes_before"))
            after = after.saturatingAdd(number("bytes_after"))
            table.append([
                answer.text("first_index", segment), answer.text("generation", segment),
                answer.text("events_kept", segment), "\(goes)",
                answer.text("bytes_before", segment), answer.text("bytes_after", segment),
            ])
        }
    }

    var text: String {
        table.text()
            + "\(Counted.text(rows.count, "segment")): "
            + "\(Counted.text(gone, "event")) would go, "
            + "\(Counted.text(kept, "stays", "stay")), "
            + "\(before - min(after, before)) of \(before) bytes come back; "
            + "nothing was changed\n"
    }

    func json(_ policy: String) -> String {
        "{\"dry_run\":true,\"policy\":\"\(policy)\",\"segments\":[\(rows.joined(separator: ","))],"
            + "\"events_kept\":\(kept),\"events_gone\":\(gone),\"bytes_before\":\(before),"
            + "\"bytes_after\":\(after)}\n"
    }
}

/// How a run has ended, as the node knows that has seen most of it.
struct RunSummary {
    let run: String
    let state: String
    private let policy: String
    private let segments: String
    private var compacted: UInt64 = 0
    private var erased: UInt64 = 0
    private var before: UInt64 = 0
    private var after: UInt64 = 0
    /// A sentence for each node that took no part because of its clock.
    private var withheld: [String] = []
    private let files: CheckedNodes

    init(run: String, _ cluster: ClusterState) {
        self.run = run
        (state, policy, segments) = cluster.run(run)
        let answer = cluster.answer
        files = CheckedNodes(cluster)
        for node in answer.elements("nodes", answer.document.root) {
            guard let part = answer.member("compaction", node), answer.text("run", part) == run
            else { continue }
            if let ahead = Int64(answer.text("clock_ahead_ms", part)) {
                withheld.append(
                    "node \(answer.text("id", node)) took no part: its clock was "
                        + "\(ahead.magnitude / 1_000) s \(ahead < 0 ? "behind" : "ahead of") "
                        + "the log's time")
            }
            func number(_ name: StaticString) -> UInt64 { UInt64(answer.text(name, part)) ?? 0 }
            guard number("bytes_before") >= before else { continue }
            compacted = number("events_compacted")
            erased = number("events_erased")
            before = number("bytes_before")
            after = number("bytes_after")
        }
    }

    var text: String {
        Printable.text(
            "run \(run) (\(policy)) \(state): \(Counted.text(segments, "segment")), "
                + "\(Counted.text(compacted, "event")) compacted away, \(erased) erased, "
                + "\(before) bytes became \(after)") + "\n"
            + files.warnings(mayHave: "its old files")
            + withheld.map { Printable.text($0) + "\n" }.joined()
    }

    var json: String {
        var line: [UInt8] = []
        var object = JSONObjectWriter(to: &line)
        object.member("run", UInt64(run) ?? 0, to: &line)
        object.member("policy", policy, to: &line)
        object.member("state", state, to: &line)
        object.member("segments", UInt64(segments) ?? 0, to: &line)
        object.member("events_compacted", compacted, to: &line)
        object.member("events_erased", erased, to: &line)
        object.member("bytes_before", before, to: &line)
        object.member("bytes_after", after, to: &line)
        files.append(&object, to: &line)
        if !withheld.isEmpty {
            object.member("because", withheld.joined(separator: "; "), to: &line)
        }
        object.close(to: &line)
        return String(decoding: line, as: UTF8.self) + "\n"
    }
}
