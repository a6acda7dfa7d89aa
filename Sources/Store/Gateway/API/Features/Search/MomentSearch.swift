import PeerWire
import Queries
import Records

// Invariant: every record before `next` was recorded by the moment, because times rise with sequences.

/// A reader that can show the log as it was when it was shorter.
protocol RewindableReader: GatewayReader {
    /// Ignores the events from `end` on. Called before the first slice.
    mutating func rewind(to end: Sequence)
}

extension RewindableReader {
    /// Reads the present log if `moment` is nil.
    func plan(asOf moment: PastMoment?) -> RequestPlan {
        moment.map { .readLog(MomentSearch($0, for: self)) } ?? .readLog(self)
    }
}

/// Finds where the log ended at a past moment, and then starts the reader that needs it.
///
/// So nodes need nothing new, and counts still use columns. Later slices must come from a node that has
/// reached the present end of the log, because one at the past end may lack an erasure.
struct MomentSearch<Reader: RewindableReader>: BufferedReader {
    private let moment: PastMoment
    private(set) var reader: Reader
    private var next: Sequence = .zero

    init(_ moment: PastMoment, for reader: Reader) {
        self.moment = moment
        self.reader = reader
    }

    var grant: EventAccess? { reader.grant }
    var surface: Route.Surface { reader.surface }
    var auditedRead: AuditedRead? { reader.auditedRead }
    /// The reader's question is the one with the user's conditions, which have to be checked.
    var firstQuestion: Query.Subject? { reader.firstQuestion }

    mutating func advance(
        _ input: ReadInput, _ context: ReaderContext, _ state: GatewayState
    ) throws(Refusal) -> [ExchangeAction] {
        guard case .slice(let slice) = input, let end = try take(slice, now: context.time.wall)
        else { return [.ask(.linearizable, .slice(question))] }
        reader.rewind(to: end)
        return [.carryOut(.readLog(reader))]
    }

    /// Asks for the first record after a time. A sequence needs only the log's end, which the reply
    /// to an empty slice has too.
    private var question: SliceRequest {
        var request = SliceRequest.firstRecord(from: next, recordedSince: nil)
        switch moment {
        case .sequence: request.until = next
        case .time(let period):
            request.filter.recordedSince = period.upperBound.advanced(byMicroseconds: 1)
        }
        return request
    }

    /// Returns the first sequence after the moment, once that is known.
    private mutating func take(_ slice: Slice, now: Timestamp) throws(Refusal) -> Sequence? {
        let logEnd = slice.head.end
        switch moment {
        case .sequence(let last):
            guard last < logEnd else {
                throw Self.refusal(
                    "a number is a sequence, and the log has not reached this one. Write a date as "
                        + "2026-03-31")
            }
            return last.advanced(by: 1)
        case .time(let period):
            if let later = slice.places.first { return later.sequence }
            next = max(next, slice.head.next)
            guard next >= logEnd else { return nil }
            try AsOfParameter.refuseFuture(period.lowerBound, in: "as_of", now: now)
            return logEnd
        }
    }

    private static func refusal(_ detail: String) -> Refusal {
        .judging([ParameterFault("as_of", .notAllowed, detail)])
    }
}
