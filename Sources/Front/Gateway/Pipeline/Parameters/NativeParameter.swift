import HTTPWire
import JSON
import Records

/// What the route table says of a parameter of a native route that stands in path or query; those in
/// bodies are `RouteParameter`s.
package struct NativeParameter: Sendable {
    package enum Place: String, Sendable { case path, query }

    package enum Kind: Sendable {
        case text
        case time
        /// `true` or `false`.
        case flag
        /// A whole number from 0.
        case number(UInt64)
        case words([String])
    }

    package let name: StaticString
    package let place: Place
    package let kind: Kind
    package let summary: StaticString

    static func query(_ name: StaticString, _ kind: Kind, _ summary: StaticString) -> Self {
        Self(name: name, place: .query, kind: kind, summary: summary)
    }

    static func path(_ name: StaticString, _ summary: StaticString) -> Self {
        Self(name: name, place: .path, kind: .text, summary: summary)
    }
}

/// The parameters of native routes.
enum NativeParameters {
    /// Every route takes it, also a compatible one.
    static let strict: NativeParameter = .query(
        "strict", .flag,
        "as `Prefer: handling=strict`: refuse unknown parameters; a bulk post fails if an event does"
    )

    private static let after = NativeParameter.query(
        "after", .number(.max >> 2), "the answer holds everything recorded through this sequence")
    private static let stale = NativeParameter.query(
        "stale", .flag, "what one node knows, without a majority; not together with after")
    private static let subject = NativeParameter.path("unique_id", "the event's, percent-encoded")

    /// Which rows of the log are asked for.
    private static let rows: [NativeParameter] =
        [
            .query("from", .number(.max >> 2), "the first sequence"),
            .query("until", .number(.max >> 2), "the sequence to stop at, itself excluded"),
        ] + EventCondition.all.map(\.parameter) + [
            .query("search.term", .text, "a text in one of the attributes, the case aside"),
            .query(
                "search.attributes", .words(TextCondition.Attributes.named.map(\.name)),
                "look for the text in this alone"),
            .query(
                "resource", .words(["audit_events_fmp", "administration", "all"]),
                "which events; audit events by default"),
            .query("include_removed", .flag, "rows for compacted and erased events that may match"),
        ]

    static let bulk: [NativeParameter] = [
        .query(
            "date_order", .words(TimeConventions.DateOrder.allCases.map(\.slug)),
            "the order of dates such as 02/11/2026 in this request; the application's by default")
    ]

    static let replay =
        rows + [
            .query("newest", .number(UInt64(UInt32.max)), "begin with so many of the last events"),
            .query(
                "purpose", .words(["erasure"]),
                "only unique_ids, and the conditions are not recorded; for those who may erase"),
            .query("follow", .flag, "go on with what is recorded from now on"),
            .query("keep_alive", .flag, "an empty line after 15 seconds of silence"),
            .query("format", .words(["ndjson", "cloudevents"]), "the form of the rows"), after,
            stale,
        ]

    static let export =
        rows + [
            .query(
                "format", .words(EventExport.Format.allCases.map(\.rawValue) + ["tar"]),
                "the form of the file; csv by default"),
            .query(
                "revisions", .words(ExportRun.Revisions.allCases.map(\.rawValue)),
                "each one that matches (default), the newest, or all of events whose newest matches"
            ),
            .query(
                "count_from", .number(.max >> 2),
                "count removed revisions from this earlier sequence, to resume an export"),
            .query(
                "complete", .flag,
                "with format=tar: everything of a period, and the proof that nothing is missing"),
            .query("omit_names", .flag, "without written_by_name, which no proof covers"),
        ]

    static let event: [NativeParameter] = [
        subject, .query("revision", .number(UInt64(UInt32.max)), "this revision, not the newest"),
        .query("history", .flag, "all revisions, as lines"), after, stale,
    ]

    static let permissions: [NativeParameter] = [
        .query(
            "who", .text,
            "a token's or user's id, an e-mail address or application/role; you by default"),
        .query("application", .text, "in which a user's roles count"),
        .query("route", .text, "this alone: resource/action, or a path of this document"),
    ]

