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

    static func details(_ hold: CaseHold) -> [UInt8] {
        var json: [UInt8] = []
        var object = JSONObjectWriter(to: &json)
        append(hold, &object, to: &json)
        object.close(to: &json)
        return json
    }

    static func response(_ rows: [CaseHoldRow]) -> Response {
        var body: [UInt8] = []
        var list = JSONObjectWriter(to: &body)
        list.name("case_holds", to: &body)
        var array = JSONArrayWriter(to: &body)
        for row in rows {
            array.element(to: &body)
            var object = JSONObjectWriter(to: &body)
            object.member("name", text(row.hold.name), to: &body)
            append(row.hold, &object, to: &body)
            object.member("author", row.author.description, to: &body)
            object.member("since", RFC3339.text(row.since), to: &body)
            object.close(to: &body)
        }
        array.close(to: &body)
        list.close(to: &body)
        return .json(body)
    }

    static func response(_ page: CoveragePage?, requestID: String) -> Response {
        guard let page else { return notFound(requestID) }
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.member("events", page.events, to: &body)
        object.name("next", to: &body)
        if let next = page.next {
            JSONWriter.append(next.value, to: &body)
        } else {
            JSONWriter.appendNull(to: &body)
        }
        object.close(to: &body)
        return .json(body)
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

    private static func append(
        _ hold: CaseHold, _ object: inout JSONObjectWriter, to output: inout [UInt8]
    ) {
        let scope: HoldScope = hold.scope
        let members: [(name: StaticString, value: String?)] = [
            ("application", scope.application.map { text($0.slug) }),
            ("script_name", scope.scriptName.map { text($0) }),
            ("recorded_since", scope.recordedSince.map { RFC3339.text($0) }),
            ("recorded_until", scope.recordedUntil.map { RFC3339.text($0) }),
            ("started_since", scope.startedSince.map { RFC3339.text($0) }),
            ("started_before", scope.startedBefore.map { RFC3339.text($0) }),
            ("reason", hold.reason),
        ]
        for case (let name, let value?) in members { object.member(name, value, to: &output) }
    }

    private static func text(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }
}
