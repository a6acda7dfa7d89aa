import FileMakerLogs
import HTTPWire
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
        case refused(String)
    }

    typealias Results = [(post: RunPost, result: Result)]
    private typealias Line = (post: RunPost, bytes: [UInt8])

    private let gateway: CollectGateway
    private let options: CollectOptions
    private var batch: [Line] = []
    private var byteCount: Int = 0
    /// nil until the gateway has been asked.
    private var canSuppressAlerts: Bool?

    init(gateway: CollectGateway, options: CollectOptions) {
        self.gateway = gateway
        self.options = options
    }

    /// Returns the results of the batch if the post has filled it.
    mutating func add(_ post: RunPost) throws -> Results {
        let bytes: [UInt8] = post.line
        batch.append((post, bytes))
        byteCount += bytes.count
        return batch.count < Self.batchEvents && byteCount < Self.batchBytes ? [] : try flush()
    }

    mutating func discard() { (batch, byteCount) = ([], 0) }

    mutating func flush() throws -> Results {
        let lines: [Line] = batch
        discard()
        let limit: Int64 = Clock.wallMicroseconds() - Self.historyMicroseconds
        let old: [Line] = lines.filter { $0.post.event.hasEnded(beforeMicroseconds: limit) }
        let new: [Line] = lines.filter { !$0.post.event.hasEnded(beforeMicroseconds: limit) }
        if !old.isEmpty, canSuppressAlerts == nil { canSuppressAlerts = try askToSuppressAlerts() }
        return try record(old, suppressesAlerts: canSuppressAlerts == true)
            + record(new, suppressesAlerts: false)
    }

    private func askToSuppressAlerts() throws -> Bool {
        let response: CollectGateway.Response = try gateway.exchange(
            .events("/v1/events", body: [], dateOrder: nil, suppressesAlerts: true))
        gateway.noteProgress()
        if response.refusal == nil, response.head.confirmsSuppressedAlerts { return true }
        Warnings.print(
            "warning: runs that ended over 24 hours ago may set off alerts. Preventing that needs "
                + "the permission events/suppress_alerts and a finished upgrade ("
                + (response.refusal?.description ?? "the gateway is too old") + ")")
        return false
    }

    private mutating func record(_ lines: [Line], suppressesAlerts: Bool) throws -> Results {
        var results: Results = []
        var pending: [Line] = lines
        for _ in 0..<Self.mergeLimit where !pending.isEmpty {
            let isSuppressed: Bool = suppressesAlerts && canSuppressAlerts == true
            let conflicts: [RunPost] = try send(pending, isSuppressed, results: &results)
            pending = try conflicts.compactMap { post in
                try merge(post, results: &results).map { ($0, $0.line) }
            }
        }
        return results + pending.map { ($0.post, .refused("somebody else keeps revising it")) }
    }

    /// Posts until every line has a result or a conflict. Returns the conflicts.
    private mutating func send(
        _ lines: [Line], _ suppressesAlerts: Bool, results: inout Results
    ) throws -> [RunPost] {
        var (pending, conflicts): ([Line], [RunPost]) = (lines, [])
        while !pending.isEmpty {
            let answers: [[UInt8]] = try post(pending, suppressesAlerts)
            var (again, reason): ([Line], String) = ([], "the response lacks some events")
            for (line, bytes) in zip(pending, answers) {
                switch LineAnswer(bytes) {
                case .recorded?:
                    results.append((line.post, .recorded(revision: revision(bytes, line.post))))
                case .duplicate?:
                    results.append((line.post, .duplicate(revision: revision(bytes, line.post))))
                case .erased?: results.append((line.post, .duplicate(revision: 0)))
                case .refused(let refusal)? where refusal.isConflict: conflicts.append(line.post)
                case .refused(let refusal)?:
                    results.append((line.post, .refused(refusal.description)))
                case .fatal(let refusal)?: throw refusal.failure
                case .transient(let refusal)?:
                    again.append(line)
                    reason = refusal.description
                case .unreadable?, nil: again.append(line)
                }
            }
            again += pending.dropFirst(answers.count)
            if again.count < pending.count { gateway.noteProgress() }
            if !again.isEmpty { try gateway.pause(because: reason) }
            pending = again
        }
        return conflicts
    }

    /// The lines of the response.
    private mutating func post(_ lines: [Line], _ suppressesAlerts: Bool) throws -> [[UInt8]] {
        var body: [UInt8] = []
        for line in lines {
            body.append(contentsOf: line.bytes)
            body.append(0x0A)
        }
        let response: CollectGateway.Response = try gateway.exchange(
            .events("/v1/events", body: body, dateOrder: nil, suppressesAlerts: suppressesAlerts))
        guard let refusal = response.refusal else {
            return response.body.split(separator: 0x0A).map(Array.init)
        }
        // The permission may have been taken away since it was asked for.
        if suppressesAlerts, refusal.code == 403 {
            canSuppressAlerts = try askToSuppressAlerts()
            if canSuppressAlerts == false { return try post(lines, false) }
        }
        throw refusal.failure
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
        gateway.noteProgress()
        if let refusal = response.refusal {
            guard refusal.code != 401 else { throw refusal.failure }
            // It was recorded, and has expired since.
            let isGone: Bool = refusal.code == 404 && post.expectedRevision > 0
            let reason: String =
                "it is recorded with other content, and reading that needs the permission "
                + "audit_events_fmp/read for its application (\(refusal.description))"
            results.append((post, isGone ? .duplicate(revision: 0) : .refused(reason)))
            return nil
        }
        let row: JSONAnswer = try JSONAnswer(response.body)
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

extension ServiceRefusal {
    fileprivate var isConflict: Bool {
        faults.contains { $0.hasPrefix("expected_revision: conflict") }
    }
}
