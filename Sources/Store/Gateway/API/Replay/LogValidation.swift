import PeerWire
import Records

/// Tells clients that their position comes from an earlier log. A restore makes a new log, which uses
/// the sequences after the backup again.
enum LogValidation {
    /// Refuses a `Last-Event-ID` that this log cannot have sent. `head` must be current.
    static func refusal(ofLastEvent last: Sequence?, _ head: RowsHead) -> Refusal? {
        guard let last, last >= head.end else { return nil }
        let detail: String =
            "the log ends before this sequence: it was restored, or this is a different cluster"
        return Refusal.judging([ParameterFault("Last-Event-ID", .unknownID, detail)])
    }

    /// `Daybook-End`, for a replay that starts beyond the end of the log. `head` must be current.
    static func endHeaders(from: Sequence, _ head: RowsHead) -> [(StaticString, String)] {
        from > head.end ? [("Daybook-End", "\(head.end.value)")] : []
    }
}
