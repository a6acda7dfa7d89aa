import Diagnosis
import HTTPWire
import Linux
import Records

/// What `GET /v1/cluster` says of compactions.
struct ClusterState {
    let view: ClusterView
    /// Members that an earlier response listed, and this one does not.
    var removedNodes: [UInt64] = []

    /// An older gateway does not say, so its status is judged here by the same rule.
    var oldFiles: OldFilesView { view.oldFiles ?? OldFilesView(of: view) }

    func run(_ run: String) -> (state: String, policy: String, segments: String) {
        guard let found = view.compaction?.run, found.id == UInt64(run)
        else { return ("followed by another", "-", "-") }
        return (found.state, found.policy, "\(found.doneSegments)")
    }

    /// Whether the run is over and every node that answers shows what it did.
    func isOver(run: String) -> Bool {
        guard let newest = view.compaction?.run, let wanted = UInt64(run), newest.id >= wanted
        else { return false }
        let isUnderWay = newest.state == "under-way" && newest.id == wanted
        return !isUnderWay && oldFiles.areGone
    }

    /// Whether a node is about to tell how the run has changed its directory.
    func isMeasuring(run: String) -> Bool {
        view.nodes.contains {
            $0.isReachable && $0.storage.compaction.isMeasuring
                && $0.storage.compaction.run == UInt64(run)
        }
    }

    /// Whether deleted users leave the files: older rules keep what commands say of them.
    var forgetsUsers: Bool { view.hasRules(.v3) }

    /// Whether no erased unique_id, and no deleted user, is in a file of a node that answers.
    var hasErased: Bool { hasErased(through: leader.applied) }

    /// The same for the erasures up to this entry, while later ones may wait for their round.
    func hasErased(through index: UInt64) -> Bool {
        oldFiles.erasedThrough.map { $0 >= index } ?? false
    }

    /// The newest entry that the leader has applied; nil unless it serves.
    var applied: UInt64? { view.serves ? leader.applied : nil }

    /// Whether the leader's status includes this entry: another gateway may have an earlier one.
    func includes(entry index: UInt64) -> Bool { leader.applied >= index }

    /// The same for events, which include the records of erasures.
    func includes(eventsBefore sequence: UInt64) -> Bool {
        leader.nextSequence >= sequence
    }

    private var leader: NodeView { view.node(view.leader) ?? NodeView() }

    /// Changes whenever something moves.
    var progress: [UInt8] {
        var bytes = view.compaction?.json ?? []
        for node in view.nodes {
            node.storage.compaction.appendJSON(to: &bytes)
            node.storage.takeover?.appendJSON(to: &bytes)
        }
        return bytes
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
                    patience.progress(now: changedAt)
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
