import Bytes
import CommandLine
import Queries
import Records
import Times

/// The start times that an erasure requires. Any revision may have them, so an event whose date was
/// corrected is erased although a search of the period does not show it.
struct ErasurePeriod {
    private static let shownIDs: Int = 10

    /// Each bound as a term of a query, and as its opposite.
    private var bounds: [(inside: String, outside: String)] = []

    /// `conditions` are queries as the gateway has understood them.
    init(_ conditions: [String]) {
        let queries = conditions.compactMap { try? TypedQuery($0, now: .now, times: TimeReading()) }
        for case .term(.started(let range)) in queries.flatMap(\.query.expression.conjuncts) {
            add(range.lowerBound, inside: ">=", outside: "<")
            add(range.upperBound, inside: "<=", outside: ">")
        }
    }

    private mutating func add(_ time: Timestamp, inside: String, outside: String) {
        // The open end of a range lies far beyond any date.
        guard time.microseconds.magnitude < 1 << 60 else { return }
        let text = RFC3339.text(time)
        bounds.append(("started:\(inside)\(text)", "started:\(outside)\(text)"))
    }

    /// Warns of the matches whose current revision started outside the period. `query` is the erasure's.
    func warnOfCorrected(among matched: MatchedEvents, query: String?, _ client: HTTPClient) {
        guard !bounds.isEmpty, !matched.ids.isEmpty else { return }
        let inside = bounds.map(\.inside).joined(separator: " AND ")
        // A negation is tested on the current revision.
        let corrected = (query.map { "(\($0)) AND " } ?? "") + "\(inside) AND NOT (\(inside))"
        let ids = (try? QueryMatches(corrected, client))?.matched(within: matched).ids
        guard ids != [] else { return }
        let finding = ids.map { ids in
            let shown = ids.prefix(Self.shownIDs).map { Printable.identifier($0) }
            return "\(Counted.text(ids.count, "event is", "events are")) in this period only by a "
                + "start_time that was changed later: \(shown.joined(separator: ", "))"
                + (ids.count > shown.count ? " and others" : "")
        }
        let unchecked = "events may be in this period only by a start_time that was changed later"
        let sparing = "NOT (\(bounds.map(\.outside).joined(separator: " OR ")))"
        let narrowed = query.map { "(\($0)) AND \(sparing)" } ?? sparing
        Warnings.print(
            "warning: \(finding ?? unchecked). To keep such events, use --query \(ShellWord.quoted(narrowed))"
        )
    }
}
