package import Linux
import Synchronization

// Invariants:
// - only the winner is sent a token or a request of the command
// - a silent address holds up the next one for its head start; one that fails or is not ready does not
// - a gateway that is not ready wins only if no other is ready, because it can still say what is wrong

/// Connects to the first of several addresses that is ready, with overlapping attempts as in
/// RFC 8305 section 5.
package struct ConnectionRace {
    /// The head start of one address over the next.
    static let headStartNanoseconds: UInt64 = 250_000_000
    /// The head start over a gateway that has failed a request or is not ready.
    static let longHeadStartNanoseconds: UInt64 = 1_000_000_000
    /// Lower tokens of the poller are the client's.
    private static let firstToken: UInt64 = HTTPClient.cancellationToken + 1
    private static let probeWasAnswered: Atomic<Bool> = .init(false)

    /// Whether this process has had a choice of addresses, and a response from one of them.
    package static var hasReachedOneOfSeveral: Bool { probeWasAnswered.load(ordering: .relaxed) }

    /// The addresses in the order in which they start.
    package let gateways: [GatewayAddress]
    /// The addresses that have failed a request.
    package let failed: [GatewayAddress]
    let probes: Bool
    package let security: TLSContext?
    let poller: Poller

    /// The winner, which the poller no longer watches. Without one, `reasons` says why.
    package func run(reasons: inout [HTTPFailure]) throws(SystemError) -> GatewayConnection? {
        var attempts: [ConnectionAttempt] = []
        defer { for attempt in attempts { attempt.close() } }
        var ready: [Readiness] = []
        var lastStart: UInt64 = 0
        while !ready.contains(where: { $0.token == HTTPClient.cancellationToken }) {
            for event in ready where event.token >= Self.firstToken {
                attempts[Int(event.token - Self.firstToken)].advance()
            }
            ready = []
            let now = Clock.monotonicNanoseconds()
            for attempt in attempts { attempt.expire(now: now) }
            let best =
                attempts.first { $0.state == .ready } ?? attempts.first { $0.state == .unready }
            if probes, best != nil { Self.probeWasAnswered.store(true, ordering: .relaxed) }
            if best?.state == .ready { return best?.connection }
            let next = gateways.dropFirst(attempts.count).first
            let due = lastStart + headStart(of: attempts, over: next, hasFallback: best != nil)
            if now < due {
                let end = attempts.filter(\.isPending).map(\.deadline).reduce(due, min)
                try poller.wait(timeoutNanoseconds: end - now, into: &ready)
            } else if let next {
                lastStart = now
                attempts.append(
                    ConnectionAttempt(
                        next, probes: probes, security: security, poller: poller,
                        token: Self.firstToken + UInt64(attempts.count), now: now))
            } else {
                reasons += Self.failures(of: attempts)
                return best?.connection
            }
        }
        reasons.append(.unreachable("cancelled"))
        return nil
    }

    /// Nanoseconds from the last start to that of `next`, or without one to the end of the race.
    private func headStart(
        of attempts: [ConnectionAttempt], over next: GatewayAddress?, hasFallback: Bool
    ) -> UInt64 {
        guard attempts.contains(where: \.isPending) else { return 0 }
        guard let next else {
            return hasFallback ? Self.longHeadStartNanoseconds : HTTPClient.connectNanoseconds
        }
        if failed.contains(next) { return Self.longHeadStartNanoseconds }
        return attempts.last?.isPending == true ? Self.headStartNanoseconds : 0
    }

    private static func failures(of attempts: [ConnectionAttempt]) -> [HTTPFailure] {
        let reasons = attempts.compactMap { attempt -> HTTPFailure? in
            if case .failed(let reason) = attempt.state { reason } else { nil }
        }
        guard !attempts.contains(where: \.wasAccepted) else { return reasons }
        return reasons
            + attempts.compactMap(\.gateway.endpoint.portHint).prefix(1).map { .unreachable($0) }
    }
}
