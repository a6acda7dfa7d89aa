import Delivery
import Linux

/// Sends the batches of one syslog sink, each on a connection of its own.
///
/// Syslog has no acknowledgement. A batch counts as delivered if the peer stays silent, and closes
/// the connection in order after this side did (RFC 5425 section 4.4).
struct SyslogClient {
    private var linger: SyslogLinger = .init()

    /// Returns nil, and sends nothing, if `isCurrent` says no once the connection is there.
    mutating func send(
        _ messages: [UInt8], to address: ServiceAddress, _ delivery: SinkDelivery,
        while isCurrent: () -> Bool
    ) throws -> SinkOutcome? {
        let start: UInt64 = Clock.monotonicNanoseconds()
        let lingerNanoseconds: UInt64 = linger.begin(now: start)
        let deadline: UInt64 = start + SinkScheduler.sendingNanoseconds
        let connection: SyslogConnection = try .open(address, delivery, until: deadline)
        guard isCurrent() else { return nil }
        try connection.send(messages, until: deadline)
        let sent: UInt64 = Clock.monotonicNanoseconds()
        try connection.expectSilence(until: sent + lingerNanoseconds)
        try connection.finish(until: sent + SinkScheduler.answerNanoseconds)
        linger.succeed(byteCount: messages.count, now: Clock.monotonicNanoseconds())
        return .taken
    }
}
