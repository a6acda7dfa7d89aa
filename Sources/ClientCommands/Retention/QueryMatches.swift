import HTTPWire
import JSON
import Linux

// Invariants:
// - all listings end at the same sequence, and count relative times from the same moment
// - a listing that is incomplete or malformed fails the search, so nothing is erased

/// Finds the events of `erase --query`: lists those of each part of the gateway's plan, and combines
/// them.
struct QueryMatches {
    /// For each unique_id, the sequences of the revisions that matched.
    private typealias Events = [[UInt8]: [UInt64]]

    /// The texts of events that the query quotes.
    let texts: [String]
    let query: String
    private let plan: JSONAnswer
    private let end: UInt64
    private let client: HTTPClient

    /// Requests the plan. The search covers what is recorded by now.
    init(_ query: String, _ client: HTTPClient) throws {
        let request: HTTPRequest = IdempotentRequest.post("/v1/erasures/plan", [("q", query)])
        let plan: JSONAnswer
        do throws(CommandFailure) {
            plan = try JSONAnswer(try client.answer(to: request))
        } catch {
            let isUnknown: Bool = error.description.hasPrefix("not-found")
            let cause: String = isUnknown ? "the gateway is too old: upgrade it" : "\(error)"
            throw CommandFailure(error.code, "--query: \(cause); nothing was erased")
        }
        guard let end = try EraseCommand.nextSequence(client, consequence: "nothing was erased")
        else {
            throw CommandFailure(
                .refused, "--query: a gateway runs an older release; nothing was erased")
        }
        texts = plan.elements("texts", plan.document.root).compactMap {
            plan.document.string($0, from: plan.bytes.span)
        }
        self.query = query
        self.plan = plan
        self.end = end
        self.client = client
    }

    /// `conditions`: a replay that has to list the events too.
    func find(within conditions: ReplayQuery?) throws -> MatchedEvents {
        guard let root = plan.member("plan", plan.document.root) else { throw Self.malformedPlan }
        var events: Events = try self.events(of: root, among: nil)
        if let conditions, !events.isEmpty {
            events = Self.intersection(events, try list(conditions, among: events))
        }
        let sorted: [(id: [UInt8], first: UInt64)] = events.map { ($0.key, $0.value.min() ?? 0) }
            .sorted { $0.1 < $1.1 }
        return MatchedEvents(
            ids: sorted.map { String(decoding: $0.id, as: UTF8.self) },
            revisions: events.values.reduce(0) { $0 + Set($1).count })
    }

    private static var malformedPlan: CommandFailure {
        CommandFailure(.notReady, "the gateway sent a malformed plan: nothing was erased")
    }

    /// Only `candidates` are kept, if there are any, so that a common term takes no memory.
    private func events(of step: Int, among candidates: Events?) throws -> Events {
        if let part = UInt64(plan.text("part", step)) {
            return try list(listing(of: part), among: candidates)
        }
        let alternatives: [Int] = plan.elements("any", step)
        guard alternatives.isEmpty else {
            var found: Events = [:]
            for alternative in alternatives {
                found.merge(try events(of: alternative, among: candidates)) { $0 + $1 }
            }
            return found
        }
        let operands: [Int] = plan.elements("all", step)
        guard let first = operands.first else { throw Self.malformedPlan }
        var found: Events = try events(of: first, among: candidates)
        for operand in operands.dropFirst() where !found.isEmpty {
            found = Self.intersection(found, try events(of: operand, among: found))
        }
        return found
    }

    /// `subset` has only unique_ids of `events`.
    private static func intersection(_ events: Events, _ subset: Events) -> Events {
        var result: Events = subset
        for id in subset.keys { result[id]?.append(contentsOf: events[id] ?? []) }
        return result
    }

    /// Its own route, which an older gateway refuses: a replay would ignore `q` and list everything.
    private func listing(of part: UInt64) -> ReplayQuery {
        var listing = ReplayQuery()
        listing.path = "/v1/erasures/matches"
        listing.conditions = [
            ("q", query), ("query_time", plan.text("query_time", plan.document.root)),
            ("part", "\(part)"),
        ]
        return listing
    }

    private func list(_ listing: ReplayQuery, among candidates: Events?) throws -> Events {
        var bounded: ReplayQuery = listing
        bounded.until = end
        let rows = Rows(candidates)
        var replay: ReplayRun<Rows> = ReplayRun(
            client: client, query: bounded, output: rows,
            patience: Patience(
                seconds: Patience.standardSeconds, now: Clock.monotonicNanoseconds()))
        try replay.carryOut()
        guard !rows.isMalformed else {
            throw CommandFailure(.notReady, "the gateway sent a malformed row: nothing was erased")
        }
        return rows.events
    }

    /// Collects the rows of one listing.
    private final class Rows: RowOutput {
        private let candidates: Events?
        private(set) var events: Events = [:]
        private(set) var isMalformed: Bool = false

        init(_ candidates: Events?) { self.candidates = candidates }

        func expect(until: UInt64) {}

        func write(_ rows: [UInt8], _ range: Range<Int>) throws(SystemError) {
            for line in rows[range].split(separator: 0x0A) where !take(Array(line)) {
                isMalformed = true
            }
        }

        func finish() throws(SystemError) {}

        private func take(_ line: [UInt8]) -> Bool {
            guard let row = try? JSONAnswer(line) else { return false }
            let root: Int = row.document.root
            if row.isTrue("erased", root) { return true }
            guard let node = row.member("unique_id", root),
                let text = row.document.string(node, from: row.bytes.span),
                let sequence = UInt64(row.text("sequence", root))
            else { return false }
            let id: [UInt8] = Array(text.utf8)
            if candidates == nil || candidates?[id] != nil {
                events[id, default: []].append(sequence)
            }
            return true
        }
    }
}
