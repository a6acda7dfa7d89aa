import CommandLine
import ExportFormat
import HTTPWire
import JSON
import Linux
import PeerWire

/// The events of `erase --query`, as the gateway has found them. A response that is incomplete or
/// malformed fails the search, so nothing is erased.
struct QueryMatches {
    /// The gateway says nothing while it reads the log, once for each part of the query.
    private static let idleNanoseconds: UInt64 = 3_600_000_000_000
    private static let responseLimit: Int = 1 << 30

    let query: String
    /// The texts of events that the query quotes.
    let texts: [String]
    /// With absolute times.
    let understood: String
    let warnings: [String]
    /// Set if the query selects nearly all events.
    private let caution: String?
    private let missing: MissingEvents
    /// In the order of the log, each with the sequences of the revisions that matched.
    private var events: [(id: String, sequences: [UInt64])] = []

    init(_ query: String, _ client: HTTPClient) throws {
        self.query = query
        let lines = try Self.fetch(query, client).split(separator: 0x0A)
        let head = try JSONAnswer(Array(lines.first ?? []))
        texts = head.texts("texts", head.document.root)
        caution = head.optionalText("caution", head.document.root)
        understood = head.optionalText("understood", head.document.root) ?? query
        warnings = head.texts("warnings", head.document.root)
        missing = MissingEvents(names: head.texts("may_lack", head.document.root))
        for line in lines.dropFirst() {
            let row = try JSONAnswer(Array(line))
            let sequences = row.elements("sequences", row.document.root).compactMap {
                UInt64(row.raw($0))
            }
            guard row.member("unique_id", row.document.root) != nil, !sequences.isEmpty else {
                throw CommandFailure(
                    .notReady, "the gateway sent a malformed row: nothing was erased")
            }
            events.append((row.text("unique_id", row.document.root), sequences))
        }
    }

    private static func fetch(_ query: String, _ client: HTTPClient) throws(CommandFailure)
        -> [UInt8]
    {
        do {
            return try client.answer(
                to: IdempotentRequest.post("/v1/erasures/preview", ["q": query]),
                idleNanoseconds: idleNanoseconds, limit: responseLimit)
        } catch {
            throw CommandFailure(error.code, "\(error); nothing was erased")
        }
    }

    /// `others`: what --search and --filter have found, if they are given too.
    func matched(within others: MatchedEvents?) -> MatchedEvents {
        let matched = MatchedEvents()
        matched.missing = missing.union(others?.missing ?? [])
        for (id, sequences) in events {
            guard let more = others.map({ $0.sequences(of: id) }) ?? [] else { continue }
            for sequence in Set(sequences + more) { matched.add(id, sequence) }
        }
        if matched.ids.count == events.count { matched.caution = caution }
        return matched
    }
}
