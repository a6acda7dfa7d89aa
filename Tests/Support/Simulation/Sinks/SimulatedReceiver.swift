import Bytes
import Records

/// The service at the address of a sink: what it does with a request, and when.
struct SimulatedReceiver {
    /// A temporary failure of the receiver.
    enum Fault: CaseIterable {
        case unreachable, hangs, losesResponses, slow, overloaded, redirects, unauthorized
        /// It responds with a client error that says nothing about the events.
        case misconfigured
        case refusesEverything
    }

    struct Reaction {
        /// The HTTP status; nil if no response comes.
        var status: Int?
        /// Nanoseconds until the response, or until the connection breaks.
        var delay: UInt64
        var accepted: [Int] = []
        /// Events that it has called bad.
        var refused: [Int] = []
    }

    /// Every event whose sequence is a multiple of this is bad; nil: none is.
    var badInterval: Int?
    /// It accepts the good events of a batch with bad ones, as an OTLP receiver may.
    var acceptsPartly: Bool = false
    var fault: (kind: Fault, until: Instant)?

    func fault(at now: Instant) -> Fault? { fault.flatMap { now < $0.until ? $0.kind : nil } }

    func react(to sequences: [Int], now: Instant, _ random: inout RandomSource) -> Reaction {
        let delay: UInt64 = random.number(
            in: 2_000_000...(random.chance(40) ? 3_000_000_000 : 50_000_000))
        switch fault(at: now) {
        case nil: return process(sequences, delay: delay)
        case .slow:
            return process(sequences, delay: random.number(in: 5_000_000_000...20_000_000_000))
        case .unreachable: return Reaction(status: nil, delay: delay)
        case .hangs: return Reaction(status: nil, delay: .max)
        case .losesResponses:
            var reaction: Reaction = process(sequences, delay: delay)
            reaction.status = nil
            return reaction
        case .overloaded: return Reaction(status: random.pick([429, 500, 503]), delay: delay)
        case .redirects: return Reaction(status: 302, delay: delay)
        case .unauthorized: return Reaction(status: 401, delay: delay)
        case .misconfigured: return Reaction(status: random.pick([404, 409, 415]), delay: delay)
        case .refusesEverything:
            return Reaction(
                status: 400, delay: delay, refused: sequences.count == 1 ? sequences : [])
        }
    }

    private func process(_ sequences: [Int], delay: UInt64) -> Reaction {
        let bad: [Int] = sequences.filter { badInterval.map($0.isMultiple) ?? false }
        guard bad.isEmpty || acceptsPartly else {
            return Reaction(status: 422, delay: delay, refused: sequences.count == 1 ? bad : [])
        }
        let good: [Int] = sequences.filter { !bad.contains($0) }
        return Reaction(status: 200, delay: delay, accepted: good, refused: bad)
    }
}
