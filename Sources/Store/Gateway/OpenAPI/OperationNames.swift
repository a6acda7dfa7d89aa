import HTTPWire

/// The names that generated clients give to a route's methods, class and response. Programs call
/// them, so a name depends on its own route alone, and a change of one is a break.
extension Route {
    /// Better names than the rule gives, for the first method of the route with that label.
    static let chosenNames: [String: String] = [
        "audit_events_fmp/index": "search_events", "audit_events_fmp/counts": "count_events",
        "audit_events_fmp/history": "read_event_history", "GET /v1/events": "replay_events",
        "POST /v1/subscriptions": "create_subscription", "users/change_password": "change_password",
        "users/client_register": "register_client",
    ]

    /// A verb and its object: `create_token`, `list_tokens`, `pause_sink`, `get_cluster_members`.
    func operationName(_ method: HTTPMethod) -> String {
        if method == methods[0], let chosen = Self.chosenNames[label] { return chosen }
        var (verb, nouns) = (method.name.lowercased(), pathWords)
        if surface == .compatible {
            let action = nouns.removeLast()
            if action == "index" { return "list_\(nouns[0])" }
            return "\(method == .post ? action : verb)_\(Self.singular(nouns[0]))"
        }
        if let parameter = nouns.firstIndex(where: { $0.hasPrefix("{") }) {
            nouns.remove(at: parameter)
            nouns[parameter - 1] = Self.singular(nouns[parameter - 1])
            if method == .post, parameter < nouns.count { verb = nouns.removeLast() }
        }
        return ([verb] + nouns).flatMap { $0.split { $0 == "-" || $0 == "." } }.joined(
            separator: "_")
    }

    /// The group of its operations, such as `events`.
    var tag: String { String(pathWords[0].prefix { $0 != "." }) }

    /// The content of a success. An object that has no name gets one, such as `CreateEventResponse`.
    var namedResponses: [(mediaType: String, schema: Schema)] {
        let words = operationName(methods[0]).split(separator: "_")
        let name = words.map { $0.prefix(1).uppercased() + $0.dropFirst() }.joined() + "Response"
        return response.types.map { mediaType, schema in
            if case .named = schema { return (mediaType, schema) }
            return (mediaType, schema.members.isEmpty ? schema : .named(name, schema))
        }
    }

    /// The segments of its path after `/api/v1` or `/v1`.
    private var pathWords: [String] {
        path.template.split(separator: "/").drop { $0 == "api" || $0 == "v1" }
            .map { $0 == "audit_events_fmp" ? "events" : String($0) }
    }

    private static func singular(_ noun: String) -> String {
        noun.hasSuffix("s") ? String(noun.dropLast()) : noun
    }
}
