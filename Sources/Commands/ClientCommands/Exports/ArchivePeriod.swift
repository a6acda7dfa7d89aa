import Bytes
import CommandLine
import JSON

/// Turns `--since` and `--before` of a complete export into the period of recording that the gateway names.
enum ArchivePeriod {
    /// The gateway says nothing while it reads the log.
    private static let idleNanoseconds: UInt64 = 3_600_000_000_000

    static func resolve(_ query: inout ReplayQuery, _ client: HTTPClient) throws {
        let starts = query.conditions.compactMap { name, value in
            ["since": "since", "until_time": "before"][name].map {
                "&\($0)=\(PercentEncoding.encode(value))"
            }
        }
        guard !starts.isEmpty else { return }
        guard starts.count == query.conditions.count, query.from == nil, query.until == nil else {
            throw UsageError(
                "--complete takes one period: --since and --before cannot be combined with "
                    + "--recorded-since, --recorded-until, --from or --until")
        }
        let period = try fetch("/v1/recording-period?complete=true" + starts.joined(), client)
        let root = period.document.root
        let names: [StaticString] = ["recorded_since", "recorded_until"]
        query.conditions = names.compactMap { name in
            period.optionalText(name, root).map { ("\(name)", $0) }
        }
        let since = period.optionalText("recorded_since", root) ?? "the beginning"
        let until = period.optionalText("recorded_until", root) ?? "now"
        Warnings.print("The archive covers what Daybook recorded from \(since) until \(until).")
        for note in period.texts("notes", root) { Warnings.print(note) }
    }

    private static func fetch(_ target: String, _ client: HTTPClient) throws -> JSONAnswer {
        try JSONAnswer(
            try client.answer(to: HTTPRequest(target: target), idleNanoseconds: idleNanoseconds))
    }
}
