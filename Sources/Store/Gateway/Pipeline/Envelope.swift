import Bytes
import JSON
package import PeerWire
import Records

/// The answers of the compatible surface: one JSON object, its members always in this order.
package enum Envelope {
    package static let contentType: StaticString = "application/json; charset=utf-8"

    /// Appends the envelope of what was done, a success unless mail is late; `data` appends the value
    /// of `data`.
    package static func appendSuccess(
        _ status: Status = .actionSuccessful, message: String = "Done.", views: Views = Views(),
        redirect: String? = nil,
        requestID: String?, to output: inout [UInt8], data: (inout [UInt8]) -> Void
    ) {
        begin(status, message, to: &output)
        JSONWriter.appendRaw(",\"data\":", to: &output)
        data(&output)
        output.append(contentsOf: views.bytes)
        end(redirect, requestID, to: &output)
    }

    /// A whole response with the envelope of `appendSuccess`.
    static func response(
        _ data: JSONObject, status: Status = .actionSuccessful, message: String = "Done.",
        views: Views = Views(), redirect: String? = nil, requestID: String,
        isCompressible: Bool = false
    ) -> Response {
        var body: [UInt8] = []
        appendSuccess(
            status, message: message, views: views, redirect: redirect, requestID: requestID,
            to: &body, data: data.appendJSON)
        return Response(
            status: status.code, contentType: contentType, body: body,
            isCompressible: isCompressible)
    }

    /// Appends the envelope of a refusal.
    package static func appendRefusal(
        _ refusal: Refusal, requestID: String?, to output: inout [UInt8]
    ) {
        begin(refusal.status, refusal.message, to: &output)
        if let reason = refusal.reason {
            JSONWriter.appendRaw(",\"reason\":", to: &output)
            JSONWriter.append(reason.rawValue, to: &output)
        }
        if refusal.status == .notReady {
            JSONWriter.appendRaw(",\"data\":{\"outcome\":", to: &output)
            JSONWriter.append(refusal.isOutcomeUnknown ? "unknown" : "none", to: &output)
            JSONWriter.appendRaw("}", to: &output)
        }
        if !refusal.faults.isEmpty {
            JSONWriter.appendRaw(",\"errors\":", to: &output)
            refusal.faults.map(\.json).appendJSON(to: &output)
        }
        if let account = refusal.account {
            JSONWriter.appendRaw(",\"account\":", to: &output)
            account.json.appendJSON(to: &output)
        }
        if let session = refusal.session {
            JSONWriter.appendRaw(",\"session\":", to: &output)
            output.append(contentsOf: session)
        }
        end(refusal.redirect, requestID, to: &output)
    }

    /// Appends what a receipt tells of one event.
    package static func appendReceipt(
        _ receipt: Receipt, uniqueID: [UInt8], proof: [UInt8]? = nil, to output: inout [UInt8]
    ) {
        JSONWriter.appendRaw("{\"unique_id\":", to: &output)
        JSONWriter.append(uniqueID.span, in: 0..<uniqueID.count, to: &output)
        if receipt.verdict == .erased {
            JSONWriter.appendRaw(",\"duplicate\":true,\"erased\":true}", to: &output)
            return
        }
        JSONWriter.appendRaw(",\"sequence\":", to: &output)
        JSONWriter.append(receipt.sequence.value, to: &output)
        JSONWriter.appendRaw(",\"revision\":", to: &output)
        JSONWriter.append(UInt64(receipt.revision.value), to: &output)
        JSONWriter.appendRaw(",\"recorded_at\":\"", to: &output)
        RFC3339.append(receipt.recordedAt, to: &output)
        JSONWriter.appendRaw("\",\"duplicate\":", to: &output)
        JSONWriter.append(receipt.verdict == .duplicate, to: &output)
        if let current = receipt.currentRevision {
            JSONWriter.appendRaw(",\"current\":false", to: &output)
            if current > .zero {
                JSONWriter.appendRaw(",\"current_revision\":", to: &output)
                JSONWriter.append(UInt64(current.value), to: &output)
            }
        }
        if receipt.isCompacted { JSONWriter.appendRaw(",\"compacted\":true", to: &output) }
        JSONWriter.appendRaw(",\"leaf_hash\":\"", to: &output)
        receipt.leafHash.appendHex(to: &output)
        JSONWriter.appendRaw("\",\"salt\":\"", to: &output)
        receipt.salt.appendHex(to: &output)
        guard let proof else { return JSONWriter.appendRaw("\"}", to: &output) }
        JSONWriter.appendRaw("\",\"proof\":", to: &output)
        JSONWriter.append(proof.span, in: 0..<proof.count, to: &output)
        JSONWriter.appendRaw("}", to: &output)
    }

    private static func begin(_ status: Status, _ message: String, to output: inout [UInt8]) {
        JSONWriter.appendRaw("{\"code\":", to: &output)
        JSONWriter.append(UInt64(status.code), to: &output)
        JSONWriter.appendRaw(",\"status\":\"", to: &output)
        JSONWriter.appendRaw(status.slug, to: &output)
        JSONWriter.appendRaw("\",\"message\":", to: &output)
        JSONWriter.append(message, to: &output)
    }

    private static func end(
        _ redirect: String?, _ requestID: String?, to output: inout [UInt8]
    ) {
        if let redirect {
            JSONWriter.appendRaw(",\"redirect\":", to: &output)
            JSONWriter.append(redirect, to: &output)
        }
        if let requestID {
            JSONWriter.appendRaw(",\"request_id\":", to: &output)
            JSONWriter.append(requestID, to: &output)
        }
        output.append(UInt8(ascii: "}"))
    }
}

