import Bytes
import JSON
import PeerWire
import Records

/// The request and the response of `POST /v1/erasures/batch`.
enum BatchErasure {
    static let parameters: [RouteParameter] = [
        .required(.uniqueIDs, .texts), .required(.reason, .text(ErasureBatch.reasonBytes)),
    ]

    static let schema: Schema = .object([
        .required("erased", .integer()), .required("events", .integer()),
        .required("log_index", .integer()),
        .required(
            "results",
            .array(
                .object([
                    .required("unique_id", .text()),
                    .required(
                        "outcome", .words(["erased", "held", "not-found", "permission-denied"])),
                    .optional("events", .integer()), .optional("sequence", .integer()),
                    .optional("detail", .text()), .optional("case", .text()),
                ]))),
    ])

    static func plan(
        _ request: inout Request, _ bytes: Span<UInt8>, _ state: GatewayState
    ) throws(Refusal) -> RequestPlan {
        let uniqueIDs: [[UInt8]] = readIDs(&request.parameters, bytes)
        let reason: String = request.parameters.text(.reason) ?? ""
        try request.parameters.validate()
        return .command(
            request.command(
                .eraseBatch(ErasureBatch(uniqueIDs: uniqueIDs, reason: reason)),
                auditedAs: "audit_events_fmp/erase", subject: "",
                details: JSONObject(["reason": reason]), bytes))
    }

    /// Each unique_id once, in the order of the request; they are compared as bytes.
    static func readIDs(
        _ parameters: inout ParameterReader, _ bytes: Span<UInt8>
    ) -> [[UInt8]] {
        let faultCount: Int = parameters.faults.count
        guard let texts = parameters.texts(.uniqueIDs, bytes, limit: ErasureBatch.limit) else {
            if parameters.faults.count == faultCount {
                parameters.fault(.uniqueIDs, .missing, "it is required")
            }
            return []
        }
        if texts.isEmpty || texts.contains(where: \.isEmpty) {
            parameters.fault(.uniqueIDs, .empty, "at least one unique_id, and no empty one")
        }
        var seen: Set<[UInt8]> = []
        return texts.map { Array($0.utf8) }.filter { seen.insert($0).inserted }
    }

    /// nil if the results are not those of this command.
    static func response(_ results: ErasureResults, to command: DirectoryCommand) -> Response? {
        guard case .eraseBatch(let batch) = command.change,
            batch.uniqueIDs.count == results.outcomes.count
        else { return nil }
        var erasedCount: UInt64 = 0
        var eventCount: UInt64 = 0
        for case .erased(let events, _) in results.outcomes {
            erasedCount += 1
            eventCount &+= events
        }
        return .json([
            "erased": erasedCount, "events": eventCount, "log_index": results.index.value,
            "results": zip(results.outcomes, batch.uniqueIDs).map(json),
        ])
    }

    private static func json(_ outcome: ErasureResults.Outcome, of uniqueID: [UInt8]) -> JSONObject
    {
        let (slug, detail): (String, String?) =
            switch outcome {
            case .erased: ("erased", nil)
            case .held: ("held", "It is under a legal hold, which has to be removed first.")
            case .heldForCase(let name): ("held", CaseHoldJSON.heldDetail(name))
            case .unknownID: ("not-found", "No event has this unique_id.")
            case .refused: ("permission-denied", "This credential may not erase it.")
            }
        var object: JSONObject = [
            "unique_id": String(decoding: uniqueID, as: UTF8.self), "outcome": slug,
            "detail": detail,
        ]
        if case .heldForCase(let name) = outcome {
            object.add("case", String(decoding: name, as: UTF8.self))
        }
        if case .erased(let events, let newest) = outcome {
            object += ["events": events, "sequence": newest?.value]
        }
        return object
    }
}
