import CommandLine
import HTTPWire
import JSON

/// Log rules before 9 store `mdy` whether or not somebody chose it, so their upgrade unsets it. Only
/// the administrative events tell the difference.
enum ChosenDateOrders {
    /// Sets `mdy` again where the last change of the order did. A gateway that has not heard of the
    /// upgrade yet still shows `mdy`.
    static func restore(_ client: HTTPClient) throws {
        let updates = HTTPRequest(
            target: "/v1/events?resource=administration&unique_id=applications/update")
        var orders: [String: String] = [:]
        for line in try client.answer(to: updates).split(separator: 0x0A) {
            let event = try JSONAnswer(Array(line))
            let root = event.document.root
            guard let details = event.member("details", root),
                let order = event.member("date_order", details)
            else { continue }
            orders[event.text("subject", root)] = event.text("to", order)
        }
        for slug in orders.filter({ $0.value == "mdy" }).keys.sorted() {
            let read = IdempotentRequest.post("/api/v1/applications/read", ["slug": slug])
            let application: JSONAnswer
            do throws(CommandFailure) {
                application = try JSONAnswer(try client.answer(to: read))
            } catch {
                // An application that was deleted is refused.
                guard error.code == .refused, !error.isDenied else { throw error }
                continue
            }
            let order = application.member("data", application.document.root).flatMap {
                application.optionalText("date_order", $0)
            }
            guard order == nil || order == "mdy" else { continue }
            _ = try client.answer(
                to: IdempotentRequest.post(
                    "/api/v1/applications/update", ["slug": slug, "date_order": "mdy"]))
        }
    }
}