    private static let subscriptionName = NativeParameter.path("name", "the subscription's")
    static let subscription: [NativeParameter] = [subscriptionName]
    static let page: [NativeParameter] = [
        subscriptionName,
        .query("lease", .text, "that of the last page, for whoever goes on reading"),
        .query("limit", .number(UInt64(EventPage.largestSize)), "events at most; 1000 by default"),
        .query(
            "wait", .number(EventPage.longestWait),
            "seconds to wait for an event where there is none"),
    ]

    static let volume: [NativeParameter] =
        EventCondition.all.filter { "\($0.name)".hasPrefix("recorded_") }.map(\.parameter) + [
            .query(
                "buckets", .number(VolumeSearch.largestCount), "parts of that time; 60 by default")
        ]
    static let sink: [NativeParameter] = [.path("name", "the sink's")]
    static let sinkResumption: [NativeParameter] =
        sink + [.query("from", .number(.max >> 2), "continue there; by default where it stopped")]
    static let skipped: [NativeParameter] =
        sink + [
            .query("from", .number(.max >> 2), "the first sequence"),
            .query("until", .number(.max >> 2), "the sequence to stop at, itself excluded"),
        ]
    static let hold: [NativeParameter] = [subject]
    static let holds: [NativeParameter] = [
        .query("after", .text, "list those behind this unique_id")
    ]

    static let files: [NativeParameter] = [
        .query("node", .number(UInt64(UInt32.max)), "the node whose files are read"),
        .query("piece", .words(["manifest", "state", "digests", "chunk"]), "what is read"),
        .query("index", .number(.max >> 2), "the segment's first index, or the SEAL's"),
        .query("generation", .number(UInt64(UInt32.max)), "how often it was compacted"),
        .query("chunk", .number(UInt64(UInt32.max)), "the number of the chunk"),
    ]

    static let proof: [NativeParameter] = [
        .query("sequence", .number(.max >> 2), "that of the event")
    ]
    static let tile: [NativeParameter] = [
        .path(
            "tile",
            "as C2SP tlog-tiles writes it: a level or entries, the number, .p/ and a width")
    ]

    static let readiness: [NativeParameter] = [
        .query("verbose", .text, "name the reasons even where there are none")
    ]
}

/// The query string of a native request. Nothing can be asked of it that the route's table does not
/// have.
struct NativeQuery {
    private var query = QueryParameters()
    private let route: Route

    init(_ range: Range<Int>?, _ bytes: Span<UInt8>, of route: Route) throws(Refusal) {
        self.route = route
        guard let range else { return }
        do {
            try query.parse(bytes, in: range)
        } catch {
            throw Refusal(.invalidEncodedParams, "The query string is malformed: \(error).")
        }
    }

    /// Whether the route has the parameter.
    func knows(_ name: StaticString) -> Bool {
        route.query.contains { $0.place == .query && "\($0.name)" == "\(name)" }
    }

    /// The value of a parameter; nil when it is absent or empty.
    func text(_ name: StaticString) -> [UInt8]? {
        precondition(knows(name), "\(route.label) does not know \(name)")
        guard let range = query.value(name), !range.isEmpty else { return nil }
        return Array(query.text[range])
    }

    /// The same as a String.
    func word(_ name: StaticString) -> String? {
        text(name).map { String(decoding: $0, as: UTF8.self) }
    }

    /// What was asked, as a JSON object without one of the parameters. Those that the route ignores
    /// are left out, and so are the secrets of tokens.
    func json(without left: String) -> [UInt8] {
        var json: [UInt8] = []
        var object = JSONObjectWriter(to: &json)
        let known: [String] = route.query.filter { $0.place == .query }.map { "\($0.name)" }
        for parameter in query.parameters {
            let name = String(decoding: query.text[parameter.name], as: UTF8.self)
            guard name != left, known.contains(name) else { continue }
            object.name(name, to: &json)
            JSONWriter.append(query.text.span, in: parameter.value, to: &json)
        }
        object.close(to: &json)
        return TokenRedaction.redact(json)
    }
}
