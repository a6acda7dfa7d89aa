import Bytes
import JSON
import Linux

/// The warnings of `daybook compact` about sinks and subscriptions, which it does not wait for.
enum LaggingReaders {
    /// Subscriptions that are named. The others are counted.
    private static let namedLimit: Int = 20
    private static let consequence: String =
        "it will miss the unread events that this compaction removes"

    static func warn(_ client: HTTPClient) {
        let lines: [String] =
            warnings("sinks", at: "/v1/sinks", client, sinks)
            + warnings("subscriptions", at: "/v1/cluster/subscriptions", client, subscriptions)
        for line in lines { StandardStream.error.write("warning: \(Printable.text(line))\n") }
    }

    private static func warnings(
        _ readers: String, at target: String, _ client: HTTPClient,
        _ lines: (JSONAnswer) -> [String]
    ) -> [String] {
        guard let body = try? client.answer(to: HTTPRequest(target: target)),
            let response = try? JSONAnswer(body)
        else {
            return [
                "\(readers) could not be listed: any that lag will miss the unread events that "
                    + "this compaction removes"
            ]
        }
        return lines(response)
    }

    private static func sinks(_ response: JSONAnswer) -> [String] {
        response.elements("sinks", response.document.root)
            .filter { response.text("behind", $0) != "0" || SinkCommand.hasSkipped(response, $0) }
            .map { "\(SinkCommand.line(response, $0)): \(consequence)" }
    }

    private static func subscriptions(_ response: JSONAnswer) -> [String] {
        let rows: [Int] = response.elements("subscriptions", response.document.root)
            .filter { response.text("behind", $0) != "0" }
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
