import Bytes
import CommandLine
import JSON

/// The events of an erasure's preview that the server says are under a legal hold.
struct HeldMatches {
    static let closingNote: String =
        "Erased unique_ids stay closed for good: posting or importing the same events again "
        + "records nothing.\n"
    /// Even if JSON escapes every byte, the body of a request stays under 1 MiB.
    private static let batchLimit: Int = 500

    private(set) var ids: [String] = []
    /// False if the token may not list holds, a server is older, or an event cannot be read.
    private(set) var areAllChecked: Bool = true

    init(among matches: [String], _ client: HTTPClient) {
        for start in stride(from: 0, to: matches.count, by: Self.batchLimit) {
            let batch = Array(matches[start...].prefix(Self.batchLimit))
            let request = IdempotentRequest.post("/v1/held-events", ["unique_ids": batch])
            guard let response = try? JSONAnswer(try client.answer(to: request)) else {
                areAllChecked = false
                return
            }
            let root = response.document.root
            ids += response.elements("held", root).map { response.text("unique_id", $0) }
            if !response.elements("unchecked", root).isEmpty { areAllChecked = false }
        }
    }

    /// The lines for standard error, because programs read each line of the output as a unique_id.
    var marks: String {
        ids.map { "under a legal hold, and would not be erased: \(Printable.identifier($0))\n" }
            .joined()
    }

    /// The lines that end each preview of `count` events.
    func caveats(of count: Int) -> String {
        let unchecked = "Not all legal holds could be checked. Held events are never erased.\n"
        return (areAllChecked ? "" : unchecked) + (count > ids.count ? Self.closingNote : "")
    }

    var json: JSONObject { ["held": ids, "holds_checked": areAllChecked] }
}
