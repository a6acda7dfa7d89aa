package import PeerWire
package import Records

/// A position of a sink or subscription that is beyond the end of the log as this gateway knows it.
///
/// The gateway may lag, so the leader is asked. If its log reaches the position, the request is
/// planned again. Otherwise it is refused, because the reader would skip every event up to there.
package struct PositionCheck: BufferedReader {
    /// The first sequence that the reader is to get.
    let position: Sequence
    /// The parameter of the request that named it.
    let parameter: String

    /// Reads no event. The head of its reply has the end of the log.
    static let emptyRead: Query.Subject = .slice(
        SliceRequest(
            from: .zero, until: .zero, form: .rows, byteLimit: GatewayLimits.pageBytes,
            filter: EventFilter()))

    package var firstQuestion: Query.Subject? { Self.emptyRead }

    package func advance(
        _ input: ReadInput, _ context: ReaderContext, _ state: GatewayState
    ) throws(Refusal) -> [ExchangeAction] {
        guard case .slice(let slice) = input else { return askFirstQuestion }
        if let refusal = refusal(logEnd: max(state.logEnd, slice.head.end)) { throw refusal }
        return [.noteLogEnd(slice.head.end), .planAgain]
    }

    /// nil if a log that ends before `end` reaches the position.
    package func refusal(logEnd end: Sequence) -> Refusal? {
        guard position > end else { return nil }
        let detail: String = "not beyond the end of the log, whose next sequence is \(end)"
        return Refusal.judging([ParameterFault(parameter, .notAllowed, detail)])
    }

    /// The check that a request must wait for; nil if the log is known to reach `position`.
    static func plan(
        for position: Sequence?, parameter: String, _ state: GatewayState
    ) -> RequestPlan? {
        guard let position, position > state.logEnd else { return nil }
        return .readLog(PositionCheck(position: position, parameter: parameter))
    }
}
