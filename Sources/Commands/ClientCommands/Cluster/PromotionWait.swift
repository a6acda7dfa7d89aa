import CommandLine
import Diagnosis
import Linux

/// Repeats a promotion while the learner starts or catches up.
enum PromotionWait {
    private static let passingRefusals: [String] = [
        "member-lags", "member-unreachable", "under-way",
    ]

    /// Returns the response, or throws the last refusal after `seconds` without progress.
    static func send(
        _ request: HTTPRequest, for node: UInt64, by client: HTTPClient, seconds: UInt64
    ) throws(CommandFailure) -> [UInt8] {
        var patience = Patience(seconds: seconds)
        var (leastLag, fetchedBytes, hasTold) = (UInt64.max, UInt64(0), false)
        while true {
            do throws(CommandFailure) {
                return try client.answer(to: request)
            } catch {
                guard passingRefusals.contains(error.slug) else { throw error }
                let learner = (try? ClusterView(asking: client))?.node(node)
                let now = Clock.monotonicNanoseconds()
                if let learner, learner.isReachable, let known = learner.lagEntries {
                    let lag = known ?? .max
                    let fetched = learner.storage.takeover?.fetchedBytes ?? 0
                    if lag < leastLag || fetched != fetchedBytes { patience.progress() }
                    // The lag grows while the archive is copied.
                    (leastLag, fetchedBytes) = (fetched > 0 ? lag : min(lag, leastLag), fetched)
                }
                guard let pause = patience.pause(now: now) else {
                    let link = learner?.linkError.map { "; the gateway's last attempt: \($0)" }
                    throw CommandFailure(error.code, error.description + Printable.text(link ?? ""))
                }
                if !hasTold { StandardStream.error.write("waiting for node \(node) to catch up\n") }
                hasTold = true
                client.pause(nanoseconds: pause)
            }
        }
    }
}
