import CommandLine
import JSON
import Linux
import Records

/// Posts the sample runs to the demo's own gateway: the past weeks, and then each as its time comes.
struct SampleFeed {
    static let application: String = "planox2"
    /// Revisions that are so close to the first of them share a post.
    private static let secondsPerPost: Int = 10
    /// A post of many runs can time out in an unoptimized build on a busy machine.
    private static let revisionsPerPost: Int = 250
    /// The ages in seconds of the subscription, which nobody reads, and of the backup.
    private static let readerAge: Int = 9 * 86_400
    private static let backupAge: Int = 14 * 3_600

    private let client: HTTPClient
    private let samples: SampleRuns

    init(_ samples: SampleRuns, url: String, token: String) throws {
        client = try HTTPClient([try Endpoint(url)], token: token)
        self.samples = samples
    }

    /// Posts each revision with this process's clock set to its time. Returns the number of runs.
    func recordPast(isCancelled: () -> Bool, backUp: () throws -> Void) throws -> Int {
        try repeating(HTTPRequest(target: "/v1/self"))
        var count = 0
        func record(_ seconds: Range<Int>) throws {
            var rest = samples.revisions(in: seconds)[...]
            count += rest.count { $0.postedAt == $0.start }
            while let first = rest.first, !isCancelled() {
                let batch = rest.prefix { $0.postedAt <= first.postedAt + Self.secondsPerPost }
                Clock.setBack(toSecond: batch.last?.postedAt)
                try repeating(Self.request(posting: batch))
                rest.removeFirst(batch.count)
            }
        }
        let (subscribedAt, backedUpAt) = (
            samples.origin - Self.readerAge, samples.origin - Self.backupAge
        )
        try record(samples.firstSecond..<subscribedAt)
        try repeating(Self.request("/v1/subscriptions", ["name": "sample-warehouse"]))
        try record(subscribedAt..<backedUpAt)
        if !isCancelled() { try backUp() }
        try record(backedUpAt..<samples.origin)
        return count
    }

    /// Adds the other nodes as voters, and a monitor without targets.
    func complete(adding members: [Member]) throws(CommandFailure) {
        for member in members {
            let body: JSONObject = ["node": member.id.value, "address": "\(member.address)"]
            try repeating(Self.request("/v1/cluster/members", body))
        }
        for member in members {
            try repeating(Self.request("/v1/cluster/members/promote", ["node": member.id.value]))
        }
        let monitor: JSONObject = [
            "name": "all-samples", "per": "script", "observed_schedule": true, "hung": true,
            "slower": true,
        ]
        try repeating(Self.request("/v1/monitors", monitor))
    }

    /// Revisions that could not be posted are posted in the next round.
    func follow() -> Never {
        var postedUntil = samples.origin
        while true {
            let end = max(Int(Clock.wallMicroseconds() / 1_000_000), postedUntil)
            // A machine that was suspended for long catches up with no more than one history.
            let start = max(postedUntil, end - (SampleRuns.days + 1) * 86_400)
            let due = samples.revisions(in: start..<end)
            let isPosted = stride(from: 0, to: due.count, by: Self.revisionsPerPost).allSatisfy {
                let request = Self.request(posting: due[$0...].prefix(Self.revisionsPerPost))
                return (try? client.answer(to: request)) != nil
            }
            if isPosted { postedUntil = end }
            client.pause(nanoseconds: 2_000_000_000)
        }
    }

    /// Sends the request until it succeeds, for about a minute: nodes need a moment to elect a leader, or to catch up.
    private func repeating(_ request: HTTPRequest) throws(CommandFailure) {
        let deadline = Clock.monotonicNanoseconds() + 60_000_000_000
        while Clock.monotonicNanoseconds() < deadline {
            if (try? client.answer(to: request)) != nil { return }
            client.pause(nanoseconds: 100_000_000)
        }
        _ = try client.answer(to: request)
    }

    private static func request(_ target: String, _ body: JSONObject) -> HTTPRequest {
        HTTPRequest(
            method: "POST", target: target, contentType: "application/json", body: body.jsonBytes)
    }

    private static func request(posting runs: ArraySlice<SampleRuns.Run>) -> HTTPRequest {
        var body: [UInt8] = []
        for run in runs { run.append(application: application, to: &body) }
        return HTTPRequest(
            method: "POST", target: "/v1/events", contentType: "application/x-ndjson",
            body: body)
    }
}
