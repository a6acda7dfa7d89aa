// Uses openapi-generator's Swift client, and is compiled with it: with_generator URL TOKEN LOG EVENT.
import Foundation

@main struct Program {
    static func main() async throws {
        let arguments = CommandLine.arguments
        OpenAPIClientAPIConfiguration.shared.basePath = arguments[1]
        OpenAPIClientAPIConfiguration.shared.customHeaders = [
            "Authorization": "Bearer \(arguments[2])"
        ]
        let event = try JSONDecoder().decode(CreateEventRequest.self, from: Data(arguments[4].utf8))
        let receipt: Receipt = try await EventsAPI.createEvent(createEventRequest: event).data
        let search = SearchEventsRequest(view: .summary, filters: ["host_name:\(event.hostName)"])
        let found = try await EventsAPI.searchEvents(searchEventsRequest: search).data.results
        let subscription = CreateSubscriptionRequest(name: "copy", from: "0", removals: true)
        _ = try await SubscriptionsAPI.createSubscription(createSubscriptionRequest: subscription)
        let page = try await SubscriptionsAPI.getSubscriptionEvents(
            name: "copy", daybookLog: arguments[3])
        var got = [
            "receipt": [receipt.uniqueId], "search": found.compactMap(\.uniqueId),
            "page": page.events.compactMap { $0.uniqueId ?? $0.removal?.reason },
        ]
        do {
            _ = try await SubscriptionsAPI.getSubscriptions(
                daybookLog: String(repeating: "0", count: 32))
        } catch {
            if case .error(let status, _, _, _) = error { got["other_log"] = ["\(status)"] }
        }
        print(String(decoding: try JSONEncoder().encode(got), as: UTF8.self))
    }
}
