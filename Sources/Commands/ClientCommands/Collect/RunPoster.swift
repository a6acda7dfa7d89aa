import CommandLine
import FileMakerLogs
import JSON
import Linux

// Invariants:
// - every post states the revision that it replaces, and a conflict is merged with the recorded
//   event. So no post replaces a revision that the collector has not seen
// - once `flush` has returned, every post has had its result

/// Posts runs in batches.
struct RunPoster {
    private static let batchEvents: Int = 2_048
    private static let batchBytes: Int = 1_024 * 1_024
    /// Merges of one run, while another collector keeps revising it. Then it counts as refused.
    private static let mergeLimit: Int = 8
    /// Runs that ended longer ago are history, and are posted without alerts.
    private static let historyMicroseconds: Int64 = 24 * 3_600 * 1_000_000

    enum Result {
        case recorded(revision: Int)
        /// `revision` is 0 if it is not known to have this content.
        case duplicate(revision: Int)
        /// An earlier revision was recorded, and has expired since.
        case expired
        case refused(String)
    }

    typealias Results = [(post: RunPost, result: Result)]
    private typealias Line = (post: RunPost, bytes: [UInt8])

    /// A batch whose first attempt is under way.
    private struct Flight {
        let lines: [Line]
        let suppressesAlerts: Bool
        let task: BackgroundTask<CollectGateway.Response?>
    }

    private let gateway: CollectGateway
    private let options: CollectOptions
    /// The batch that is being filled: runs to post without alerts, and the others.
    private var history: [Line] = []
    private var recent: [Line] = []
    private var flight: Flight?
    private var byteCount: Int = 0
    /// nil until the gateway has been asked.
    private var canSuppressAlerts: Bool?

    init(gateway: CollectGateway, options: CollectOptions) {
        self.gateway = gateway
        self.options = options
    }

    /// Returns the results of the previous batch if the post fills one.
    mutating func add(_ post: RunPost) throws -> Results {
        let bytes: [UInt8] = post.line
        let limit: Int64 = Clock.wallMicroseconds() - Self.historyMicroseconds
        if post.event.hasEnded(beforeMicroseconds: limit) {
            history.append((post, bytes))
        } else {
            recent.append((post, bytes))
        }
        byteCount += bytes.count
        guard history.count + recent.count >= Self.batchEvents || byteCount >= Self.batchBytes
        else {
            return []
        }
        guard history.isEmpty || recent.isEmpty else { return try flush() }
        // The gateway records this batch while the next one is read.
        let results: Results = try finishFlight()
        let suppressesAlerts: Bool = try !history.isEmpty && maySuppressAlerts()
        let lines: [Line] = history.isEmpty ? recent : history
        discard()
        flight = Flight(
            lines: lines, suppressesAlerts: suppressesAlerts,
            task: try gateway.begin(
                Self.request(
                    PendingLines(lines.map(\.bytes), keepsOrder: false).body, suppressesAlerts)))
        return results
    }

    /// Forgets the posts without a result.
    mutating func discard() {
        _ = flight.take()?.task.result()
        (history, recent, byteCount) = ([], [], 0)
    }

    mutating func flush() throws -> Results {
        var results: Results = try finishFlight()
        let (old, new): ([Line], [Line]) = (history, recent)
        discard()
        if !old.isEmpty { results += try record(old, suppressesAlerts: try maySuppressAlerts()) }
        return results + (try record(new, suppressesAlerts: false))
    }

    private mutating func finishFlight() throws -> Results {
        guard let flight = flight.take() else { return [] }
        return try record(
            flight.lines, suppressesAlerts: flight.suppressesAlerts, sent: flight.task.result())
    }

    private mutating func maySuppressAlerts() throws -> Bool {
        if canSuppressAlerts == nil { canSuppressAlerts = try askToSuppressAlerts() }
        return canSuppressAlerts == true
    }

    private func askToSuppressAlerts() throws -> Bool {
        let response: CollectGateway.Response = try gateway.exchange(
            .events("/v1/events", body: [], dateOrder: nil, suppressesAlerts: true))
        guard let refusal = response.refusal else { return true }
        Warnings.print(
            "warning: runs that ended over 24 hours ago may set off alerts. Preventing that needs "
                + "the permission events/suppress_alerts (\(refusal.description))")
        return false
    }

