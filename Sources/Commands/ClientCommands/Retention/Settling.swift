import CommandLine
import Diagnosis
import HTTPWire
import JSON
import Linux
import Records

/// The state of compactions, from `GET /v1/cluster`.
struct ClusterState {
    let view: ClusterView
    /// The ids of nodes that an earlier status response listed but that have since left the
    /// cluster.
    var removedNodes: [UInt64] = []

    /// The progress of deleting replaced files.
    var oldFiles: OldFilesView { view.oldFiles ?? OldFilesView(of: view) }

    func run(_ run: String) -> (state: String, policy: String, segments: String) {
        guard let found = view.compaction?.run, found.id == UInt64(run)
        else { return ("followed by another", "-", "-") }
        return (found.state, found.policy, "\(found.doneSegments)")
    }

    /// Whether the compaction has ended and every responding node has deleted its old files.
    func isOver(run: String) -> Bool {
        guard let newest = view.compaction?.run, let wanted = UInt64(run), newest.id >= wanted
        else { return false }
        let isUnderWay = newest.state == "under-way" && newest.id == wanted
        return !isUnderWay && oldFiles.areGone
    }

    /// Whether the removal records that follow a completed `drop-damaged` are still being written.
    /// False while damage keeps them from it.
    func isRecordingDrops(run: String) -> Bool {
        let (state, policy, _) = self.run(run)
        return state == "completed" && policy == CompactionPolicy.dropDamaged.slug
            && view.retention?.segmentsToRecord ?? 0 > 0 && view.lostEntries.isEmpty
    }

    /// Whether a node is still measuring how the compaction changed its disk usage.
    func isMeasuring(run: String) -> Bool {
        view.nodes.contains {
            $0.isReachable && $0.storage.compaction.isMeasuring
                && $0.storage.compaction.run == UInt64(run)
        }
    }

    /// Whether all erased events and deleted users are gone from the responding nodes' files.
    var hasErased: Bool { hasErased(through: leader.applied) }

    /// Whether the erasures up to this log entry are complete. Later ones may still be pending.
    func hasErased(through index: UInt64) -> Bool {
        oldFiles.erasedThrough.map { $0 >= index } ?? false
    }

    /// The index of the last log entry that the leader has applied; nil if no leader is serving.
    var applied: UInt64? { view.serves ? leader.applied : nil }

    /// Whether the leader had applied entry `index` as of this status, which may be out of date.
    func includes(entry index: UInt64) -> Bool { leader.applied >= index }

    /// Whether the leader's status includes all events before `sequence`, such as erasure records.
    func includes(eventsBefore sequence: UInt64) -> Bool {
        leader.nextSequence >= sequence
    }

    private var leader: NodeView { view.node(view.leader) ?? NodeView() }

    /// A value that changes whenever a compaction or a node's copying of a peer's archive
    /// progresses.
    var progress: [UInt8] {
        var bytes =
            (view.compaction?.jsonBytes ?? []) + "\(view.retention?.segmentsToRecord ?? 0)".utf8
        for node in view.nodes {
            node.storage.compaction.appendJSON(to: &bytes)
            node.storage.takeover?.appendJSON(to: &bytes)
        }
        return bytes
    }
}

/// Polls the cluster's status until a compaction or an erasure has finished.
enum Settling {
    /// Time without progress after which the wait for a compaction or an erasure is given up.
    static let patienceSeconds: UInt64 = 600
    private static let pauseNanoseconds: UInt64 = 200_000_000
    /// The time without progress after which the command prints which nodes it waits for.
    private static let noticeNanoseconds: UInt64 = 5_000_000_000
    /// The time to wait for a node that stops responding. A node closes its connections when it
    /// installs a peer's archive.
    private static let reconnectNanoseconds: UInt64 = 15_000_000_000

    static func wait(
        _ client: HTTPClient, until isDone: (ClusterState) -> Bool
    ) throws -> ClusterState {
        var patience = Patience(seconds: patienceSeconds)
        var known: [UInt8] = []
        var isSilent = false
        var changedAt: UInt64 = Clock.monotonicNanoseconds()
        var told: String = ""
        var awaitedUntil: [UInt64: UInt64] = [:]
        var seen: Set<UInt64> = []
        while true {
            var failure = CommandFailure(.notReady, "the operation has started but not finished")
            do throws(CommandFailure) {
                var state = ClusterState(view: try ClusterView(asking: client))
                isSilent = false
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
                    patience.progress()
                }
                let damage = CompactionObstacles(status: state.view).damageWarning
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
