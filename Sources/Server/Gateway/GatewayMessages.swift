import Delivery
import Linux
import Records

// What other threads tell a gateway's loop.

extension GatewayServer {
    /// Whether mail, alerts or events are on their way to somebody.
    var isDelivering: Bool { mail.desk.isTrying || chat.scheduler.isTrying || sinks.desk.isTrying }

    func takeMessages(now: Instant) {
        var messages: [Message] = []
        inbox.take(into: &messages)
        for message in messages {
            switch message {
            case .hashed(let result): resume(result, now: now)
            case .mailed(let result): note(result)
            case .alerted(let result): note(result, now: now)
            case .heartbeat(let failure): noteHeartbeat(failure: failure)
            case .delivered(let attempt, let outcome): note(attempt, outcome, now: now)
            case .witnessed(let place, let outcome): take(outcome, ofWitness: place, now: now)
            case .tested(let exchange, let outcome, let kind):
                answer(outcome, of: kind, to: exchange, now: now)
            case .renew(let context):
                web = context
                if place == 0 { log.write(.info, "has another certificate", []) }
            case .accepted(let socket): take(socket, now: now)
            case .stop:
                mail.desk.close()
                chat.scheduler.close()
                sinks.desk.close()
                stopsBy =
                    stopsBy ?? now.advanced(byNanoseconds: MailScheduler.endingNanoseconds)
                for case let connection? in slots { tickProofWait(connection, now: now) }
            }
        }
    }
}