/// The errors of the native surface (RFC 9457).
package enum Problem {
    package static let contentType: StaticString = "application/problem+json"

    static func json(
        status: Int, slug: String, detail: String, faults: [ParameterFault] = [],
        reason: RefusalReason? = nil, requestID: String
    ) -> JSONObject {
        [
            "type": "urn:daybook:problem:\(slug)", "title": slug, "status": status,
            "detail": detail, "reason": reason?.rawValue,
            "errors": faults.isEmpty ? nil : faults.map(\.json), "request_id": requestID,
        ]
    }
}

extension Envelope {
    /// The HTTP statuses of its refusals.
    static let refusalCodes: [Int] = Set(Status.allCases.map(\.code)).subtracting([200]).sorted()

    private static let commonMembers: [Schema.Member] = [
        .optional("session", SessionJSON.schema), .optional("application", Views.applicationSchema),
        .optional("redirect", .text()), .required("request_id", .text()),
    ]

    /// Of a success.
    static func schema(data: Schema) -> Schema {
        .object(
            [
                .required("code", .code(200)), .required("status", .words(["action-successful"])),
                .required("message", .text()), .required("data", data),
            ] + commonMembers)
    }

    static func schema(refusal code: Int) -> Schema {
        let slugs: [String] = Status.allCases.filter { $0.code == code }.map { "\($0.slug)" }
        let outcome: Schema = .object([.required("outcome", .words(["none", "unknown"]))])
        let members: [Schema.Member] = [
            .required("code", .code(code)), .required("status", .words(slugs)),
            .required("message", .text()), .optional("reason", .text()),
            .optional("data", code == 503 ? outcome : .object([], isOpen: true)),
            .optional("errors", .array(ParameterFault.schema)),
            .optional("account", RefusedAccount.schema),
        ]
        return .named("Refusal\(code)", .object(members + commonMembers))
    }
}

extension Problem {
    static let schema: Schema = .named(
        "Problem",
        .object([
            .required("type", .text()), .required("title", .text()),
            .required("status", .integer(400...599)), .required("detail", .text()),
            .optional("reason", .text()), .optional("request_id", .text()),
            .optional("errors", .array(ParameterFault.schema)),
        ]))
}

extension ParameterFault {
    static let schema: Schema = .named(
        "Fault",
        .object([
            .required("attr", .text()), .required("message", .words(Kind.allCases.map(\.rawValue))),
            .required("detail", .text()), .optional("position", .integer()),
            .optional("suggestion", .text()),
        ]))

    fileprivate var json: JSONObject {
        [
            "attr": parameter, "message": kind.rawValue, "detail": detail, "position": position,
            "suggestion": suggestion,
        ]
    }
}
