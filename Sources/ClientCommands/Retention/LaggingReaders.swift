import Bytes
import JSON
import Linux
import Records

/// The warnings of `daybook compact` about sinks and subscriptions, which it does not wait for.
enum LaggingReaders {
    /// Subscriptions that are named. The others are counted.
    private static let namedLimit: Int = 20
    private static let consequence: String =
        "it will miss the unread events that this compaction removes"

    static func warn(_ policy: CompactionPolicy, _ client: HTTPClient) {
        let sinks: Listing? = Listing("sinks", at: "/v1/sinks", client)
        let subscriptions: Listing? = Listing(
            "subscriptions", at: "/v1/cluster/subscriptions", client)
        let first: UInt64? = [sinks, subscriptions].compactMap { $0?.firstUnread }.min()
        let end: UInt64 = first.flatMap { endOfAuditEvents(from: $0, client) } ?? .max
        let sinkLines: [String] =
            sinks.map { warnings(sinks: $0, end: end, policy) } ?? [unlisted("sinks")]
        let subscriptionLines: [String] =
            subscriptions.map { warnings(subscriptions: $0, end: end) }
            ?? [unlisted("subscriptions")]
        for line in sinkLines + subscriptionLines {
            StandardStream.error.write("warning: \(Printable.text(line))\n")
        }
    }

    /// The sinks or the subscriptions, as a gateway lists them.
    private struct Listing {
        let response: JSONAnswer
        let rows: [Int]

        init?(_ name: StaticString, at target: String, _ client: HTTPClient) {
            guard let response = LaggingReaders.fetch(target, client) else { return nil }
            self.response = response
            rows = response.elements(name, response.document.root)
        }

        /// The lowest position of those that are not at the end of the log.
        var firstUnread: UInt64? { rows.filter { lags($0, end: .max) }.map(position).min() }

        /// Whether the reader has yet to read a sequence before `end`.
        func lags(_ row: Int, end: UInt64) -> Bool {
            response.text("behind", row) != "0" && position(row) < end
        }

        private func position(_ row: Int) -> UInt64 {
            UInt64(response.text("next_sequence", row)) ?? 0
        }
    }

    /// The sequence after the newest audit event, or `first` if there is none from there on. Only
    /// administrative events follow, which only an expiry removes. nil if the caller cannot see all events.
    private static func endOfAuditEvents(from first: UInt64, _ client: HTTPClient) -> UInt64? {
        let target: String = "/v1/events?from=\(first)&newest=1"
        guard replaysAllEvents(client),
            let body = try? client.answer(to: HTTPRequest(target: target))
        else { return nil }
        guard let line = body.split(separator: 0x0A).last else { return first }
        guard let row = try? JSONAnswer(Array(line)) else { return nil }
        return UInt64(row.text("sequence", row.document.root))?.saturatingAdd(1)
    }

    private static func replaysAllEvents(_ client: HTTPClient) -> Bool {
        guard let response = fetch("/v1/permissions?route=events/replay", client) else {
            return false
        }
        let root: Int = response.document.root
        return response.elements("operations", root).contains {
            response.text("reach", $0) == "all"
        }
    }

    private static func fetch(_ target: String, _ client: HTTPClient) -> JSONAnswer? {
        guard let body = try? client.answer(to: HTTPRequest(target: target)) else { return nil }
        return try? JSONAnswer(body)
    }

    private static func unlisted(_ readers: String) -> String {
        "\(readers) could not be listed: any that lag will miss the unread events that this "
            + "compaction removes"
    }

    private static func warnings(
        sinks: Listing, end: UInt64, _ policy: CompactionPolicy
    ) -> [String] {
        sinks.rows.filter { row in
            let losesLogins: Bool =
                policy == .expire && sinks.response.isTrue("administration", row)
            return sinks.lags(row, end: losesLogins ? .max : end)
                || SinkCommand.hasSkipped(sinks.response, row)
        }.map { "\(SinkCommand.line(sinks.response, $0)): \(consequence)" }
    }

    private static func warnings(subscriptions: Listing, end: UInt64) -> [String] {
        let response: JSONAnswer = subscriptions.response
        let rows: [Int] = subscriptions.rows.filter { subscriptions.lags($0, end: end) }
        let lines: [String] = rows.prefix(namedLimit).map { row in
            let application: String = response.text("application", row)
            let owner: String = application.isEmpty ? "" : " of \(application)"
            return "subscription \(response.text("name", row))\(owner): "
                + "\(response.text("behind", row)) behind: \(consequence)"
        }
        guard rows.count > namedLimit else { return lines }
        return lines + [
            "\(rows.count - namedLimit) more are behind: see `daybook subscription list`"
        ]
    }
}
