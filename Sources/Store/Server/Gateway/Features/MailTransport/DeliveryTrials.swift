import Bytes
import ClusterClient
import Crypto
import Delivery
import Gateway
import Ledger
import Linux
import Records

/// Holds back the responses to tests of the mail server and of monitors until their results are known.
final class DeliveryTrials: BackgroundWork {
    /// Test mails that one loop sends at once. One more is `not-ready`.
    private static let sendingLimit: Int = 8
    /// Their sum is below the 30 s after which the command line gives up.
    private static let timeouts: CurlTimeouts = .init(
        sendNanoseconds: 15_000_000_000, responseNanoseconds: 10_000_000_000)
    /// How long a response waits for the directory to show the same result.
    private static let recordNanoseconds: UInt64 = 2_000_000_000

    private struct Wait {
        let exchange: ExchangeID
        let start: Instant
        /// Takes the nanoseconds since `start`, and returns nil to wait longer.
        let response: (UInt64, GatewayState) -> Response?
    }

    /// At most one for each connection.
    private var waits: [Wait] = []
    private var sendingCount: Int = 0

    func sweep(_ loop: GatewayServer, now: Instant) {
        let current = waits
        waits = []
        for wait in current {
            guard let connection = loop.connection(wait.exchange),
                case .thread = connection.exchange
            else { continue }
            if let response = wait.response(now.nanoseconds(since: wait.start), loop.core.state) {
                loop.respond(response, on: connection, now: now)
            } else {
                waits.append(wait)
            }
        }
    }

    func follow(
        _ trial: MonitorTrial, for connection: ClientConnection, _ loop: GatewayServer, now: Instant
    ) {
        loop.begin(.thread, connection)
        waits.append(Wait(exchange: connection.exchangeID, start: now, response: trial.response))
    }

    func carryOut(
        _ plan: MailPlan, for connection: ClientConnection, _ loop: GatewayServer, now: Instant
    ) {
        loop.features.targets.refresh(loop, now: now)
        loop.features.mail.refresh(loop)
        let state = loop.core.state
        guard case .test(let recipient, let own) = plan else {
            return loop.respond(MailServerResponse.settings(state), on: connection, now: now)
        }
        guard var delivery = loop.features.mail.delivery else {
            let response = MailServerResponse.tested(error: state.whyNoMail ?? "mail is not set up")
            return loop.respond(response, on: connection, now: now)
        }
        let busy = Refusal(
            .notReady, "Too many tests wait for the mail server.", reason: .overloaded)
        guard sendingCount < Self.sendingLimit else {
            return loop.refuse(busy, on: .native, connection, now: now)
        }
        delivery.timeouts = Self.timeouts
        loop.begin(.thread, connection)
        let (exchange, inbox) = (connection.exchangeID, loop.inbox)
        let (rules, server) = (
            state.directory?.mail.rules ?? MailRules.none, state.directory?.mailServer
        )
        let sender = state.mailSender(preferring: own)
        let name = "test-" + Hex.encode(RandomBytes.make(count: 12))
        do throws(SystemError) {
            let thread = try Thread.start(name: "mail-test") { [delivery] in
                let failure = delivery.send(
                    text: .test, to: recipient, from: sender, rules: rules, name: name)
                inbox.put { loop, now in
                    loop.features.trials.finish(
                        exchange, failure, to: recipient, of: server, loop, now: now)
                }
            }
            _ = consume thread
            sendingCount += 1
        } catch {
            loop.refuse(busy, on: .native, connection, now: now)
        }
    }

    /// Records the result, unless the settings have changed.
    private func finish(
        _ exchange: ExchangeID, _ failure: MailFailure?, to recipient: String,
        of server: MailServer?,
        _ loop: GatewayServer,
        now: Instant
    ) {
        sendingCount -= 1
        let directory = loop.core.state.directory
        var outcomes: [TargetOutcome] = []
        if let directory, server == directory.mailServer {
            outcomes = MailFailure.outcomes(
                of: failure, to: recipient,
                isTarget: directory.alertedAddresses.contains(recipient), in: directory)
        }
        loop.features.targets.report(outcomes, loop)
        let earlier = outcomes.map { ($0.name, directory?.targets.lastDelivery(to: $0.name)) }
        waits.append(
            Wait(exchange: exchange, start: now) { waited, state in
                let isListed = earlier.allSatisfy {
                    state.directory?.targets.lastDelivery(to: $0) != $1
                }
                guard isListed || waited >= Self.recordNanoseconds else { return nil }
                let reply = failure?.reply.map { ". It replied: \($0)" } ?? ""
                return MailServerResponse.tested(error: failure.map { $0.reason + reply })
            })
    }
}
