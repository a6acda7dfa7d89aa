import Bytes
import JSON
package import PeerWire
package import Records
import Transparency

/// An export that proves its period: what the cluster is asked before the first event is read.
package struct PeriodAdmission: Sendable {
    let replay: ReplayAdmission
    private let origin: ProofArchive.Origin
    /// The first events that were recorded in the period and behind it, once they are known.
    private var begin: Sequence?
    private var end: Sequence?
    /// Whether the time that the client gave for `awaited` is spent.
    package var hasWaited = false

    init(_ replay: ReplayAdmission, _ origin: ProofArchive.Origin) {
        self.replay = replay
        self.origin = origin
    }

    /// To be asked next.
    package var question: TreeItem {
        let filter = replay.slice.filter
        if let since = filter.recordedSince, begin == nil { return .moment(since) }
        if let until = filter.recordedUntil, end == nil { return .moment(until) }
        let count = until.map { UInt32(clamping: $0.value - min(from, $0).value) }
        return .run(from: from, count: count ?? .max)
    }

    /// The event that has to be signed, when `take` has refused with `not-ready`.
    package var awaited: Sequence { until?.advanced(by: -1) ?? from }

    /// The event in front of the period shows where that begins.
    private var from: Sequence {
        let first = begin.map { $0 > .zero ? $0.advanced(by: -1) : $0 } ?? .zero
        return max(replay.slice.from, first)
    }

    /// Behind the event behind the period; nil for all that is signed.
    private var until: Sequence? {
        guard let end else { return replay.slice.until }
        let last = end.advanced(by: 1)
        return replay.slice.until.map { min($0, last) } ?? last
    }

    /// Takes what was answered to `question`. Returns what to read, once all is known.
    package mutating func take(_ answer: [UInt8]) throws(Refusal) -> ReplayAdmission? {
        guard case .run = question else {
            guard answer.count == 8 else { throw Refusal(.applicationCrash) }
            let sequence = Sequence(answer.span.littleEndian(at: 0))
            if replay.slice.filter.recordedSince != nil, begin == nil {
                begin = sequence
            } else {
                end = sequence
            }
            return nil
        }
        if let until, until <= from {
            throw Refusal.judging([
                ParameterFault("until", .notAllowed, "the period has to end after it begins")
            ])
        }
        guard let proof = RunProof(String(decoding: answer, as: UTF8.self)) else {
            throw Refusal(.applicationCrash)
        }
        let signed = Sequence(proof.first + proof.count)
        guard proof.count > 0, until.map({ $0 <= signed }) ?? true else {
            throw Refusal(
                .notReady,
                "The end of this period is not signed yet, which takes up to a minute. Ask again.")
        }
        var slice = replay.slice
        (slice.from, slice.until) = (Sequence(proof.first), signed)
        let archive = ProofArchive(
            origin, ofAdministration: slice.filter.resources == .administration, proof: answer)
        return ReplayAdmission(
            access: replay.access, slice: slice, newest: nil, form: StreamForm(archive),
            follow: false, stale: false, after: nil)
    }
}
