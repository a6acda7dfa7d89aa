import ClusterClient
import Delivery
import Gateway
import HTTPWire
import Ledger
import Linux
import Records

/// Asks the provider of sign-in on threads of their own, so that the loop goes on meanwhile.
final class ProviderCalls {
    /// Requests of one loop that wait for the sign-in provider. One more is `not-ready`.
    private static let limit: Int = 32

    /// The maximum number of pending sign-ins from one address.
    private static let addressLimit: Int = 8

    /// The source of each waiting request.
    private var sources: [ExchangeID: RequestSource] = [:]

    func start(
        _ work: ProviderWork, for connection: ClientConnection, _ loop: GatewayServer, now: Instant
    ) {
        let busy = Refusal(
            .notReady, "Too many sign-ins wait for the provider. Try again.", reason: .overloaded)
        func refuse() {
            work.noteRefusal(busy, loop.moment(now), &loop.core.features.rateLimits)
            loop.refuse(busy, on: work.surface, connection, now: now)
        }
        // The native routes are those of administrators.
        let (source, isAnonymous) = (connection.source, work.surface == .compatible)
        let own = sources.values.count { RateLimits.countsTogether($0, source) }
        guard sources.count < Self.limit, !isAnonymous || own < Self.addressLimit else {
            return refuse()
        }
        loop.begin(.thread, connection)
        let (exchange, inbox) = (connection.exchangeID, loop.inbox)
        let (settings, version) = (loop.configuration.sinks.outbound, loop.configuration.version)
        do throws(SystemError) {
            let thread = try Thread.start(name: "sign-in") {
                let client = HTTPSProviderClient(
                    client: OutboundClient(settings), version: version, isAnonymous: isAnonymous
                ) { why in
                    inbox.put { loop, _ in
                        loop.log.write(.warning, "cannot reach the provider", [("why", why)])
                    }
                } onRedemption: { failure in
                    inbox.put { loop, _ in loop.features.provider.note(failure, loop) }
                }
                let next = work.run(client)
                inbox.put { loop, now in
                    loop.features.provider.resume(exchange, next, on: work.surface, loop, now: now)
                }
            }
            _ = consume thread
            sources[exchange] = source
        } catch {
            refuse()
        }
    }

    private func note(_ problem: ProviderProblem?, _ loop: GatewayServer) {
        guard let directory = loop.core.state.directory else { return }
        let failure = problem.map { SignInFailure($0, in: directory) }
        loop.loops.signInFailure.withLock { $0 = failure }
        if let problem { loop.log.write(.warning, "sign-in fails", [("why", problem.text)]) }
    }

    /// The reason why sign-in fails for everybody, if this gateway has seen that and no success since.
    func failureReason(_ loop: GatewayServer) -> String? {
        guard let directory = loop.core.state.directory else { return nil }
        return loop.loops.signInFailure.withLock { failure in
            if failure?.isOver(in: directory) == true { failure = nil }
            return failure?.reason
        }
    }

    private func resume(
        _ exchange: ExchangeID, _ next: ProviderWork.Continuation, on surface: Route.Surface,
        _ loop: GatewayServer, now: Instant
    ) {
        guard let source = sources.removeValue(forKey: exchange) else { return }
        // A refusal is counted for the log even if its client has left.
        let (state, time) = (loop.core.state, loop.moment(now))
        let plan = Result { () throws(Refusal) in
            try next(state, &loop.core.features.rateLimits, time)
        }
        guard let connection = loop.connection(exchange), case .thread = connection.exchange else {
            // A denial takes roles and ends sessions, whether or not its client hears of it.
            if case .success(.command(let command)) = plan,
                case .directory(.signIn(let signIn)) = command.command.change, signIn.denial != nil
            {
                loop.submit(command, from: source, exchange: exchange, now: now)
            }
            return
        }
        do throws(Refusal) {
            loop.carryOut(try plan.get(), connection, now: now)
        } catch {
            loop.refuse(error, on: surface, connection, now: now)
        }
    }
}

/// Reaches the provider as sinks are reached.
private struct HTTPSProviderClient: ProviderClient {
    private static let timeouts: CurlTimeouts = .init(
        sendNanoseconds: 5_000_000_000, responseNanoseconds: 10_000_000_000)

    let client: OutboundClient
    let version: String
    /// Such a caller is not told why a connection failed, because that may name private addresses.
    let isAnonymous: Bool
    let logFailure: (String) -> Void
    let onRedemption: (ProviderProblem?) -> Void

    func noteRedemption(failure: ProviderProblem?) { onRedemption(failure) }

    func send(
        to address: ServiceAddress, headers: [String], form: [UInt8]?
    ) throws(ProviderProblem) -> (status: Int, body: [UInt8]) {
        var request = CurlPost(
            target: address.target, headers: headers + ["User-Agent: daybook/\(version)"],
            body: form ?? [], responseLimit: ProviderJSON.byteLimit)
        request.method = form == nil ? "GET" : "POST"
        let response: OutboundClient.Response
        do throws(CurlError) {
            response = try client.post(request, to: address, timeouts: Self.timeouts)
        } catch {
            logFailure("\(address.named): \(error)")
            throw ProviderProblem(
                isAnonymous
                    ? "The provider cannot be reached. The gateway's log says why."
                    : "The provider at \(address.named) cannot be reached: \(error).",
                isUnreachable: true)
        }
        switch response.bodyEnd {
        case .complete: return (response.head.status, response.body)
        case .overLimit:
            throw ProviderProblem(
                "The provider's answer has more than \(ProviderJSON.byteLimit) bytes.")
        case .broken:
            throw ProviderProblem("The provider's answer broke off.", isUnreachable: true)
        }
    }
}
