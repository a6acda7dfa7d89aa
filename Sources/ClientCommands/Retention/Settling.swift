import Diagnosis
import HTTPWire
import JSON
import Linux
import Records

/// What `GET /v1/cluster` says of compactions.
struct ClusterState {
    let answer: JSONAnswer
    /// Members that an earlier response listed, and this one does not.
    var removedNodes: [UInt64] = []

    /// The leader's word on the log.
    private var log: Int? { answer.member("compaction", answer.document.root) }

    func run(_ run: String) -> (state: String, policy: String, segments: String) {
        guard let log, let found = answer.member("run", log), answer.text("id", found) == run
        else { return ("followed by another", "-", "-") }
        return (
            answer.text("state", found), answer.text("policy", found),
            answer.text("done_segments", found)
        )
    }

    /// Whether the run is over and every node that answers shows what it did.
    func isOver(run: String) -> Bool {
        guard let log, let found = answer.member("run", log),
            let newest = UInt64(answer.text("id", found)), let wanted = UInt64(run),
            newest >= wanted
        else { return false }
        let isUnderWay = answer.text("state", found) == "under-way" && newest == wanted
        return !isUnderWay && isSettled
    }

    /// Whether deleted users leave the files: older rules keep what commands say of them.
    var forgetsUsers: Bool {
        let upgrade = answer.member("upgrade", answer.document.root)
        let rules = upgrade.flatMap { UInt32(answer.text("rules", $0)) }
        return rules.map { $0 >= LogRules.v3.rawValue } ?? false
    }

    /// Whether no erased unique_id, and no deleted user, is in a file of a node that answers.
    var hasErased: Bool {
        // A leader that does not serve yet may not have applied the erasure.
        guard let log, answer.member("serves", answer.document.root).map(answer.raw) != "false"
        else { return false }
        return answer.text("pending_erasures", log) == "0" && isSettled
    }

    /// The same for the erasures up to this entry, while later ones may wait for their round.
    func hasErased(through index: UInt64) -> Bool {
        let root: Int = answer.document.root
        let oldest: UInt64? = answer.member("retention", root).flatMap {
            UInt64(answer.text("oldest_pending_erasure", $0))
        }
        return hasErased || oldest ?? 0 > index && answer.isTrue("serves", root) && isSettled
    }

    /// The newest entry that the leader has applied; nil unless it serves.
    var applied: UInt64? {
        answer.isTrue("serves", answer.document.root) ? leaderValue("applied") : nil
    }

    /// Whether the leader's status includes this entry: another gateway may have an earlier one.
    func includes(entry index: UInt64) -> Bool { leaderValue("applied") >= index }

    /// The same for events, which include the records of erasures.
    func includes(eventsBefore sequence: UInt64) -> Bool {
        leaderValue("next_sequence") >= sequence
    }

    private func leaderValue(_ name: StaticString) -> UInt64 {
        let leader: String = answer.text("leader", answer.document.root)
        let node: Int? = answer.elements("nodes", answer.document.root).first {
            answer.text("id", $0) == leader
        }
        return node.flatMap { UInt64(answer.text(name, $0)) } ?? 0
    }

    private var isSettled: Bool {
        guard let log, answer.member("leader", answer.document.root).map(answer.raw) != "null",
            UInt64(answer.text("done_through", log)) != nil
        else { return false }
        return CheckedNodes(self).isSettled
    }

    /// Changes whenever something moves.
    var progress: String {
        var words = log.map { answer.raw($0) } ?? ""
        for node in answer.elements("nodes", answer.document.root) {
            words += answer.member("compaction", node).map { answer.raw($0) } ?? ""
            words += answer.member("takeover", node).map { answer.raw($0) } ?? ""
        }
        return words
    }
}

/// Waiting until the cluster has done what it was told.
enum Settling {
    /// Without any progress for so long, the command gives up.
    static let patienceSeconds: UInt64 = 600
    private static let pauseNanoseconds: UInt64 = 200_000_000
    /// Without progress for so long, it says which nodes it waits for.
    private static let noticeNanoseconds: UInt64 = 5_000_000_000
    /// How long it waits for a node that stops responding. A node closes its connections when it
    /// installs a peer's archive.
    private static let reconnectNanoseconds: UInt64 = 15_000_000_000

    static func wait(
        _ client: HTTPClient, until isDone: (ClusterState) -> Bool
    ) throws -> ClusterState {
        var patience = Patience(seconds: patienceSeconds, now: Clock.monotonicNanoseconds())
        var known = ""
        var isSilent = false
        var changedAt: UInt64 = Clock.monotonicNanoseconds()
        var told: String = ""
        var awaitedUntil: [UInt64: UInt64] = [:]
        var seen: Set<UInt64> = []
        while true {
            var failure = CommandFailure(.notReady, "the operation has started but not finished")
            do throws(CommandFailure) {
                let body = try client.answer(to: HTTPRequest(target: "/v1/cluster"))
                isSilent = false
                var state = ClusterState(answer: try JSONAnswer(body))
                let nodes = CheckedNodes(state)
                let members: [UInt64] = nodes.responding + nodes.unchecked
                seen.formUnion(members)
                state.removedNodes = seen.subtracting(members).sorted()
                let now: UInt64 = Clock.monotonicNanoseconds()
                for id in nodes.responding { awaitedUntil[id] = now + reconnectNanoseconds }
                if isDone(state), nodes.unchecked.allSatisfy({ awaitedUntil[$0] ?? 0 <= now }) {
                    return state
                }
                if state.progress != known {
                    known = state.progress
                    changedAt = Clock.monotonicNanoseconds()
                    patience.progress(now: changedAt)
                }
                let damage = CompactionObstacles(status: state.answer).damageWarning
                let obstacles: String = nodes.obstacles + (damage.map { "; " + $0 } ?? "")
                failure = CommandFailure(
                    .notReady, "the operation has started but not finished" + obstacles)
                if Clock.monotonicNanoseconds() - changedAt >= noticeNanoseconds, obstacles != told
                {
                    told = obstacles
                    StandardStream.error.write("still waiting\(obstacles)\n")
                }
            } catch {
                guard error.code == .notReady else { throw error }
                failure = error
                if !isSilent {
                    StandardStream.error.write(
                        "\(error); the operation has started, waiting up to "
                            + "\(patienceSeconds / 60) min more\n"
                    )
                }
                isSilent = true
            }
            guard let pause = patience.pause(now: Clock.monotonicNanoseconds()) else {
                throw failure
            }
            client.pause(nanoseconds: min(pause, pauseNanoseconds))
        }
    }
}
