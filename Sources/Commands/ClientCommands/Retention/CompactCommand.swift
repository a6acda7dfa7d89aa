import Bytes
package import CommandLine
import Diagnosis
import JSON
import Linux
import Records

/// `daybook compact`: a run of compactions over the whole log, or what one would do.
package enum CompactCommand {
    package static let commands: [Command] = [
        Command(
            words: ["compact"],
            summary: "remove the revisions that a retention policy does not keep",
            details: """
                Compacts everything recorded so far, on all nodes. latest removes outdated revisions
                that every sink and subscription has read; latest:DAYS also keeps what --as-of
                needs for the last DAYS days. A removed revision leaves a tombstone, so a repeated
                post is still recognized as a duplicate. expire:DAYS removes the tombstones too and
                frees their space; a repeated post is then recorded as new.
                drop-damaged gives up the damaged entries of which no node has a good copy.
                If standard input is a terminal, it first shows what it would remove, and asks.
                Requires an administrator token.

                With --wait, it exits with 1 if the compaction did not complete, passed over a damaged
                segment, or another one is under way. It checks all members, also learners. If a node
                responds but still has old files, it names that node after 5 seconds without progress,
                and exits with 3 after 10 minutes. It waits 15 seconds for a node that stops responding.
                An unchecked node does not change the exit code.

                Fields of --wait --json:
                  state            completed, cancelled, stopped, no-majority, or "followed by another"
                  effect           the effect on the whole data directory; also with --dry-run
                  checked_nodes    nodes that have the new files and no old ones
                  unchecked_nodes  nodes that do not respond, were removed during the wait, or still
                                   have an old data directory that was moved aside
                  set_aside        those old directories; the text then says "not finished"
                """,
            flags: Flag.connection + [
                .value(
                    "policy", "POLICY",
                    "latest (default), latest:DAYS, newer-than:DAYS, expire:DAYS or drop-damaged"),
                .toggle("dry-run", "show what would be removed, and change nothing"), .waitForNodes,
                Flag.toggle("confirm", "do not ask at a terminal").withoutVariable, .json,
            ],
            examples: [
                "daybook compact --dry-run --token-file admin-token",
                "daybook compact --wait", "daybook compact --policy newer-than:365 --wait --json",
            ], isDestructive: { !$0.isSet("dry-run") }, run: run)
    ]

    static func run(_ arguments: Arguments) throws -> ExitCode {
        let policy = arguments.value("policy") ?? "latest"
        let kind =
            try CompactionOrder(byHand: policy)?.policy
            ?? parse(policy: policy, orElse: "; or drop-damaged")
        let client = try HTTPClient(arguments)
        if arguments.isSet("dry-run") {
            let total: EstimateSum = try CompactionPreview.fetch(policy: policy, client)
            StandardStream.output.write(
                arguments.isSet("json")
                    ? total.json(policy)
                    : total.details + CompactionPreview.summary(total, policy: policy, client))
            CompactionPreview.warn(policy: policy, after: total, client)
            return .done
        }
        if kind == .dropDamaged { try requireAllNodes(client) }
        if StandardStream.input.isTerminal, !arguments.isSet("confirm") {
            try confirm(policy, client)
        }
        let answer = try JSONAnswer(
            try client.answer(to: IdempotentRequest.post("/v1/compactions", ["policy": policy])))
        let run = answer.text("run", answer.document.root)
        guard arguments.isSet("wait") else {
            StandardStream.output.write(
                arguments.isSet("json")
                    ? String(decoding: answer.bytes, as: UTF8.self) + "\n"
                    : "the compaction has begun; `daybook status` shows its progress\n")
            return .done
        }
        // A segment that the run has passed over may be repaired before the run ends.
        var damage: String?
        let result = try Settling.wait(client) { state in
            if kind != .dropDamaged, CheckedNodes(state).unchecked.isEmpty {
                damage = CompactionObstacles(status: state.view).damageWarning ?? damage
            }
            return state.isOver(run: run) && !state.isMeasuring(run: run)
                && !state.isRecordingDrops(run: run)
        }
        let summary = RunSummary(run: run, result, earlierDamage: damage)
        StandardStream.output.write(
            arguments.isSet("json")
                ? summary.json : summary.text(CompactionAdvice(for: kind, result.view)))
        return summary.state == "completed" && summary.damage == nil ? .done : .refused
    }

    /// The preview goes where the question does, because standard output may be a pipe or JSON.
    private static func confirm(_ policy: String, _ client: HTTPClient) throws {
        let total: EstimateSum
        do {
            total = try CompactionPreview.fetch(policy: policy, client)
            StandardStream.error.write(
                total.drop.text + CompactionPreview.summary(total, policy: policy, client))
        } catch let failure as CommandFailure {
            throw CommandFailure(
                failure.code,
                "the preview failed, and nothing was removed (--confirm skips it): \(failure)")
        }
        CompactionPreview.warn(policy: policy, after: total, client)
        guard try InputLine.ask("Compact with \(policy)? This cannot be undone.") else {
            throw CommandFailure(.refused, "nothing was removed")
        }
    }

    /// A run that began without a member would wait 5 minutes for it, and then fail.
    private static func requireAllNodes(_ client: HTTPClient) throws {
        for node in try ClusterView(asking: client).nodes {
            if !node.isReachable || node.answersLeader == false {
                throw CommandFailure(
                    .notReady,
                    "node \(node.id) does not answer, and may have a good copy: start it or remove it first"
                )
            }
            if node.isTransferring {
                throw CommandFailure(
                    .notReady,
                    "node \(node.id) is catching up, and cannot finish that without the damaged "
                        + "segment: remove it first, and add it again afterwards")
            }
        }
    }

    /// Validates the value of `--policy`.
    static func parse(policy: String, orElse other: String = "") throws(UsageError)
        -> CompactionPolicy
    {
        guard let order = CompactionOrder(policy, sealsFirst: true) else {
            throw UsageError(
                "--policy must be \(CompactionOrder.policySyntax)\(other), not \"\(policy)\"")
        }
        return order.policy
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
    private var expired: UInt64 = 0
    private var before: UInt64 = 0
    private var after: UInt64 = 0
    private var effect: CompactionEffectView?
    /// The figures that `compaction list` shows.
    private var logged: RemovedView = .init()
    private var waitedFor: [ReaderLossView] = []
    /// A sentence for each node that took no part because of its clock.
    private var withheld: [String] = []
    private let files: CheckedNodes
    /// A warning about damaged segments that the run skipped.
    let damage: String?
    private let roomNeeds: [String]

    init(run: String, _ cluster: ClusterState, earlierDamage: String? = nil) {
        self.run = run
        (state, policy, segments) = cluster.run(run)
        files = CheckedNodes(cluster)
        let obstacles = CompactionObstacles(status: cluster.view)
        (damage, roomNeeds) = (obstacles.damageWarning ?? earlierDamage, obstacles.roomNeeds)
        if let found = cluster.view.compaction?.run, found.id == UInt64(run) {
            (logged, waitedFor) = (found.removed, found.waitedFor)
        }
        for node in cluster.view.nodes {
            let part = node.storage.compaction
            guard part.run == UInt64(run) else { continue }
            effect = part.effect ?? effect
            if let ahead = part.clockAheadMilliseconds {
                withheld.append(
                    "node \(node.id) took no part: its clock was "
                        + "\(ahead.magnitude / 1_000) s \(ahead < 0 ? "behind" : "ahead of") "
                        + "the log's time")
            }
            // Bytes alone mislead: a node that lags may have compressed less.
            let count =
                part.eventsCompacted &+ part.eventsErased &+ part.eventsExpired
            guard (count, part.bytesBefore) >= (compacted &+ erased &+ expired, before) else {
                continue
            }
            compacted = part.eventsCompacted
            erased = part.eventsErased
            expired = part.eventsExpired
            before = part.bytesBefore
            after = part.bytesAfter
        }
    }

    private var removed: String {
        switch policy {
        case "expire": "\(Counted.text(expired, "revision")) expired, \(compacted) compacted away"
        case "drop-damaged": "\(Counted.text(expired, "revision")) dropped"
        default: "\(Counted.text(compacted, "revision")) compacted away"
        }
    }

    private func effectLines(_ advice: CompactionAdvice) -> String {
        guard let effect, state == "completed" else { return "" }
        let isUnchanged = compacted == 0 && expired == 0 && erased == 0 && damage == nil
        let segments = logged.freedBytes ?? Int64(clamping: before) - Int64(clamping: after)
        let freed = FreedBytes(segments: segments, expired: expired, effect)
        let others =
            Int64(clamping: compacted &+ expired) - Int64(clamping: logged.revisions ?? .max)
        return EffectText.lines(isUnchanged ? [advice.ifNothingGoes] : [])
            + EffectText.lines([
                others > 0
                    ? "\(others) of these were tombstones of earlier compactions, or Daybook's own records"
                    : ""
            ])
            + EffectText.directory(
                effect, freed: compacted &+ expired == 0 ? nil : freed, isPreview: false, advice)
    }

    func text(_ advice: CompactionAdvice) -> String {
        let sizes = effect == nil ? ", \(before) bytes became \(after)" : ""
        let counts = Printable.text(
            "compaction \(state) (policy \(policy)): \(Counted.text(segments, "segment")), "
                + "\(removed)\(EffectText.wholeEvents(effect, policy: policy)), \(erased) erased\(sizes)"
        )
        let spared =
            "kept \(Counted.text(logged.spared, "outdated revision")) for readers that were behind; "
            + "a later compaction removes what they have read by then"
        return "\(counts)\n\(effectLines(advice))"
            + EffectText.lines(
                [logged.spared > 0 ? spared : ""] + EffectText.waits("waited", for: waitedFor))
            + files.warnings(mayHave: "its old files")
            + reasons.map { Printable.text($0) + "\n" }.joined()
            + (state == "no-majority" && (reasons.isEmpty || policy == "drop-damaged")
                ? noMajorityHint : "")
    }

    /// Why the run did not do all that it should.
    private var reasons: [String] {
        withheld + (damage.map { [$0] } ?? []) + (state == "no-majority" ? roomNeeds : [])
    }

    private var noMajorityHint: String {
        policy == "drop-damaged"
            ? "all nodes have to run and lack the same entries. They repair what they can from each "
                + "other, so try again; if their damage still differs, copy one node's file to the others\n"
            : "too few nodes could make the new files; their logs name the cause, such as a full disk "
                + "or a damaged segment\n"
    }

    var json: String {
        var object: JSONObject = [
            "run": UInt64(run) ?? 0, "policy": policy, "state": state,
            "segments": UInt64(segments) ?? 0, "events_compacted": compacted,
            "events_erased": erased, "bytes_before": before, "bytes_after": after,
            "events_expired": expired, "events_dropped": policy == "drop-damaged" ? expired : nil,
            "effect": effect,
        ]
        if logged.spared > 0 {
            object += ["revisions_spared": logged.spared, "waited_for": waitedFor]
        }
        object += files.json
        if !reasons.isEmpty { object.add("because", reasons.joined(separator: "; ")) }
        return object.jsonText + "\n"
    }
}
