/// The metrics of one gateway loop. They can be summed across loops.
package struct GatewayCounters: Sendable {
    package private(set) var gateway = GatewayMetrics()
    package private(set) var mail = MailMetrics()
    package private(set) var isDeliveringMail = false
    package private(set) var sinks = SinkMetrics()
    package private(set) var limited = RateRefusals()
    package private(set) var monitors: MonitorMetrics = .init()
    /// Batches that were sent again.
    package private(set) var resent: UInt64 = 0

    package init() {}

    package init(
        gateway: GatewayMetrics, mail: MailMetrics, isDeliveringMail: Bool, sinks: SinkMetrics,
        monitors: MonitorMetrics = MonitorMetrics(), limited: RateRefusals, resent: UInt64
    ) {
        self.gateway = gateway
        self.mail = mail
        self.isDeliveringMail = isDeliveringMail
        self.sinks = sinks
        self.monitors = monitors
        self.limited = limited
        self.resent = resent
    }

    package mutating func add(_ other: Self) {
        gateway.add(other.gateway)
        mail.delivered += other.mail.delivered
        mail.failed += other.mail.failed
        mail.late += other.mail.late
        isDeliveringMail = isDeliveringMail || other.isDeliveringMail
        sinks.add(other.sinks)
        monitors.add(other.monitors)
        limited.addresses += other.limited.addresses
        limited.tokens += other.limited.tokens
        limited.logins += other.limited.logins
        resent += other.resent
    }
}
