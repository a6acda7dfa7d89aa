import Bytes
package import PeerWire
import Records

/// Encodes the result of a posted event: a whole response, or one line of a bulk response.
package enum ReceiptResponse {
    /// Builds the response to a single post. Throws if the event was not recorded. `isMailLate`:
    /// its alert mail could not be sent yet.
    package static func response(
        _ receipt: Receipt, _ event: EventPlan, isMailLate: Bool = false, proof: [UInt8]? = nil,
        requestID: String
    ) throws(Refusal) -> Response {
        if let refusal = refusal(of: receipt, refusalOfNew: event.refusalOfNew) { throw refusal }
        var body: [UInt8] = []
        body.reserveCapacity(512)
        let status: Status = isMailLate ? .mandrillEmailFailed : .actionSuccessful
        var message: String = message(receipt, status)
        if event.hasReplacedText, receipt.verdict != .erased {
            message += " Half of a character (an unpaired surrogate) was stored as U+FFFD."
        }
        Envelope.appendSuccess(
            status, message: message, views: event.views, requestID: requestID, to: &body
        ) { Envelope.appendReceipt(receipt, uniqueID: event.uniqueID, proof: proof, to: &$0) }
        return Response(status: status.code, contentType: Envelope.contentType, body: body)
    }

    /// Appends the bulk response line for a receipt, and returns its status.
    @discardableResult
    package static func appendLine(
        _ receipt: Receipt, uniqueID: [UInt8], refusalOfNew: Refusal? = nil,
        isMailLate: Bool = false, to output: inout [UInt8]
    ) -> Status {
        if let refusal = refusal(of: receipt, refusalOfNew: refusalOfNew) {
            appendLine(refusal, to: &output)
            return refusal.status
        }
        let status: Status = isMailLate ? .mandrillEmailFailed : .actionSuccessful
        Envelope.appendSuccess(
            status, message: message(receipt, status), requestID: nil, to: &output
        ) { Envelope.appendReceipt(receipt, uniqueID: uniqueID, to: &$0) }
        output.append(0x0A)
        return status
    }

    /// Appends the bulk response line for a refused event.
    package static func appendLine(_ refusal: Refusal, to output: inout [UInt8]) {
        Envelope.appendRefusal(refusal, requestID: nil, to: &output)
        output.append(0x0A)
    }

    /// nil if the event is recorded.
    package static func refusal(of receipt: Receipt, refusalOfNew: Refusal?) -> Refusal? {
        if let refusalOfNew, receipt.verdict == .conflict || receipt.verdict == .foreign {
            return refusalOfNew
        }
        switch receipt.verdict {
        case .appended, .duplicate, .erased: return nil
        case .tokenRefused: return Refusal(.invalidToken)
        case .foreign: return Refusal(.permissionDenied, "The unique_id is taken.")
        case .unjudged: return Refusal.unjudged
        case .conflict:
            let detail: String =
                receipt.revision == .zero
                ? "there is no revision yet" : "the current revision is \(receipt.revision)"
            return Refusal.judging([ParameterFault("expected_revision", .conflict, detail)])
        }
    }

    private static func message(_ receipt: Receipt, _ status: Status) -> String {
        if status == .mandrillEmailFailed {
            return "The event was recorded, but its alert mail was not sent. See the notifications."
        }
        return switch receipt.verdict {
        case .appended: "Recorded."
        case .erased: "Not recorded: the event with this unique_id was erased."
        default: "Already recorded."
        }
    }
}
