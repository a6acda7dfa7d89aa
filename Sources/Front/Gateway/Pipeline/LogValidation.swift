import Bytes
package import HTTPWire
package import PeerWire
package import Records

// A restore makes a new log, which uses the sequences after the backup again. These checks tell
// clients whose positions come from the earlier log.

extension GatewayCore {
    /// The 409 for a request whose `Daybook-Log` names another log; nil without that header.
    ///
    /// It comes before the token is checked, because a restored log may not know the token.
    package func refusalOfOtherLog(
        _ head: HTTPHead, in bytes: Span<UInt8>, requestID: String
    ) -> Answer? {
        guard let value = head.value("daybook-log", in: bytes), !value.isEmpty,
            !bytes.equals(settings.logName.utf8Span.span, in: value),
            String(decoding: bytes.copy(value), as: UTF8.self).lowercased() != settings.logName
        else { return nil }
        let isCompatible: Bool = bytes.copy(head.path).starts(with: "/api/".utf8)
        let message: String =
            "The gateway serves another log, \(settings.logName): the cluster was restored, or "
            + "this is a different cluster."
        return refuse(
            Refusal(.otherLog, message), on: isCompatible ? .compatible : .native,
            requestID: requestID)
    }

    /// Refuses a `Last-Event-ID` that this log cannot have sent. `head` must be current.
    package static func refusal(ofLastEvent last: Sequence?, _ head: RowsHead) -> Refusal? {
        guard let last, last >= head.end else { return nil }
        let detail: String =
            "the log ends before this sequence: it was restored, or this is a different cluster"
        return Refusal.judging([ParameterFault("Last-Event-ID", .unknownID, detail)])
    }

    /// `Daybook-End`, for a replay that starts beyond the end of the log. `head` must be current.
    package static func endHeaders(from: Sequence, _ head: RowsHead) -> [(StaticString, String)] {
        from > head.end ? [("Daybook-End", "\(head.end.value)")] : []
    }
}
