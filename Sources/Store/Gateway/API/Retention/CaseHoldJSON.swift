import JSON
import Ledger
import PeerWire
import Records

/// The responses and the administrative event of holds for a case.
enum CaseHoldJSON {
    static let listSchema: Schema = .object([
        .required(
            "case_holds",
            .array(
                .object([
                    .required("name", .text()), .optional("application", .text()),
                    .optional("script_name", .text()), .optional("recorded_since", .time),
                    .optional("recorded_until", .time), .required("reason", .text()),
                    .required("author", .id), .required("since", .time),
                    .optional("started_since", .time), .optional("started_before", .time),
                ])))
    ])

    static let coverageSchema: Schema = .object([
        .required("events", .integer()), .required("next", .nullable(.integer())),
    ])

    static func json(_ hold: CaseHold) -> JSONObject {
        let scope = hold.scope
        return [
            "application": scope.application.map { text($0.slug) },
            "script_name": scope.scriptName.map(text),
            "recorded_since": scope.recordedSince, "recorded_until": scope.recordedUntil,
            "started_since": scope.startedSince, "started_before": scope.startedBefore,
            "reason": hold.reason,
        ]
    }

    static func response(_ rows: [CaseHoldRow]) -> Response {
        let holds = rows.map { row in
            var object: JSONObject = ["name": text(row.hold.name)]
            object += json(row.hold)
            object += ["author": row.author.description, "since": row.since]
            return object
        }
        return .json(["case_holds": holds])
    }

    static func response(_ page: CoveragePage?, requestID: String) -> Response {
        guard let page else { return notFound(requestID) }
        return .json(["events": page.events, "next": (page.next?.value).orNull])
    }

    /// The leader's refusals that mean something else for a case hold; nil for other outcomes.
    static func problem(
        _ outcome: CommandReply.Outcome, of change: DirectoryCommand.Change, requestID: String
    ) -> Response? {
        switch (change, outcome) {
        case (.removeCaseHold, .unknownID): return notFound(requestID)
        case (.addCaseHold, .full):
            let limit: String = CountedLimit.caseHolds.explanation
            return .problem(
                409, "too-many-holds", "There are as many as there may be: \(limit).", requestID)
        case (.addCaseHold, .objected(.exists)):
            let detail: String =
                "A hold of this name covers other events. Add the new one under another name, "
                + "then release the old one."
            return .problem(409, "hold-exists", detail, requestID)
        default: return nil
        }
    }

    /// Why an erasure is refused.
    static func heldDetail(_ name: [UInt8]) -> String {
        "It is under the legal hold for case \(text(name)), which has to be removed first."
    }

    private static func notFound(_ requestID: String) -> Response {
        .problem(404, "not-found", "No hold for a case has this name.", requestID)
    }

    private static func text(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }
}
