import CommandLine
import Diagnosis
import JSON
import Linux

/// `daybook doctor --can-stop NODE`: watches the cluster, and says whether it can do without a node.
enum StopCheck {
    /// Longer than the 3 s for which a node or link still counts after its last frame, so a `yes`
    /// rests only on what was heard after the command started.
    private static let watchNanoseconds: UInt64 = 4_000_000_000
    /// The longest wait for a check of clients that began after the command.
    private static let clientCheckNanoseconds: UInt64 = 15_000_000_000
    /// Longer than the 100 ms between two statuses of a node.
    private static let pauseNanoseconds: UInt64 = 250_000_000
    /// Before the first view, whose end of the log the voters have to reach. A gateway's view lags,
    /// and may lack an event that it has just acknowledged.
    private static let settleNanoseconds: UInt64 = 1_000_000_000
    /// Consecutive bad views that end the watch. Fewer may be a late heartbeat.
    private static let badViewLimit = 4

    static func run(_ node: UInt64, _ arguments: Arguments) throws -> ExitCode {
        guard arguments.positional.isEmpty else {
            throw UsageError("--can-stop checks the cluster and takes no DIR")
        }
        let assessment: StopAssessment
        do {
            assessment = try watch(node, arguments)
        } catch let failure as CommandFailure where failure.code == .notReady {
            assessment = StopAssessment(node, failure: failure.description)
        }
        StandardStream.output.write(
            arguments.isSet("json") ? json(assessment) : Array(text(assessment).utf8))
        return assessment.verdict.code
    }

    private static func watch(_ node: UInt64, _ arguments: Arguments) throws -> StopAssessment {
        let client = try ClusterSurvey(arguments) {
            $0.serves && $0.nodes.allSatisfy(\.isReachable)
        }
        .best.client
        let start = Clock.monotonicNanoseconds()
        client.pause(nanoseconds: settleNanoseconds)
        let first = try ClusterView(asking: client)
        var (previous, badViews) = (first, 0)
        while true {
            client.pause(nanoseconds: pauseNanoseconds)
            let watched = Clock.monotonicNanoseconds() - start
            let view = try ClusterView(asking: client)
            let isFresh = view.clients?.ageMilliseconds ?? 0 < watched / 1_000_000
            let isLast = watched >= (isFresh ? watchNanoseconds : clientCheckNanoseconds)
            let assessment = StopAssessment(
                node, in: view, history: isLast ? .init(first: first, previous: previous) : nil)
            badViews = assessment.verdict == .yes ? 0 : badViews + 1
            if badViews == badViewLimit || (isLast && badViews == 0) { return assessment }
            previous = view
        }
    }

    static func text(_ assessment: StopAssessment) -> String {
        let node = assessment.target
        let remaining = LinkText.nodes(assessment.remaining)
        let headline =
            switch assessment.verdict {
            case .yes where !assessment.warnings.isEmpty:
                "Warning: without node \(node) a majority remains, but clients may be unable to post. "
                    + "`daybook doctor` has the remedy."
            case .yes where assessment.remaining.count == 1:
                "Node \(node) can be stopped: \(remaining) keeps accepting events."
            case .yes: "Node \(node) can be stopped: \(remaining) keep accepting events."
            case .no: "Do not stop node \(node)."
            case .unknown: "Do not stop node \(node): the check could not be completed."
            case .noSuchNode: "There is no node \(node)."
            }
        let details = assessment.reasons.map(\.text) + assessment.warnings + assessment.notes
        return ([headline] + details.map { "- " + $0 }).map { Printable.text($0) + "\n" }.joined()
    }

    private static func json(_ assessment: StopAssessment) -> [UInt8] {
        let reasons: [JSONObject] = assessment.reasons.map {
            ["reason": $0.name, "node": $0.node, "message": $0.text]
        }
        return JSONObject([
            "node": assessment.target, "can_stop": assessment.verdict == .yes,
            "verdict": assessment.verdict.rawValue, "remaining_voters": assessment.remaining,
            "reasons": reasons, "notes": assessment.notes, "warnings": assessment.warnings,
        ]).jsonLine
    }
}