    /// `sent`: the response, if these lines have just been posted.
    private mutating func record(
        _ lines: [Line], suppressesAlerts: Bool, sent: CollectGateway.Response? = nil
    ) throws -> Results {
        var sent: CollectGateway.Response? = sent
        var results: Results = []
        var pending: [Line] = lines
        for _ in 0..<Self.mergeLimit where !pending.isEmpty {
            let isSuppressed: Bool = suppressesAlerts && canSuppressAlerts == true
            let conflicts: [RunPost] = try send(
                pending, isSuppressed, sent: sent.take(), results: &results)
            pending = try conflicts.compactMap { post in
                try merge(post, results: &results).map { ($0, $0.line) }
            }
        }
        return results + pending.map { ($0.post, .refused("somebody else keeps revising it")) }
    }

    /// Posts until every line has a result or a conflict. Returns the conflicts.
    private mutating func send(
        _ lines: [Line], _ suppressesAlerts: Bool, sent: CollectGateway.Response?,
        results: inout Results
    ) throws -> [RunPost] {
        var conflicts: [RunPost] = []
        var settled: Set<Int> = []
        do {
            try gateway.post(
                lines.map(\.bytes), as: { Self.request($0, suppressesAlerts) }, sent: sent
            ) { line in
                let post = lines[line.index].post
                settled.insert(line.index)
                switch line.answer {
                case .recorded:
                    results.append((post, .recorded(revision: revision(line.text, post))))
                case .duplicate:
                    results.append((post, .duplicate(revision: revision(line.text, post))))
                case .refused(let refusal) where refusal.isConflict: conflicts.append(post)
                case .refused(let refusal): results.append((post, .refused(refusal.description)))
                default: results.append((post, .duplicate(revision: 0)))
                }
            }
            return conflicts
        } catch let refusal as ServiceRefusal {
            // The permission may have been taken away since it was asked for.
            if suppressesAlerts, refusal.code == 403 {
                canSuppressAlerts = try askToSuppressAlerts()
            }
            guard suppressesAlerts, canSuppressAlerts == false else { throw refusal.failure }
            let rest = lines.indices.filter { !settled.contains($0) }.map { lines[$0] }
            return conflicts + (try send(rest, false, sent: nil, results: &results))
        }
    }

    private static func request(_ body: [UInt8], _ suppressesAlerts: Bool) -> HTTPRequest {
        .events("/v1/events", body: body, dateOrder: nil, suppressesAlerts: suppressesAlerts)
    }

    /// 0 for a final run, whose revision nobody needs.
    private func revision(_ line: [UInt8], _ post: RunPost) -> Int {
        guard !post.event.isFinal, let answer = try? JSONAnswer(line),
            let data = answer.member("data", answer.document.root)
        else { return 0 }
        return Int(answer.text("revision", data)) ?? 0
    }

    /// Reads the recorded event. Returns what to post, or else adds a result.
    private func merge(_ post: RunPost, results: inout Results) throws -> RunPost? {
        let response: CollectGateway.Response = try gateway.exchange(
            HTTPRequest(target: "/v1/events/\(post.id)"))
        if let refusal = response.refusal {
            guard refusal.code != 401 else { throw refusal.failure }
            let isGone: Bool = refusal.code == 404 && post.expectedRevision > 0
            let reason: String =
                "it is recorded with other content, and reading that needs the permission "
                + "audit_events_fmp/read for its application (\(refusal.description))"
            results.append((post, isGone ? .expired : .refused(reason)))
            return nil
        }
        let row = try JSONAnswer(response.body)
        guard let revision = Int(row.text("revision", row.document.root)),
            let merged = post.merged(with: response.body, revision: revision, options)
        else {
            results.append((post, .duplicate(revision: 0)))
            return nil
        }
        if merged.isNew { return merged.post }
        results.append((merged.post, .duplicate(revision: revision)))
        return nil
    }
}
