import Linux

/// Posts the sample runs to the demo's own gateway: the past weeks, and then each as its time comes.
package struct SampleFeed {
    package static let application: String = "planox2"
    /// The node needs a moment to elect itself.
    private static let attemptLimit: Int = 100
    /// A post of all runs can time out in an unoptimized build on a busy machine.
    private static let runsPerPost: Int = 250

    private let client: HTTPClient
    private let samples: SampleRuns
    /// Everything before this second is posted.
    private var postedUntil: Int

    package init(url: String, token: String) throws {
        client = try HTTPClient([try Endpoint(url)], token: token)
        samples = SampleRuns(origin: Self.now)
        postedUntil = samples.firstSecond
    }

    private static var now: Int { Int(Clock.wallMicroseconds() / 1_000_000) }

    /// Posts the history, and creates a monitor without targets over it. Returns the number of runs.
    package mutating func load() throws(CommandFailure) -> Int {
        for _ in 0..<Self.attemptLimit {
            if (try? client.answer(to: HTTPRequest(target: "/v1/self"))) != nil { break }
            client.pause(nanoseconds: 100_000_000)
        }
        let count: Int = try postDueRuns()
        let monitor: String = """
            {"name":"all-samples","per":"script","observed_schedule":true,"hung":true,"slower":true}
            """
        _ = try client.answer(
            to: HTTPRequest(
                method: "POST", target: "/v1/monitors", contentType: "application/json",
                body: Array(monitor.utf8)))
        return count
    }

    /// Never returns. What could not be posted is posted in the next round.
    package mutating func follow() {
        while true {
            client.pause(nanoseconds: 2_000_000_000)
            _ = try? postDueRuns()
        }
    }

    private mutating func postDueRuns() throws(CommandFailure) -> Int {
        let end: Int = max(Self.now, postedUntil)
        // A machine that was suspended for long catches up with no more than one history.
        let start: Int = max(postedUntil, end - (SampleRuns.days + 1) * 86_400)
        let runs: [SampleRuns.Run] = samples.events(in: start..<end)
        for first in stride(from: 0, to: runs.count, by: Self.runsPerPost) {
            var body: [UInt8] = []
            for run in runs[first...].prefix(Self.runsPerPost) {
                run.append(application: Self.application, to: &body)
            }
            _ = try client.answer(
                to: HTTPRequest(
                    method: "POST", target: "/v1/events?strict=true",
                    contentType: "application/x-ndjson", body: body))
        }
        postedUntil = end
        return runs.count
    }
}
