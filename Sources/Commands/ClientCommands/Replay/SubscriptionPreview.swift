import CommandLine
import JSON

extension ReplayQuery {
    /// The replay of `--subscription NAME --dry-run`: the subscription's conditions, from its
    /// position. It takes no lease, so the subscription's reader goes on meanwhile.
    init(previewing name: String, follows: Bool, _ client: HTTPClient) throws {
        self.init()
        let list = try JSONAnswer(client.answer(to: HTTPRequest(target: "/v1/subscriptions")))
        let rows = list.elements("subscriptions", list.document.root)
        guard let row = rows.first(where: { list.text("name", $0) == name }) else {
            throw SubscriptionReplay.unknownName
        }
        from = UInt64(list.text("next_sequence", row))
        text = list.optionalText("q", row) ?? ""
        if list.text("reach", row) == "own", try Self.reachesAll(client) {
            // A reach goes by owner. The term does so only from log rules 6 on, and selects no removals.
            Warnings.print(
                "note: this token has a wider scope than the subscription, so removal rows, and revisions across "
                    + "applications from before the upgrade to 0.5.0, may differ. A token with --reach own avoids that"
            )
            text =
                (text.isEmpty ? "" : "(\(text)) ") + "application:\(list.text("application", row))"
        }
        conditions = try list.texts("filters", row).map(FilterArgument.init).map {
            ($0.name, $0.value)
        }
        guard Set(conditions.map(\.name)).count == conditions.count else {
            throw CommandFailure(
                .refused,
                "--dry-run cannot show a subscription with two filters of one name. Write them as a "
                    + "query: daybook replay --from \(from ?? 0) --query QUERY")
        }
        if let term = list.optionalText("search.term", row) {
            conditions.append(("search.term", term))
        }
        wantsRemovals = list.isTrue("removals", row)
        (isFollowing, isPreview) = (follows, true)
    }

    private static func reachesAll(_ client: HTTPClient) throws -> Bool {
        let request = HTTPRequest(target: "/v1/permissions?route=events/replay")
        let answer = try JSONAnswer(client.answer(to: request))
        return answer.elements("operations", answer.document.root).contains {
            answer.text("reach", $0) == "all"
        }
    }
}
