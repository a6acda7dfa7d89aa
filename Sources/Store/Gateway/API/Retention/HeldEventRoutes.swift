import HTTPWire
import JSON
import PeerWire
import Records

/// Tells clients which events are under a legal hold, so that none works it out from the lists of holds.
enum HeldEventRoutes {
    static let all: [Route] = [lookUp]

    private static let schema: Schema = .object([
        .required(
            "held", .array(.object([.required("unique_id", .text()), .optional("case", .text())]))),
        .required("unchecked", .array(.text())),
    ])

    static let lookUp: Route = .init(
        [.post], "/v1/held-events",
        summary: "Look up which of up to 1,000 events are under a legal hold",
        permission: ("holds", "index"), body: .parameters,
        parameters: [.required(.uniqueIDs, .texts)], options: .unrecorded, response: .json(schema)
    ) { request, bytes, _, _ throws(Refusal) in
        try request.readBody(bytes)
        let ids = BatchErasure.readIDs(&request.parameters, bytes)
        try request.parameters.validate()
        return .cluster(.heldEvents(ids), author: request.credential.id)
    }

    static func response(_ events: HeldEvents) -> Response {
        let held: [JSONObject] = events.held.map {
            ["unique_id": text($0.uniqueID), "case": $0.caseName.isEmpty ? nil : text($0.caseName)]
        }
        return .json(["held": held, "unchecked": events.unchecked.map(text)])
    }

    private static func text(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }
}
